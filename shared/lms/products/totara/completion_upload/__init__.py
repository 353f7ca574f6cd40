"""Driver ``totara-completion-upload``: learning as files that an administrator uploads."""
