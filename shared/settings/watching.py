"""Detects changes to configuration and secret files by their metadata."""

from collections.abc import Iterable, Iterator
from pathlib import Path

from pydantic import BaseModel

from shared.config import BridgeConfig

Marks = dict[Path, tuple[int, int, int] | None]
"""Each file's modification time, size and inode; None if it does not exist."""


def marks_of(paths: Iterable[Path]) -> Marks:
    """Return the signatures of these files and of the entries of these folders."""
    found: Marks = {}
    for path in paths:
        found[path] = _mark(path)
        if path.is_dir():
            found |= {below: _mark(below) for below in path.iterdir()}
    return found


def secret_files(config: BridgeConfig) -> frozenset[Path]:
    """Return the files that the settings name and do not hold: passwords, keys, tokens, certificates."""
    return frozenset(_named(config))


def _mark(path: Path) -> tuple[int, int, int] | None:
    try:
        found = path.stat()
    except OSError:
        return None
    return found.st_mtime_ns, found.st_size, found.st_ino


def _named(section: BaseModel) -> Iterator[Path]:
    for name, value in section:
        if isinstance(value, Path) and name.endswith("_file"):
            yield value
        for one in value if isinstance(value, tuple) else (value,):
            if isinstance(one, BaseModel):
                yield from _named(one)
