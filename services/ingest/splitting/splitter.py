"""Splits files into one message per record, taking the files of all trusts in round robin.

Reading continues while the broker confirms earlier records. Only confirmed records are checkpointed, so a crash at any
point means that some are sent again with the same message IDs.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final

import structlog
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest import store
from services.ingest.checking.late_files import find_outdated_lines
from services.ingest.checking.late_rows import OutdatedLines
from services.ingest.domain import LMS_STREAM, TRUST_STREAM, is_correction
from services.ingest.erasure import screen_lines
from services.ingest.file_names import OWN_PREFIXES
from services.ingest.handlers import record_outcomes
from services.ingest.source import FileSource, ReportSource, SnapshotReport, refresh_source
from services.ingest.splitting import leases, report_diff
from services.ingest.splitting.chunks import ChunkReader, RecordChunk
from services.ingest.splitting.leases import Contention, InFlightLimits, SplitLease
from services.ingest.splitting.pipeline import PublishPipeline
from services.ingest.splitting.report_diff import UnchangedRowFilter
from shared import events
from shared.accounting import Fate, LineFate, Range, to_ranges
from shared.common.transient_errors import is_storage_error
from shared.db.engine import autocommit
from shared.db.ledger import FileKey
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.errors import FileRefusedError, StorageUnavailableError
from shared.messaging.broker import Broker
from shared.messaging.topology import Topology
from shared.platform.erasure import register

CHUNK_RECORDS: Final = 1_000
"""The number of records read and published per chunk."""

MAX_RECORDS_PER_TURN: Final = 4_000
"""The most records of one file between two checkpoints, after which another waiting file gets a turn."""

MAX_INVALID_PER_TURN: Final = 1_000
"""Invalid records that end a turn. They are written with the checkpoint, which must stay bounded."""

MAX_IN_FLIGHT: Final = 12_000
"""The most records of one file that may be sent but have no outcome yet. This keeps every consumer's batches full."""

MAX_IN_FLIGHT_SHARED: Final = 500
"""The same limit while another trust's file is in progress, because its records queue behind these.

A lower limit means smaller batches, so a file on its own is 50% faster.
"""

REFILL_DIVISOR: Final = 4
"""A file resumes once one part in this many of its limit is free, rather than after every outcome."""

TURN_SHARE_OF_LEASE: Final = 1 / 3
"""A turn ends after this share of its lease, so that there is always time to checkpoint."""

FAULT_LEASES: Final = 4
"""An unreadable file is reported for this many leases. Unless it fails again by then, another replica has taken it."""

log = structlog.get_logger(__name__)


class FileSplitter:
    """Publishes the records of admitted files."""

    def __init__(
        self,
        work: UnitOfWorkFactory,
        broker: Broker,
        sources: Mapping[tuple[str, str], FileSource],
        archive_path: Callable[[str, str], Path],
        claim_seconds: float,
    ) -> None:
        self._work = work
        self._broker = broker
        self._sources = sources
        self._archive_path = archive_path
        self._claim_seconds = claim_seconds
        self._topology = Topology()
        self._vpds = sorted({vpd for vpd, _ in sources})
        self._unreadable_until: dict[str, float] = {}
        self._outdated: dict[tuple[str, str], tuple[str, OutdatedLines]] = {}
        """By trust and stream, the last file and its outdated lines, which would otherwise be sought for each turn."""

    @property
    def waiting(self) -> dict[str, str]:
        """The error code of each trust whose file could not be read lately."""
        now = time.monotonic()
        return {vpd: StorageUnavailableError.code for vpd, until in self._unreadable_until.items() if now < until}

    async def run(self) -> int:
        """Give one file a turn, and more while no other file waits. Return the number of records sent."""
        async with autocommit(self._work.engine) as connection:
            lease = await leases.claim(connection, self._vpds, self._claim_seconds, _in_flight_limits())
        if lease is None:
            return 0
        self._unreadable_until.pop(lease.vpd, None)
        packs_records = self._work.outbox.bundles_events and not lease.has_stalled
        pipeline = PublishPipeline(self._broker, lease.resume_at, packs_records=packs_records)
        try:
            return await self._send(lease, pipeline)
        except FileNotFoundError:  # archive recovery handles it; the file is skipped until then
            return 0
        except FileRefusedError:  # it was admitted under a different profile
            log.warning("file invalid under current profile, rechecking", vpd=lease.vpd, file=lease.name)
            async with self._work.engine.begin() as connection:
                await leases.revalidate(connection, lease)
            return 0
        except Exception as error:
            if is_storage_error(error):
                self._unreadable_until[lease.vpd] = time.monotonic() + FAULT_LEASES * self._claim_seconds
            raise
        except asyncio.CancelledError:
            with suppress(Exception):  # if the release fails, the lease expires anyway
                async with self._work.engine.begin() as connection:
                    await leases.release(connection, lease)
            raise
        finally:
            await pipeline.cancel()

    async def start_over(self) -> None:
        """Resend the records of files that are not accounted for, after the broker has lost data."""
        async with self._work.engine.begin() as connection:
            await leases.start_over(connection)

    async def _send(self, lease: SplitLease, pipeline: PublishPipeline) -> int:
        """Send turn after turn, checkpointing confirmed records while the broker receives the rest."""
        feeder = await self._create_feeder(lease)
        sent, accounted = 0, lease.accounted
        contention: Contention | None = Contention(others_waiting=False, others_active=lease.others_active)
        while contention:
            capacity = _available_capacity(feeder.position - accounted, contention.others_active, bundled=lease.bundled)
            try:
                contention = await self._publish_turn(lease, feeder, pipeline, min(MAX_RECORDS_PER_TURN, capacity))
            except Exception:  # checkpoint confirmed records on any error, to avoid resending them
                await self._checkpoint(lease, pipeline.take_confirmed())
                raise
            confirmed = pipeline.take_confirmed()
            checkpointed = await self._checkpoint(
                lease, confirmed, self._claim_seconds if contention else None, ended=feeder.ended
            )
            if checkpointed is None:
                break
            sent, accounted = sent + confirmed.records, checkpointed
        return sent

    async def _publish_turn(
        self, lease: SplitLease, feeder: "_RecordFeeder", pipeline: PublishPipeline, records: int
    ) -> Contention | None:
        """Publish up to ``records`` records.

        Returns the current contention if the file may continue at once. Otherwise waits for all confirms and returns
        None.
        """
        try:
            filled = await feeder.publish(pipeline, records)
        except Exception:  # finish, so that an unreadable file is not resent up to this point on every attempt
            await pipeline.finish()
            raise
        if filled:
            async with self._work.reading() as connection:
                others = await leases.check_contention(connection, lease, self._vpds, _in_flight_limits())
            if not others.others_waiting:
                return others
        await pipeline.finish()
        return None

    async def _create_feeder(self, lease: SplitLease) -> "_RecordFeeder":
        source, path = self._sources[lease.vpd, lease.origin], self._archive_path(lease.vpd, lease.sha256)
        report = self._report_for(lease)
        row_filter = UnchangedRowFilter(self._work.engine, lease, report) if report else None
        async with self._work.reading() as connection:
            has_erasures = await register.has_erasures(connection, [lease.vpd])
            await refresh_source(source, connection)
            outdated = await self._find_outdated(connection, lease, source)
        reader = ChunkReader(lease, source, path, int(self._work.clock.now().timestamp()), outdated)

        async def read(limit: int) -> RecordChunk:
            if not has_erasures:
                return await asyncio.to_thread(reader.read, limit)
            lines = await asyncio.to_thread(lambda: list(reader.read_lines(limit)))
            file_no = 0 if is_correction(lease.name) else lease.number  # old lines bring nobody back
            return await asyncio.to_thread(reader.convert, await screen_lines(self._work, lease.vpd, file_no, lines))

        return _RecordFeeder(read, row_filter, lease.resume_at.position, self._claim_seconds * TURN_SHARE_OF_LEASE)

    async def _find_outdated(self, connection: AsyncConnection, lease: SplitLease, source: FileSource) -> OutdatedLines:
        if lease.stream not in (LMS_STREAM, TRUST_STREAM) or lease.name.startswith(OWN_PREFIXES):
            return {}
        name, lines = self._outdated.get((lease.vpd, lease.stream), ("", {}))
        if name != lease.name:
            lines = await find_outdated_lines(
                connection, source, self._archive_path, lease.vpd, lease.name, lease.sha256
            )
            self._outdated[lease.vpd, lease.stream] = (lease.name, lines)
        return lines

    async def _checkpoint(
        self, lease: SplitLease, sent: RecordChunk, seconds: float | None = None, *, ended: bool = False
    ) -> int | None:
        """Checkpoint the confirmed records, with the outcomes of those that were not sent.

        The lease is extended by ``seconds``, or released. ``ended`` means the whole file is confirmed, possibly with
        fewer records than its check had counted. Returns how many of the file's records have an outcome, or None
        if the lease expired and another replica has taken over.
        """
        done = ended or sent.after.position >= lease.records
        async with self._work.unit() as uow:
            # Lock the file's row before its outcomes, as everywhere.
            locked = await store.lock_accepted(uow.connection, [(lease.vpd, lease.name)])
            accounted = await leases.save_checkpoint(uow.connection, lease, sent.after, sent.warned, seconds, done=done)
            if accounted is None:
                return None
            if report := self._report_for(lease):
                await report_diff.record_rows(uow, lease, report, sent, done=done)
            if done:
                _publish_split(uow, lease)
            if locked:
                await record_outcomes(
                    uow, self._work, self._unsent_outcomes(uow, lease, sent), [(lease.vpd, lease.name)]
                )
        return accounted

    def _report_for(self, lease: SplitLease) -> SnapshotReport | None:
        source = self._sources[lease.vpd, lease.origin]
        return source.report_for(lease.name) if isinstance(source, ReportSource) else None

    def _unsent_outcomes(
        self, uow: UnitOfWork, lease: SplitLease, sent: RecordChunk
    ) -> Iterator[tuple[FileKey, Range]]:
        """Yield outcomes for the records that were not sent, and dead-letter the invalid ones."""
        fates = list(sent.ignored)
        for message, error in sent.faulty:
            queue = self._topology.routes(message.exchange, message.type)[0]
            uow.publish_dead_letter(message, queue, error)
            fates.append(LineFate(message.line, Fate.DEAD_LETTERED, 0))
        for span in to_ranges(fates):
            yield (lease.vpd, lease.name), span


class _RecordFeeder:
    """Feeds a file's records to a publish pipeline, one turn at a time."""

    def __init__(
        self,
        read: Callable[[int], Awaitable[RecordChunk]],
        row_filter: UnchangedRowFilter | None,
        position: int,
        seconds: float,
    ) -> None:
        self._read = read
        self._row_filter = row_filter
        self._seconds = seconds
        self.position = position
        """Records of the file fed so far."""
        self.ended = False
        """Whether the end of the file was reached."""

    async def publish(self, pipeline: PublishPipeline, records: int) -> bool:
        """Feed the next records. Return False if stopped early by end of file, invalid records or the time limit."""
        deadline = time.monotonic() + self._seconds
        remaining, faulty = records, 0
        while remaining > 0 and faulty < MAX_INVALID_PER_TURN and time.monotonic() < deadline:
            chunk = await self._read(min(CHUNK_RECORDS, remaining))
            if not chunk.records:
                self.ended = True
                break
            if self._row_filter:
                await self._row_filter.filter_chunk(chunk)
            remaining -= chunk.records
            faulty += len(chunk.faulty)
            self.position += chunk.records
            await pipeline.add(chunk)
        return 0 == remaining < records


def _in_flight_limits() -> InFlightLimits:
    """Return the most in-flight records at which a file may start a turn."""
    return InFlightLimits(*(limit - limit // REFILL_DIVISOR for limit in (MAX_IN_FLIGHT, MAX_IN_FLIGHT_SHARED)))


def _available_capacity(in_flight: int, among_others: bool, *, bundled: bool) -> int:
    """Return how many more of a file's records can be published within the in-flight limit."""
    limit = (MAX_IN_FLIGHT_SHARED if among_others else MAX_IN_FLIGHT) * (leases.BUNDLED_LIMIT_FACTOR if bundled else 1)
    return limit - max(0, in_flight) if in_flight <= limit - limit // REFILL_DIVISOR else 0


def _publish_split(uow: UnitOfWork, lease: SplitLease) -> None:
    cause = events.Cause(lease.stream, lease.name, lease.number)
    uow.emit(events.FileSplit(vpd=lease.vpd, cause=cause, status="split"), lease.name, lease.sha256)
