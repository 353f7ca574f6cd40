"""Marks the folders that the bridge made for others' files, because ``archive_days`` applies to all that they hold.

The marker is inside the folder, so a share that is linked or mounted in its place is the user's again.
"""

from pathlib import Path
from typing import Final

MARKER: Final = ".made-by-esrbridge"
_EXPLANATION: Final = (
    "ESR Bridge made this folder, and deletes its files after archive_days.\n"
    "To keep them, set retention.purge_delivered_files to false.\n"
)


def make_own_folder(folder: Path) -> None:
    """Create and mark a folder. One that exists stays as it is."""
    try:
        folder.mkdir(parents=True)
    except FileExistsError:
        return
    mark_own_folder(folder)


def mark_own_folder(folder: Path) -> None:
    """Mark a folder that the bridge is known to have made."""
    (folder / MARKER).write_text(_EXPLANATION, "utf-8")


def is_own_folder(folder: Path) -> bool:
    """Whether the bridge made this folder."""
    return (folder / MARKER).is_file()
