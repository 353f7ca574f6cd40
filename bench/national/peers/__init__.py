"""The same job implemented with conventional frameworks, for comparison."""
