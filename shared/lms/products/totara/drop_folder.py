"""The drop folder that HR Import reads: one pending file of each kind, never overwritten.

Totara takes no lock. It imports a file once its checksum is stable, so files must appear atomically, and a file that is
overwritten before import is lost.
"""

import asyncio
import os
import tempfile
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager, suppress
from fnmatch import fnmatch
from pathlib import Path
from typing import Protocol

from shared.common.atomic_files import create_private_file
from shared.common.config_types.connections import Connection
from shared.common.fencing import check_fences
from shared.errors import (
    BridgeError,
    LmsBusyError,
    LmsMisconfiguredError,
    LmsUnavailableError,
    TransientError,
)
from shared.formats.parsing.names import is_ignored_name
from shared.lms.drop_files import PURGED_SUFFIX
from shared.network.transport.port import Remote, Session
from shared.network.transport.remote import LazyRemote


class DropFolder(Protocol):
    """The folders for HR Import's input files and its log report.

    Raises LmsUnavailableError if they are unreachable, LmsMisconfiguredError if access is denied.
    """

    async def is_pending(self, name: str) -> bool:
        """Whether a file with this name is still waiting to be imported."""
        ...

    async def deliver(self, name: str, content: bytes) -> None:
        """Deliver a file atomically. Raises LmsBusyError if one with this name is pending."""
        ...

    async def stage(self, name: str, content: bytes) -> None:
        """Write a complete file under a hidden name, for ``publish``."""
        ...

    async def publish(self, name: str) -> bool:
        """Make a staged file visible; its name must be unique. Return False if it is not staged."""
        ...

    async def read_report(self, pattern: str) -> bytes | None:
        """Return the newest report whose name matches the glob ``pattern``, or None."""
        ...

    async def list_pending(self, pattern: str) -> frozenset[str]:
        """Return the names of the pending files that match ``pattern``."""
        ...

    def list_purged(self) -> list[Path]:
        """Return the markers of files that were purged instead of imported. The caller deletes them."""
        ...


class LocalDropFolder:
    """A drop folder on the local machine: ``ready`` holds import files and ``reports`` holds the log report."""

    def __init__(self, ready: Path, reports: Path) -> None:
        self._ready = ready
        self._reports = reports

    async def is_pending(self, name: str) -> bool:
        """Whether the file exists."""
        return await asyncio.to_thread((self._ready / name).exists)

    async def deliver(self, name: str, content: bytes) -> None:
        """Write under a hidden name, then link it atomically, failing if the name exists."""
        await asyncio.to_thread(self._deliver, name, content)

    async def stage(self, name: str, content: bytes) -> None:
        """Write the file under a hidden staging name."""
        await asyncio.to_thread(self._stage, name, content)

    async def publish(self, name: str) -> bool:
        """Rename the staged file atomically, so that a crash never leaves it under both names."""
        return await asyncio.to_thread(self._publish, name)

    async def read_report(self, pattern: str) -> bytes | None:
        """Read the newest matching report."""
        return await asyncio.to_thread(self._read_report, pattern)

    async def list_pending(self, pattern: str) -> frozenset[str]:
        """List the matching files."""
        return await asyncio.to_thread(self._list_pending, pattern)

    def list_purged(self) -> list[Path]:
        """List the markers."""
        return sorted(self._ready.glob(f".*{PURGED_SUFFIX}"))

    def _deliver(self, name: str, content: bytes) -> None:
        self._stage(name, content)
        part = self._staging_path(name)
        with self._writing():
            try:
                _link(part, self._ready / name)
            except FileExistsError:
                raise _busy_error(name) from None
            finally:
                part.unlink(missing_ok=True)

    def _stage(self, name: str, content: bytes) -> None:
        with self._writing():
            self._ready.mkdir(parents=True, exist_ok=True)
            with create_private_file(self._staging_path(name)) as file:
                file.write(content)
                file.flush()
                os.fsync(file.fileno())

    def _publish(self, name: str) -> bool:
        with self._writing():
            try:
                self._staging_path(name).rename(self._ready / name)
            except FileNotFoundError:
                return False
        return True

    def _staging_path(self, name: str) -> Path:
        return self._ready / _staging_name(name)

    @contextmanager
    def _writing(self) -> Iterator[None]:
        check_fences()
        try:
            yield
        except OSError as error:
            raise LmsUnavailableError(f"cannot write to {self._ready}: {error.strerror}") from None

    def _list_pending(self, pattern: str) -> frozenset[str]:
        try:
            return frozenset(path.name for path in self._ready.iterdir() if fnmatch(path.name, pattern))
        except OSError as error:
            raise LmsUnavailableError(f"{self._ready} cannot be read: {error.strerror}") from None

    def _read_report(self, pattern: str) -> bytes | None:
        try:
            matches = [path for path in self._reports.glob("*") if _is_report(path.name, pattern) and path.is_file()]
            newest = max(matches, key=lambda path: (path.stat().st_mtime_ns, path.name), default=None)
            return newest.read_bytes() if newest else None
        except OSError as error:
            raise LmsUnavailableError(f"{self._reports} cannot be read: {error.strerror}") from None


class RemoteDropFolder:
    """Remote folders, reached through ``shared.network.transport``."""

    def __init__(self, remote: Remote, ready: str, reports: str) -> None:
        self._remote = remote
        self._ready = ready
        self._reports = reports

    async def is_pending(self, name: str) -> bool:
        """Whether the file exists on the remote."""
        async with self._session() as session:
            return await session.find(self._ready, name) is not None

    async def deliver(self, name: str, content: bytes) -> None:
        """Upload under a hidden name, verify the size, then rename."""
        async with self._session() as session:
            if await session.find(self._ready, name) is not None:
                raise _busy_error(name)
            await self._put(session, name, content)
            if await session.find(self._ready, name) is not None:
                raise _busy_error(name)
            await session.rename(self._ready, _staging_name(name), name)

    async def stage(self, name: str, content: bytes) -> None:
        """Upload under a hidden name and verify the size."""
        async with self._session() as session:
            await self._put(session, name, content)

    async def publish(self, name: str) -> bool:
        """Rename."""
        async with self._session() as session:
            if await session.find(self._ready, _staging_name(name)) is None:
                return False
            await session.rename(self._ready, _staging_name(name), name)
            return True

    async def read_report(self, pattern: str) -> bytes | None:
        """Fetch the newest."""
        async with self._session() as session:
            matches = await session.entries(self._reports, lambda name: _is_report(name, pattern))
            newest = max(matches, key=lambda entry: (entry.mtime_ns, entry.name), default=None)
            if newest is None:
                return None
            content = bytearray()
            await session.fetch(self._reports, newest.name, content.extend)
            if len(content) < newest.size:
                raise LmsUnavailableError("the HR Import log download was incomplete")
            return bytes(content)

    async def list_pending(self, pattern: str) -> frozenset[str]:
        """List the matching files on the remote."""
        async with self._session() as session:
            matches = await session.entries(self._ready, lambda name: fnmatch(name, pattern))
            return frozenset(entry.name for entry in matches)

    def list_purged(self) -> list[Path]:
        """Return nothing: the bridge does not purge another server's folders."""
        return []

    async def _put(self, session: Session, name: str, content: bytes) -> None:
        part = _staging_name(name)
        with tempfile.TemporaryDirectory() as folder:
            path = Path(folder) / "file"
            await asyncio.to_thread(path.write_bytes, content)
            await session.put(self._ready, part, path)
        arrived = await session.find(self._ready, part)
        if arrived is None or arrived.size != len(content):
            with suppress(BridgeError):  # the next attempt overwrites it anyway
                await session.remove(self._ready, part)
            raise LmsUnavailableError("a file upload was incomplete")

    @asynccontextmanager
    async def _session(self) -> AsyncIterator[Session]:
        try:
            async with self._remote.open() as session:
                yield session
        except (LmsUnavailableError, LmsMisconfiguredError):
            raise
        except TransientError as error:
            raise LmsUnavailableError(error.sentence) from None
        except BridgeError as error:
            raise LmsMisconfiguredError(error.sentence) from None


def create_drop_folder(connection: Connection, ready: Path, reports: Path) -> DropFolder:
    """Return a trust's drop folder: remote if it has a connection, otherwise local.

    Raises ConfigurationError when a secret file of the connection cannot be used.
    """
    if connection.remote:
        return RemoteDropFolder(LazyRemote(connection), connection.deliver_to, connection.collect_from)
    return LocalDropFolder(ready, reports)


def _staging_name(name: str) -> str:
    return f".{name}.part"


def _is_report(name: str, pattern: str) -> bool:
    return fnmatch(name, pattern) and not is_ignored_name(name)


def _link(part: Path, path: Path) -> None:
    """Atomically give a file its final name. Raises FileExistsError if the name is taken."""
    try:
        path.hardlink_to(part)
    except FileExistsError:
        raise
    except OSError:  # the share does not support hard links
        if path.exists():
            raise FileExistsError from None
        part.rename(path)


def _busy_error(name: str) -> LmsBusyError:
    return LmsBusyError(f"'{name}' has not been imported yet, and a new file would overwrite it")
