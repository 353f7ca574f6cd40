"""Counts and lists for compliance reports. No I/O: ``compliance.reports`` loads the data."""
