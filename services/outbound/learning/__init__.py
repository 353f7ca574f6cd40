"""Delivers people's training records to the LMS."""
