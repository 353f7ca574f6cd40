"""Completions sent to ESR: deciding each one's next record, writing the files, and operator commands."""
