"""Validates remote file names before they are used locally."""

from fnmatch import fnmatchcase
from typing import Final

from shared.formats.parsing.names import is_ignored_name
from shared.network.transport.port import NameFilter

MAX_NAME_BYTES: Final = 200
"""Local names are limited to 255 bytes, and a partial download's name is longer than the final one."""


def decode_name(name: str | bytes) -> str:
    """Return a name as text, or an empty string if it is not valid UTF-8.

    Such a name cannot match any profile or be stored in the database.
    """
    try:
        return name.decode() if isinstance(name, bytes) else name.encode().decode()
    except UnicodeError:
        return ""


def is_safe(name: str) -> bool:
    """Whether a name cannot escape its folder and is not an ignored name."""
    return (
        name.isprintable()
        and not set(name) & {"/", "\\"}
        and not is_ignored_name(name)
        and 0 < len(name.encode()) <= MAX_NAME_BYTES
    )


def create_name_filter(*patterns: str) -> NameFilter:
    """Return a filter for safe names that match any of the glob patterns, ignoring case."""
    folded = [pattern.lower() for pattern in patterns]
    return lambda name: is_safe(name) and any(fnmatchcase(name.lower(), pattern) for pattern in folded)
