"""Synchronises job assignments, organisations and positions with the LMS."""
