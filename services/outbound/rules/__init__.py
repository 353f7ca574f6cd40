"""Decides what to change, in which order, and what waits for approval."""
