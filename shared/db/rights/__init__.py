"""Database roles and their privileges."""
