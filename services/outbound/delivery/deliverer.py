"""Delivers files from the trusts' folders to remote systems, each exactly once and complete.

Writers put files in ``to-esr`` or ``to-lms`` and need not know the transport. A file is uploaded under a temporary
name, checked for size and then renamed. Deliveries are recorded permanently by name and checksum, and a file that
arrived before it could be recorded is recognised remotely.
"""

import asyncio
import hashlib
from collections.abc import Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final

import structlog

from services.outbound.delivery.outgoing import DeliveryTarget, OutgoingFile
from services.outbound.store import outfile_store
from services.outbound.store.locks import trust_lock
from shared.config import BridgeConfig
from shared.config.remote_connections import list_remote_connections
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import (
    BridgeError,
    StorageUnavailableError,
    TransportConflictError,
    TransportFolderError,
    TransportUnavailableError,
)
from shared.network.transport.poller import ConnectionPoller, PollResult, PollSettings, PollTarget
from shared.network.transport.port import Entry, Session

JOB: Final = "deliver"

MAX_COMPARE_BYTES: Final = 64 * 1024 * 1024
"""A remote file is compared byte for byte up to this size, and only by size beyond it."""

LOCK_RETRY_SECONDS: Final = 5.0
"""Time before retrying a connection that another replica has locked."""

log = structlog.get_logger(__name__)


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
        self._poller = ConnectionPoller(JOB, polls, pace or PollSettings(), work.metrics)

    @property
    def waiting(self) -> Mapping[str, str]:
        """The last error code of each paused connection, by trust and folder."""
        return self._poller.waiting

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
                    return PollResult(0, LOCK_RETRY_SECONDS)
                files = await self._filter_undelivered(target, files)  # another replica may have delivered them
                sent, delivery_error = await self._deliver(target, session, files)
        if problem := delivery_error or unreadable:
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
