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
"""Bytes moved in one step."""

MAX_LISTING_ENTRIES: Final = 100_000
"""Names listed per folder, to bound memory. More means that the folder is never cleared."""

NameFilter = Callable[[str], bool]
Sink = Callable[[bytes], None]
"""Takes the blocks of a file in order; called from whatever thread has them. What it raises ends the transfer."""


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
        """Return the plain files of a folder whose names are wanted, in no order."""
        ...

    async def find(self, folder: str, name: str) -> Entry | None:
        """Return a file of a folder, or None when there is none of that name."""
        ...

    async def fetch(self, folder: str, name: str, sink: Sink) -> None:
        """Pass a whole file to ``sink``. It may have been cut short all the same: compare its size."""
        ...

    async def put(self, folder: str, name: str, path: Path) -> None:
        """Write the local file ``path`` under ``name``, over anything that is there. Not atomic: rename afterwards."""
        ...

    async def rename(self, folder: str, name: str, to: str) -> None:
        """Give a file its final name, in one step where the other side can. The name must be free."""
        ...

    async def remove(self, folder: str, name: str) -> None:
        """Remove a file; one that is gone already is fine."""
        ...


class Remote(Protocol):
    """A configured remote. Creating one reads and checks its secret files (ConfigurationError)."""

    def open(self) -> AbstractAsyncContextManager[Session]:
        """Connect. Secret files are read each time, so they can be rotated without a restart."""
        ...
