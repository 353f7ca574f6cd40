"""Counts in messages."""


def format_count(value: int, singular: str, plural: str = "") -> str:
    """Format a count with its noun: 1 file, 2,000 files."""
    return f"{value:,} {singular if value == 1 else plural or singular + 's'}"


def format_size(size: int) -> str:
    """Return a limit in bytes in the largest unit that it fills, such as ``10 MiB``."""
    power = min(max(size.bit_length() - 1, 0) // 10, 3)
    return f"{size >> 10 * power} {('bytes', 'KiB', 'MiB', 'GiB')[power]}"
