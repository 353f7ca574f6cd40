"""Watches the requirements for changes that nobody decided."""
