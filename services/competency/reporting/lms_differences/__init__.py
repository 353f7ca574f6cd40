"""Explains the difference between the LMS's compliance figure and the bridge's."""
