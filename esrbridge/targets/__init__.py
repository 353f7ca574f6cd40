"""Where a command works: a running service or a one-shot folder, both reached through the typed client."""
