"""Pages for a person's rights over their data."""
