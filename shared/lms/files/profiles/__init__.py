"""Built-in completion file profiles."""
