"""The audit trail and the settings."""
