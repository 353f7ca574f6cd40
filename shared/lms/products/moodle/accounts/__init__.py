"""Accounts in Moodle: found, made, changed and suspended."""
