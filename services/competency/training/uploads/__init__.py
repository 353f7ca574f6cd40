"""Tracks certifications sent to the LMS in unacknowledged files, and rewrites them until the LMS shows them."""
