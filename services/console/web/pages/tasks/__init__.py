"""The list of tasks, and its download."""
