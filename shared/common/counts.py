"""Counts in messages."""


def format_count(value: int, singular: str, plural: str = "") -> str:
    """Format a count with its noun: 1 file, 2,000 files."""
    return f"{value:,} {singular if value == 1 else plural or singular + 's'}"
