"""Pages that take a trust from its first file to live."""
