"""The operators' console: web pages, dead letters, notifications and the audit trail."""
