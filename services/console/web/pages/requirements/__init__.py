"""Pages for viewing and editing training requirements."""
