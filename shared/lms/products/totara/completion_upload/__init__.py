"""Driver ``totara-completion-upload``: writes training records to files for an administrator to upload."""
