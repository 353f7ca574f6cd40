"""Validates files and decides when each may be applied."""
