"""File names that are ignored in every folder and on every server: partial uploads and system files."""

from typing import Final

_BEGINNINGS: Final = (".", "~$")
"""Hidden files, and those by which Office notes that a document is open."""
_ENDINGS: Final = (".part", ".filepart", ".tmp", ".crdownload")
"""Of files that WinSCP, browsers and others have not finished; they rename them then."""
_OF_WINDOWS: Final = ("thumbs.db", "desktop.ini")


def is_passed_over(name: str) -> bool:
    """Whether a file with this name should be ignored. Case-insensitive."""
    folded = name.casefold()
    return folded.startswith(_BEGINNINGS) or folded.endswith(_ENDINGS) or folded in _OF_WINDOWS
