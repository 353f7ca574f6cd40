"""The folders in which a trust's files arrive."""

import os
from pathlib import Path
from typing import Final

INBOX_FOLDERS: Final = {"esr": "from-esr", "lms": "from-lms", "trust": "from-trust", "posts": "from-posts"}


def display_name(path: Path) -> str:
    """Return a file's name as text, replacing non-UTF-8 bytes that the database would reject."""
    return os.fsencode(path.name).decode("utf-8", "replace")
