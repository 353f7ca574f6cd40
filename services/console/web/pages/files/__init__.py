"""Pages for the files that a trust receives."""
