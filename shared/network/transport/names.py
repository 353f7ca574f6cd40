"""Validates remote file names before they are used locally."""

from fnmatch import fnmatchcase
from typing import Final

from shared.formats.parsing.names import is_ignored_name
from shared.network.transport.port import NameFilter

MAX_NAME_BYTES: Final = 200
"""Bytes. Names here may have 255, and a file that is being fetched has a few more than its own."""


def decode_name(name: str | bytes) -> str:
    """Return a name as text, empty when it is not UTF-8: no profile has such a name, and no database would take it."""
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


def create_name_filter(pattern: str) -> NameFilter:
    """Return a filter for safe names that match a glob pattern, ignoring case."""
    folded = pattern.lower()
    return lambda name: is_safe(name) and fnmatchcase(name.lower(), folded)
