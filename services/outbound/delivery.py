"""Delivers files from the trusts' folders to remote systems, each exactly once and complete, and purges old ones.

Writers put files in ``to-esr`` or ``to-lms`` and need not know the transport. A file is uploaded under a temporary
name, checked for size and then renamed. Deliveries are recorded permanently by name and checksum, and a file that
arrived before it could be recorded is recognised remotely.
"""

import asyncio
import hashlib
import os
import re
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from contextlib import suppress
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from functools import partial
from pathlib import Path
from typing import Final, Self

import structlog

from services.outbound.store.locks import trust_lock
from services.outbound.store.to_esr import outfile_store
from shared.common.clock import LONDON
from shared.common.config_types.connections import Connection
from shared.config import BridgeConfig, TrustConfig
from shared.config.remote_connections import list_remote_connections
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import (
    BridgeError,
    StorageUnavailableError,
    TransportConflictError,
    TransportFolderError,
    TransportUnavailableError,
)
from shared.lms.drop_files import IMPORT_FILES, LOG_FOLDER, OTHER_OWN_FILES, PURGED_SUFFIX
from shared.network.transport.local import open_local_file, read_block, translate_storage_errors
from shared.network.transport.names import decode_name, is_safe
from shared.network.transport.poller import ConnectionPoller, PollResult, PollSettings, PollTarget
from shared.network.transport.port import Entry, Session
from shared.network.transport.remote import LazyRemote
from shared.platform.file_purge import delete_files, list_files
from shared.settings.watching import take_snapshot

JOB: Final = "deliver"

MAX_COMPARE_BYTES: Final = 64 * 1024 * 1024
"""A remote file is compared byte for byte up to this size, and only by size beyond it."""

LOCK_RETRY_SECONDS: Final = 5.0
"""Time before retrying a connection that another replica has locked."""

MTIME_RESOLUTION_NS: Final = 2_000_000_000
"""The coarsest mtime resolution among common file systems."""

_DAY_IN_NAME: Final = re.compile(r"[_-](\d{8})(?:_|-\d{6}-)\d+\.\w+$")

log = structlog.get_logger(__name__)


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
                file = _read_file(path)
                if file:
                    files.append(file)
            except StorageUnavailableError as error:
                unreadable = error
        return files, unreadable

    def mark_delivered(self, files: Iterable[OutgoingFile]) -> None:
        """Cache these files as delivered, so that they are skipped while unchanged."""
        self._delivered |= {file.name: (file.size, file.mtime_ns) for file in files}


class FileDeliverer:
    """Delivers new files over the connection of every trust that has one."""

    def __init__(
        self, work: UnitOfWorkFactory, config: BridgeConfig, files: Path, pace: PollSettings | None = None
    ) -> None:
        self._work = work
        self._targets = {
            line: DeliveryTarget(line, connection, files / line.vpd / f"to-{line.folder}")
            for line, connection in list_remote_connections(config).items()
            if connection.deliver_to
        }
        polls = {line: partial(self._poll, target) for line, target in self._targets.items()}
        versions = {line: take_snapshot(target.connection) for line, target in self._targets.items()}
        self._poller = ConnectionPoller(JOB, polls, pace or PollSettings(), work.metrics, versions)

    @property
    def waiting(self) -> Mapping[str, str]:
        """The last error code of each paused connection, by trust and folder."""
        return self._poller.waiting

    def inherit(self, previous: Self) -> None:
        """Keep the backoffs of unchanged connections."""
        self._poller.inherit(previous._poller)

    async def run(self) -> int:
        """Deliver new files. Return the number delivered, or at least 1 while a delivery is running."""
        return await self._poller.run(await asyncio.to_thread(self._lines_with_new_files))

    def _lines_with_new_files(self) -> list[PollTarget]:
        return [line for line, target in self._targets.items() if target.has_new_files()]

    async def _poll(self, target: DeliveryTarget) -> PollResult:
        files, unreadable = await asyncio.to_thread(target.read_new_files)
        files = await self._filter_undelivered(target, files)
        sent, delivery_error = 0, None
        if files:
            async with (
                target.remote.open() as session,
                self._poller.transfer_slots,
                trust_lock(self._work.engine, f"deliver/{target.key}", target.line.vpd) as acquired,
            ):
                if not acquired:
                    return PollResult(0, LOCK_RETRY_SECONDS, is_skipped=True)
                files = await self._filter_undelivered(target, files)  # another replica may have delivered them
                sent, delivery_error = await self._deliver(target, session, files)
        problem = delivery_error or unreadable
        if problem:
            raise problem
        return PollResult(sent)

    async def _filter_undelivered(self, target: DeliveryTarget, files: list[OutgoingFile]) -> list[OutgoingFile]:
        async with self._work.reading() as connection:
            keys = [(file.name, file.sha256) for file in files]
            already_delivered = await outfile_store.find_delivered(connection, target.line.vpd, target.key, keys)
        target.mark_delivered(file for file in files if (file.name, file.sha256) in already_delivered)
        return [file for file in files if (file.name, file.sha256) not in already_delivered]

    async def _deliver(
        self, target: DeliveryTarget, session: Session, files: list[OutgoingFile]
    ) -> tuple[int, BridgeError | None]:
        """Deliver files in name order. Return the number delivered and any error that blocked one."""
        sent = 0
        failure: BridgeError | None = None
        for file in files:
            try:
                await self._upload(target, session, file)
            except (TransportFolderError, TransportConflictError) as error:  # continue with the other files
                failure = error
                continue
            async with self._work.engine.begin() as connection:
                now = self._work.clock.now()
                await outfile_store.record_delivery(
                    connection, target.line.vpd, target.key, file.name, file.sha256, file.size, now
                )
            target.mark_delivered([file])
            self._work.metrics.connection_files.labels(JOB, target.line.vpd, target.line.folder).inc()
            sent += 1
        if sent:
            log.info("files delivered", vpd=target.line.vpd, origin=target.line.folder, count=sent)
        return sent, failure

    async def _upload(self, target: DeliveryTarget, session: Session, file: OutgoingFile) -> None:
        """Upload a file so that it appears complete under its final name."""
        address = target.connection.address
        remote_entry = await session.find(target.folder, file.name)
        if remote_entry is not None:
            if await _matches_remote(session, target.folder, remote_entry, file):
                return
            raise TransportConflictError(
                f"{address}: '{target.folder}' already contains a different file with the same name as an outgoing "
                "file. Compare them and remove the wrong one"
            )
        part = f".{file.name}.part"
        try:
            await session.put(target.folder, part, file.path)
            _verify_upload(await session.find(target.folder, part), file, address)
        except (StorageUnavailableError, TransportUnavailableError):
            with suppress(BridgeError):  # free the space; if the connection is down, the next attempt overwrites it
                await session.remove(target.folder, part)
            raise
        await session.rename(target.folder, part, file.name)
        arrived = await session.find(target.folder, file.name)
        if arrived is not None and arrived.size != file.size:  # None means the recipient has already collected it
            raise TransportUnavailableError(f"{address}: a file is incomplete after being renamed to its final name")


def _verify_upload(arrived: Entry | None, file: OutgoingFile, address: str) -> None:
    if not file.is_unchanged:
        raise StorageUnavailableError(
            "a file changed during delivery. The outgoing folder must contain only complete files"
        )
    if arrived is None or arrived.size != file.size:
        raise TransportUnavailableError(f"{address}: an uploaded file is incomplete")


async def _matches_remote(session: Session, folder: str, remote_entry: Entry, file: OutgoingFile) -> bool:
    """Whether the remote file has the same bytes, as far as our permissions let us check."""
    if remote_entry.size != file.size or file.size > MAX_COMPARE_BYTES:
        return remote_entry.size == file.size
    digest = hashlib.sha256()
    bytes_read = 0

    def consume(block: bytes) -> None:
        nonlocal bytes_read
        bytes_read += len(block)
        digest.update(block)

    try:
        await session.fetch(folder, file.name, consume)
    except TransportFolderError:
        return True  # the login may have write-only access
    if bytes_read != remote_entry.size:
        raise TransportUnavailableError("a file downloaded for comparison is incomplete")
    return digest.hexdigest() == file.sha256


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


async def purge_outgoing(work: UnitOfWorkFactory, files: Path, trust: TrustConfig) -> int:
    """Delete old files from ``to-esr``, ``to-lms`` and Totara's drop folders, and return their number.

    A file that the bridge still has to deliver stays. Raises StorageUnavailableError.
    """
    before = work.clock.today() - timedelta(days=trust.archive_days)
    deleted = 0
    for name, connection in (("esr", trust.esr), ("lms", trust.lms.connection)):
        paths = list(await asyncio.to_thread(list_files, [files / trust.vpd / f"to-{name}"]))
        delivered = None
        if connection.remote and connection.deliver_to:
            async with work.reading() as database:
                delivered = await outfile_store.list_delivered(database, trust.vpd, [path.name for path in paths])
        deleted += await asyncio.to_thread(_delete_old_files, paths, before, delivered)
    purges_logs = await asyncio.to_thread(trust.retention.purges, files / trust.vpd / LOG_FOLDER)
    patterns = IMPORT_FILES + OTHER_OWN_FILES + ((f"{LOG_FOLDER}/[!.]*",) if purges_logs else ())
    return deleted + await asyncio.to_thread(_purge_drop_folders, files / trust.vpd, patterns, before)


def _purge_drop_folders(folder: Path, patterns: Sequence[str], before: date) -> int:
    def is_expired(path: Path) -> bool:
        if not path.is_file() or _read_day(path) >= before:
            return False
        if path.relative_to(folder).as_posix() in IMPORT_FILES:
            path.with_name(f".{path.name}{PURGED_SUFFIX}").touch()
        return True

    return delete_files([path for pattern in patterns for path in folder.glob(pattern)], is_expired)


def _delete_old_files(paths: list[Path], before: date, delivered: Set[tuple[str, str]] | None) -> int:
    def is_expired(path: Path) -> bool:
        if _read_day(path) >= before:
            return False
        return delivered is None or (path.name, hashlib.sha256(path.read_bytes()).hexdigest()) in delivered

    return delete_files(paths, is_expired)


def _read_day(path: Path) -> date:
    """Return the day on which a file was written. Its name has it, and survives a restore from a backup."""
    match = _DAY_IN_NAME.search(path.name)
    if match:
        with suppress(ValueError):
            return date.fromisoformat(match[1])
    return datetime.fromtimestamp(path.stat().st_mtime, LONDON).date()
