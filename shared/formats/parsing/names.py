"""File names that are ignored in every folder and on every server: partial uploads and system files."""

from typing import Final

_IGNORED_PREFIXES: Final = (".", "~$")
"""Hidden files and Microsoft Office lock files."""
_IGNORED_SUFFIXES: Final = (".part", ".filepart", ".tmp", ".crdownload")
"""Suffixes that WinSCP, browsers and other tools use until a transfer is complete."""
_WINDOWS_SYSTEM_FILES: Final = ("thumbs.db", "desktop.ini")


def is_ignored_name(name: str) -> bool:
    """Whether a file with this name should be ignored. Case-insensitive."""
    folded = name.casefold()
    return folded.startswith(_IGNORED_PREFIXES) or folded.endswith(_IGNORED_SUFFIXES) or folded in _WINDOWS_SYSTEM_FILES
