"""Status reports on the trusts in a folder."""
