"""Erasure requests, the console's own part in them, and the nightly retention step."""
