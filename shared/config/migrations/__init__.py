"""Converts the settings of earlier releases, on their way in from a file or in a database migration."""
