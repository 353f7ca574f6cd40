"""A training framework: its subjects, levels, topics and their names. docs/reference/framework.md explains the file."""
