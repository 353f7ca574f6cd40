"""Transport for a folder shared with another system, such as a mounted file share."""

import os
import stat
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import AbstractAsyncContextManager, asynccontextmanager, contextmanager
from pathlib import Path
from typing import TypeVar

from shared.common.atomic_files import create_private_file
from shared.common.config_types.connections import Connection
from shared.errors import TransportFolderError, TransportUnavailableError
from shared.network.transport.blocking_calls import BlockingCallRunner
from shared.network.transport.local import open_local_file, read_block, sync_folder
from shared.network.transport.names import decode_name
from shared.network.transport.port import BLOCK_BYTES, MAX_LISTING_ENTRIES, Entry, NameFilter, Session, Sink

T = TypeVar("T")


class FolderRemote:
    """A remote that is a mounted folder tree."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection

    def open(self) -> AbstractAsyncContextManager[Session]:
        """Open a session. No connection is needed."""
        return self._open_session()

    @asynccontextmanager
    async def _open_session(self) -> AsyncIterator[Session]:
        # Only the operating system can interrupt a call to an unreachable share.
        runner = BlockingCallRunner(hang_up=lambda: None, clean_up=lambda: None)
        try:
            yield FolderSession(self._connection, runner)
        finally:
            runner.close()


class FolderSession:
    """A session that runs file operations in a thread, because a network share can hang."""

    def __init__(self, connection: Connection, runner: BlockingCallRunner) -> None:
        self._root = connection.path or Path()
        self._step_timeout = connection.timeout_seconds
        self._transfer_timeout = connection.transfer_seconds
        self._runner = runner

    async def entries(self, folder: str, wanted: NameFilter) -> list[Entry]:
        """Read the folder."""
        return await self._run(self._transfer_timeout, folder, lambda: self._entries(folder, wanted))

    async def find(self, folder: str, name: str) -> Entry | None:
        """Stat the file."""
        return await self._run(self._step_timeout, folder, lambda: _entry(name, self._path(folder, name)))

    async def fetch(self, folder: str, name: str, sink: Sink) -> None:
        """Stream a file to ``sink`` in blocks."""
        await self._run(self._transfer_timeout, folder, lambda: _stream_file(self._path(folder, name), sink))

    async def put(self, folder: str, name: str, path: Path) -> None:
        """Write block by block, then sync to disk."""
        with open_local_file(path) as local:
            await self._run(
                self._transfer_timeout, folder, lambda: _write(self._path(folder, name), lambda: read_block(local))
            )

    async def rename(self, folder: str, name: str, to: str) -> None:
        """Rename, then sync to disk."""
        await self._run(self._step_timeout, folder, lambda: self._rename(folder, name, to))

    async def remove(self, folder: str, name: str) -> None:
        """Remove a file."""
        await self._run(self._step_timeout, folder, lambda: self._path(folder, name).unlink(missing_ok=True))

    async def _run(self, seconds: float, folder: str, call: Callable[[], T]) -> T:
        with _translate_errors(self._root / folder):
            return await self._runner.run(seconds, call)

    def _path(self, folder: str, name: str) -> Path:
        return self._root / folder / name

    def _entries(self, folder: str, wanted: NameFilter) -> list[Entry]:
        listing: list[Entry] = []
        with os.scandir(self._root / folder) as items:
            for count, item in enumerate(items, start=1):
                if count > MAX_LISTING_ENTRIES:
                    raise TransportFolderError(
                        f"{self._root / folder} contains more than {MAX_LISTING_ENTRIES} entries"
                    )
                name = decode_name(os.fsencode(item.name))
                if name and wanted(name) and (entry := _entry(name, Path(item.path))):
                    listing.append(entry)
        return listing

    def _rename(self, folder: str, name: str, to: str) -> None:
        self._path(folder, name).rename(self._path(folder, to))
        sync_folder(self._root / folder)


def _entry(name: str, path: Path) -> Entry | None:
    try:
        info = path.stat(follow_symlinks=False)
    except FileNotFoundError:
        return None
    return Entry(name, info.st_size, info.st_mtime_ns) if stat.S_ISREG(info.st_mode) else None


def _stream_file(path: Path, sink: Sink) -> None:
    with path.open("rb") as file:
        while block := file.read(BLOCK_BYTES):
            sink(block)


def _write(path: Path, read: Callable[[], bytes]) -> None:
    with create_private_file(path) as file:
        while block := read():
            file.write(block)
        file.flush()
        os.fsync(file.fileno())


@contextmanager
def _translate_errors(location: Path) -> Iterator[None]:
    try:
        yield
    except (FileNotFoundError, NotADirectoryError, PermissionError) as error:
        raise TransportFolderError(
            f"{location} or a file in it was not found, or access was denied ({type(error).__name__}). Check that the "
            "share is mounted"
        ) from None
    except OSError as error:  # among them TimeoutError
        raise TransportUnavailableError(f"{location}: {error.strerror or 'the share did not respond'}") from None
