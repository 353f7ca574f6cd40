"""LMS accounts: matching them to people and syncing them to their desired state."""
