"""ESR position names."""

from typing import Final

_POSITION_NAME_PARTS: Final = 4
"""ESR position names have the form ``number|title|staff group|role``."""


def position_title(position_name: str) -> str:
    """Extract the title from an ESR position name."""
    parts = position_name.split("|")
    return parts[1].strip() or position_name if len(parts) >= _POSITION_NAME_PARTS else position_name
