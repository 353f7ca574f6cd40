"""Detects changes to configuration and secret files by their metadata."""

from collections.abc import Iterable, Iterator
from pathlib import Path

from pydantic import BaseModel

FileSignatures = dict[Path, tuple[int, int, int] | None]
"""Each file's modification time, size and inode; None if it does not exist."""


def read_signatures(paths: Iterable[Path]) -> FileSignatures:
    """Return the signatures of these files and of the entries of these folders."""
    signatures: FileSignatures = {}
    for path in paths:
        signatures[path] = _signature(path)
        if path.is_dir():
            signatures |= {child: _signature(child) for child in path.iterdir()}
    return signatures


def take_snapshot(section: BaseModel) -> object:
    """Return a value that equals a later one while these settings and their secret files are unchanged."""
    return section, {path: _signature(path) for path in list_secret_files(section)}


def _signature(path: Path) -> tuple[int, int, int] | None:
    try:
        stat = path.stat()
    except OSError:
        return None
    return stat.st_mtime_ns, stat.st_size, stat.st_ino


def list_secret_files(section: BaseModel) -> Iterator[Path]:
    """Yield the secret files that settings refer to: passwords, keys, tokens and certificates."""
    for name, value in section:
        if isinstance(value, Path) and name.endswith("_file"):
            yield value
        for item in value if isinstance(value, tuple) else (value,):
            if isinstance(item, BaseModel):
                yield from list_secret_files(item)
