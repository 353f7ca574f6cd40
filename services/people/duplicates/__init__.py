"""Detects records in one trust that may be the same person, and stores operators' decisions."""
