"""Pages for failed records, singly and in bulk."""
