"""The transport-independent port for collecting and delivering files.

Operations raise only ``TransportUnavailableError`` (retry later), ``TransportRefusedError`` (login refused),
``TransportUntrustedError`` (identity not verified) or ``TransportFolderError`` (folder or file missing or forbidden)
for remote failures. Every step has a timeout. A session is used by one task at a time.
"""

from collections.abc import Callable
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass
from pathlib import Path
from typing import Final, Protocol

BLOCK_BYTES: Final = 256 * 1024
"""The size of each transfer block."""

MAX_LISTING_ENTRIES: Final = 100_000
"""Names listed per folder, to bound memory. More means that the folder is never cleared."""

NameFilter = Callable[[str], bool]
Sink = Callable[[bytes], None]
"""Receives a file's blocks in order, and may be called from any thread. An exception aborts the transfer."""


@dataclass(frozen=True, slots=True)
class Entry:
    """A file in a remote listing."""

    name: str
    size: int
    mtime_ns: int
    """Precision depends on the transport and is often whole seconds. Compared for equality only."""


class Session(Protocol):
    """An open connection to a remote. ``folder`` is as in the connection's settings."""

    async def entries(self, folder: str, wanted: NameFilter) -> list[Entry]:
        """Return the regular files in a folder whose names pass the filter, in no particular order."""
        ...

    async def find(self, folder: str, name: str) -> Entry | None:
        """Return the entry for a file, or None if it does not exist."""
        ...

    async def fetch(self, folder: str, name: str, sink: Sink) -> None:
        """Stream a file to ``sink``. The transfer can be truncated without an error, so check the size."""
        ...

    async def put(self, folder: str, name: str, path: Path) -> None:
        """Upload ``path`` as ``name``, overwriting any existing file. This is not atomic, so rename afterwards."""
        ...

    async def rename(self, folder: str, name: str, to: str) -> None:
        """Rename a file, atomically if the server supports it. The new name must not exist."""
        ...

    async def remove(self, folder: str, name: str) -> None:
        """Remove a file. It is not an error if the file does not exist."""
        ...


class Remote(Protocol):
    """A configured remote. Creating one reads and checks its secret files (ConfigurationError)."""

    def open(self) -> AbstractAsyncContextManager[Session]:
        """Connect. Secret files are read each time, so they can be rotated without a restart."""
        ...
