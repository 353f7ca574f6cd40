"""Finds people by name, e-mail address or number, and describes them for the help desk."""
