"""The local side of a transfer: reading files, and writing them atomically."""

import hashlib
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import BinaryIO, Final

from shared.common.atomic_files import create_private_file
from shared.common.fencing import check_fences
from shared.errors import StorageUnavailableError, TransportUnavailableError
from shared.network.transport.port import BLOCK_BYTES

_PARTIAL_PREFIX: Final = ".collecting."
"""The name prefix of partial downloads. Names that start with a dot are ignored by readers."""


class AtomicDownload:
    """A download into ``folder``: hidden while it is written, and renamed once complete."""

    def __init__(self, folder: Path, name: str, size: int) -> None:
        """Create the hidden file. Like every method here, raises StorageUnavailableError on a disk error."""
        self._size = size
        self._path = folder / name
        self._part = folder / f"{_PARTIAL_PREFIX}{name}.part"
        self._digest = hashlib.sha256()
        self.received = 0
        with translate_storage_errors():
            folder.mkdir(parents=True, exist_ok=True)
            self._file = create_private_file(self._part)

    @property
    def sha256(self) -> str:
        """The SHA-256 hex digest of the bytes received."""
        return self._digest.hexdigest()

    def write(self, block: bytes) -> None:
        """Write the next block. Raises TransportUnavailableError if the file exceeds its expected size."""
        self.received += len(block)
        if self.received > self._size:
            raise TransportUnavailableError("a file grew while it was being downloaded")
        self._digest.update(block)
        with translate_storage_errors():
            self._file.write(block)

    def finish(self, mtime_ns: int) -> None:
        """Give the file its final name and its remote modification time.

        That time identifies a file that is fetched again, after a crash before it was recorded, as the one already
        here.
        """
        with translate_storage_errors():
            self._file.flush()
            os.fsync(self._file.fileno())
            self._file.close()
            check_fences()
            os.utime(self._part, ns=(mtime_ns, mtime_ns))
            self._part.replace(self._path)
            sync_folder(self._path.parent)

    def discard(self) -> None:
        """Close and delete the partial file. Safe to call after ``finish``."""
        try:
            self._file.close()
        except OSError:
            pass  # the unwritten data is being discarded anyway
        finally:
            self._part.unlink(missing_ok=True)


def clear_unfinished(folder: Path) -> None:
    """Remove partial files left by a killed process. No other process may be downloading into the folder."""
    with translate_storage_errors():
        for path in folder.glob(f"{_PARTIAL_PREFIX}*.part"):
            check_fences()
            path.unlink(missing_ok=True)


@contextmanager
def open_local_file(path: Path) -> Iterator[BinaryIO]:
    """Open a local file for reading. Raises StorageUnavailableError."""
    with translate_storage_errors():
        file = path.open("rb")
    with file:
        yield file


def read_block(file: BinaryIO, length: int = BLOCK_BYTES) -> bytes:
    """Read the next block to upload. Raises StorageUnavailableError, or LockLostError to stop the upload."""
    with translate_storage_errors():
        block = file.read(length)
    check_fences()
    return block


def sync_folder(folder: Path) -> None:
    """Flush a directory to disk so that a rename survives a power failure."""
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


@contextmanager
def translate_storage_errors() -> Iterator[None]:
    """Translate local file system errors into StorageUnavailableError."""
    try:
        yield
    except OSError as error:
        raise StorageUnavailableError(f"cannot read or write a local file: {error.strerror}") from None
