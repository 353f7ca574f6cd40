"""Builds the reference in ``docs/``, unless it is current.

The wheel's build asks whether it is before any dependency is installed, so this imports only the standard library.
"""

import fcntl
import hashlib
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Final

ROOT: Final = Path(__file__).resolve().parents[2]

SOURCES: Final = ("esrbridge/**/*", "sandbox/**/*", "services/**/*", "shared/**/*", "tools/reference/*", "uv.lock")

_PAGES: Final = ("cli", "codes", "feed", "file-formats", "http", "metrics", "queues", "settings", "tables")
BUILT: Final = (
    "docs/asyncapi.json",
    "docs/bridge.schema.json",
    "docs/openapi/*",
    "docs/reference/events/*",
    *(f"docs/reference/{name}.md" for name in _PAGES),
)
"""What a build replaces. ``.gitignore`` has the same patterns."""

_STAMP: Final = ".cache/reference.sha256"


def is_current(root: Path) -> bool:
    """Return whether the sources and the built files are as the last build left them."""
    stamp = root / _STAMP
    return stamp.exists() and stamp.read_text() == _hash_files(root, SOURCES) + _hash_files(root, BUILT)


def build(root: Path, render: Callable[[], dict[str, str]]) -> None:
    """Replace the built files with those that ``render`` returns, by their paths in ``docs/``."""
    stamp = root / _STAMP
    stamp.parent.mkdir(exist_ok=True)
    with stamp.open("a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # CI runs several targets at once
        if is_current(root):
            return
        sources = _hash_files(root, SOURCES)  # first, so that an edit during the build is not missed
        pages = {root / "docs" / name: text for name, text in render().items()}
        for path in _list_files(root, BUILT) - pages.keys():
            path.unlink()
        for path, text in pages.items():
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8")
        stamp.write_text(sources + _hash_files(root, BUILT))


def _list_files(root: Path, patterns: Sequence[str]) -> set[Path]:
    paths = (path for pattern in patterns for path in root.glob(pattern))
    return {path for path in paths if path.parent.name != "__pycache__" and path.is_file()}


def _hash_files(root: Path, patterns: Sequence[str]) -> str:
    checksum = hashlib.sha256()
    for path in sorted(_list_files(root, patterns)):
        checksum.update(bytes(path.relative_to(root)))
        checksum.update(path.read_bytes())
    return checksum.hexdigest()
