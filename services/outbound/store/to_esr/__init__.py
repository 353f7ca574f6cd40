"""Completions for ESR, their files and ESR's answers."""
