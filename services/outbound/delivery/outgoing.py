"""A connection's local outbound folder: its new files, and their state when read."""

import hashlib
import os
import time
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from shared.config_types.connections import Connection
from shared.errors import StorageUnavailableError
from shared.transport.local import opened, read_block, storage_explained
from shared.transport.names import decoded, is_safe
from shared.transport.remote import LaterRemote
from shared.transport.rounds import Line

TICK_NS: Final = 2_000_000_000
"""Coarsest time stamps of file systems in use."""


@dataclass(frozen=True, slots=True)
class Outgoing:
    """A file to be delivered, as it was when it was read."""

    path: Path
    size: int
    mtime_ns: int
    sha256: str

    @property
    def name(self) -> str:
        """The file's name, locally and remotely."""
        return self.path.name

    @property
    def unchanged(self) -> bool:
        """Whether the file is unchanged since it was read."""
        return _state(self.path) == (self.size, self.mtime_ns)


class Place:
    """One connection, its local outbound folder, and a cache of the files already delivered."""

    def __init__(self, line: Line, connection: Connection, local: Path) -> None:
        self.line = line
        self.connection = connection
        self.folder = connection.deliver_to
        self.key = f"{line.folder}:{self.folder}"
        self.remote = LaterRemote(connection)
        self._local = local
        self._known: dict[str, tuple[int, int]] = {}
        self._quiet: tuple[int, int] | None = None

    def has_news(self) -> bool:
        """Whether there is a file to deliver, or an error that a poll would report.

        An unchanged folder is not listed again, because files enter it by being renamed.
        """
        state = _state(self._local)
        if state is not None and state == self._quiet:
            return False
        try:
            news = any(self._new())
        except StorageUnavailableError:
            return True
        # A change within the timestamp resolution could be followed by another with the same time.
        settled = state is not None and time.time_ns() - state[1] > TICK_NS
        self._quiet = state if settled and not news else None
        return news

    def _new(self) -> Iterator[Path]:
        """Yield the files that are not known to have been delivered as they are now."""
        with storage_explained():
            if not self._local.is_dir():
                return
            with os.scandir(self._local) as items:
                names = sorted(item.name for item in items if item.is_file())
        for name in names:
            path = self._local / name
            if decoded(os.fsencode(name)) and is_safe(name) and self._known.get(name) != _state(path):
                yield path

    def read(self) -> tuple[list[Outgoing], StorageUnavailableError | None]:
        """Return the new files with their checksums, and the error if any could not be read."""
        files: list[Outgoing] = []
        unreadable: StorageUnavailableError | None = None
        for path in self._new():
            try:
                if file := _read(path):
                    files.append(file)
            except StorageUnavailableError as error:
                unreadable = error
        return files, unreadable

    def know(self, files: Iterable[Outgoing]) -> None:
        """Cache these files as delivered, so that they are skipped while unchanged."""
        self._known |= {file.name: (file.size, file.mtime_ns) for file in files}


def _state(path: Path) -> tuple[int, int] | None:
    try:
        said = path.stat()
    except FileNotFoundError:
        return None
    return said.st_size, said.st_mtime_ns


def _read(path: Path) -> Outgoing | None:
    """Compute a file's checksum. Return None if it has been removed or is being written."""
    with storage_explained():
        before = _state(path)
    if before is None:
        return None
    digest = hashlib.sha256()
    with opened(path) as file:
        while block := read_block(file):
            digest.update(block)
    outgoing = Outgoing(path, *before, digest.hexdigest())
    return outgoing if outgoing.unchanged else None
