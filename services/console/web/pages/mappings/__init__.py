"""Pages for the active mappings and the draft."""
