"""Compares the completions ESR confirmed with ESR's next full file."""
