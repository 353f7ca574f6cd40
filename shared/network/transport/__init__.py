"""File transfer between a trust's local folders and remote servers."""
