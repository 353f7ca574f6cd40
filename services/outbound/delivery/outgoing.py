"""A connection's local outbound folder: its new files, and their state when read."""

import hashlib
import os
import time
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from shared.common.config_types.connections import Connection
from shared.errors import StorageUnavailableError
from shared.network.transport.local import open_local_file, read_block, translate_storage_errors
from shared.network.transport.names import decode_name, is_safe
from shared.network.transport.poller import PollTarget
from shared.network.transport.remote import LazyRemote

MTIME_RESOLUTION_NS: Final = 2_000_000_000
"""The coarsest mtime resolution among common file systems."""


@dataclass(frozen=True, slots=True)
class OutgoingFile:
    """A snapshot of a file to be delivered."""

    path: Path
    size: int
    mtime_ns: int
    sha256: str

    @property
    def name(self) -> str:
        """The file's name, locally and remotely."""
        return self.path.name

    @property
    def is_unchanged(self) -> bool:
        """Whether the file is unchanged since it was read."""
        return _stat_signature(self.path) == (self.size, self.mtime_ns)


class DeliveryTarget:
    """One connection, its local outbound folder, and a cache of the files already delivered."""

    def __init__(self, line: PollTarget, connection: Connection, local: Path) -> None:
        self.line = line
        self.connection = connection
        self.folder = connection.deliver_to
        self.key = f"{line.folder}:{self.folder}"
        self.remote = LazyRemote(connection)
        self._local = local
        self._delivered: dict[str, tuple[int, int]] = {}
        self._idle_signature: tuple[int, int] | None = None

    def has_new_files(self) -> bool:
        """Whether there is a file to deliver, or an error that a poll would report.

        An unchanged folder is not listed again, because files enter it by being renamed.
        """
        signature = _stat_signature(self._local)
        if signature is not None and signature == self._idle_signature:
            return False
        try:
            has_new = any(self._new_paths())
        except StorageUnavailableError:
            return True
        # A change within the timestamp resolution could be followed by another with the same time.
        is_stable = signature is not None and time.time_ns() - signature[1] > MTIME_RESOLUTION_NS
        self._idle_signature = signature if is_stable and not has_new else None
        return has_new

    def _new_paths(self) -> Iterator[Path]:
        """Yield the files whose current version is not known to have been delivered."""
        with translate_storage_errors():
            if not self._local.is_dir():
                return
            with os.scandir(self._local) as items:
                names = sorted(item.name for item in items if item.is_file())
        for name in names:
            path = self._local / name
            if decode_name(os.fsencode(name)) and is_safe(name) and self._delivered.get(name) != _stat_signature(path):
                yield path

    def read_new_files(self) -> tuple[list[OutgoingFile], StorageUnavailableError | None]:
        """Return the new files with their checksums, and the error if any could not be read."""
        files: list[OutgoingFile] = []
        unreadable: StorageUnavailableError | None = None
        for path in self._new_paths():
            try:
                if file := _read_file(path):
                    files.append(file)
            except StorageUnavailableError as error:
                unreadable = error
        return files, unreadable

    def mark_delivered(self, files: Iterable[OutgoingFile]) -> None:
        """Cache these files as delivered, so that they are skipped while unchanged."""
        self._delivered |= {file.name: (file.size, file.mtime_ns) for file in files}


def _stat_signature(path: Path) -> tuple[int, int] | None:
    try:
        stat = path.stat()
    except FileNotFoundError:
        return None
    return stat.st_size, stat.st_mtime_ns


def _read_file(path: Path) -> OutgoingFile | None:
    """Compute a file's checksum. Return None if it has been removed or is being written."""
    with translate_storage_errors():
        before = _stat_signature(path)
    if before is None:
        return None
    digest = hashlib.sha256()
    with open_local_file(path) as file:
        while block := read_block(file):
            digest.update(block)
    outgoing = OutgoingFile(path, *before, digest.hexdigest())
    return outgoing if outgoing.is_unchanged else None
