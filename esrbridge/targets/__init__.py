"""Command targets: a running service or a one-shot folder, both accessed through the typed client."""
