"""Writes files atomically, readable only by their owner and group."""

import errno
import os
import shutil
import stat
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import BinaryIO, Final

from shared.common.counts import format_size
from shared.common.fencing import check_fences, is_fenced
from shared.errors import StorageUnavailableError

MOST_BYTES: Final = 4 * 1024**3
"""Maximum size of an input file: several times the largest that a trust has."""

MAX_SMALL_FILE_BYTES: Final = 16 * 1024 * 1024


def read_small_file(path: Path) -> bytes:
    """Return a file of settings, a secret or a certificate. Raises OSError, also if it is too large."""
    with path.open("rb") as file:
        content = file.read(MAX_SMALL_FILE_BYTES + 1)
    if len(content) > MAX_SMALL_FILE_BYTES:
        raise OSError(errno.EFBIG, f"it is larger than {format_size(MAX_SMALL_FILE_BYTES)}", str(path))
    return content


def create_private_file(path: Path) -> BinaryIO:
    """Open a file for writing personal data.

    Other users get no access. Group permissions follow the umask.
    """
    check_fences()
    if is_fenced() and path.is_file():
        path.unlink(missing_ok=True)  # a frozen holder of the lock may have it open, and must not write into ours
    return open(path, "wb", opener=_open_private)


def _open_private(path: str, flags: int) -> int:
    descriptor = os.open(path, flags, 0o660)
    with suppress(OSError):  # a network share may not support modes, or another user may own the file
        mode = os.fstat(descriptor).st_mode
        if stat.S_ISREG(mode) and mode & stat.S_IRWXO:  # a pre-existing file with looser permissions
            os.fchmod(descriptor, stat.S_IMODE(mode) & ~stat.S_IRWXO)
    return descriptor


def write_atomically(path: Path, content: bytes) -> None:
    """Write a file atomically and durably. Raises StorageUnavailableError."""
    stream_atomically(path, lambda file: _write(file, content))


def copy_atomically(source: Path, path: Path) -> None:
    """Copy a file atomically, in bounded memory.

    Raises StorageUnavailableError, and OSError if the source cannot be opened.
    """
    with source.open("rb") as original:
        stream_atomically(path, lambda file: shutil.copyfileobj(original, file))


def stream_atomically(path: Path, write: Callable[[BinaryIO], None]) -> None:
    """Create a file atomically and durably, with the content that ``write`` produces.

    Raises StorageUnavailableError if the disk is full or unavailable. Other exceptions from ``write`` propagate, and no
    file is left behind.
    """
    try:
        _write_and_rename(path, write)
    except OSError as error:
        reason = error.strerror or type(error).__name__
        raise StorageUnavailableError(f"cannot write {path}: {reason}") from error


def _write_and_rename(path: Path, write: Callable[[BinaryIO], None]) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    temporary = path.with_name(f".{path.name}.part")
    try:
        with create_private_file(temporary) as file:
            write(file)
            file.flush()
            os.fsync(file.fileno())
        check_fences()
        temporary.replace(path)
    except BaseException:
        with suppress(OSError):
            temporary.unlink(missing_ok=True)
        raise
    folder = os.open(path.parent, os.O_RDONLY)
    try:
        os.fsync(folder)
    finally:
        os.close(folder)


def _write(file: BinaryIO, content: bytes) -> None:
    file.write(content)
