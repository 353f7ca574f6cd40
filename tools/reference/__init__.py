"""Generates pages of ``docs/`` from the code, so that they cannot drift from it."""
