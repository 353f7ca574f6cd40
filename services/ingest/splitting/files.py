"""Splits files into one message per record, taking the files of all trusts in round robin.

Reading continues while the broker confirms earlier records. Only confirmed records are checkpointed, so a crash at any
point means that some are sent again with the same message IDs.
"""

import asyncio
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final

import structlog

from services.ingest import store
from services.ingest.handlers import account
from services.ingest.source import Report, ReportSource, Source
from services.ingest.splitting import reported, turns
from services.ingest.splitting.pipeline import Pipeline
from services.ingest.splitting.reported import Sifter
from services.ingest.splitting.steps import StepReader, Stretch
from services.ingest.splitting.turns import Limits, Others, Turn
from shared import events
from shared.accounting import Fate, LineFate, Range, to_ranges
from shared.db.ledger import FileKey
from shared.db.unit import Unit, Work
from shared.errors import FileRefusedError
from shared.messaging.broker import Broker
from shared.messaging.topology import Topology

STEP: Final = 1_000
"""Records read and published together."""

TURN: Final = 4_000
"""The most records of one file between two checkpoints, after which another waiting file gets a turn."""

FAULTY: Final = 1_000
"""Invalid records that end a turn. They are written with the checkpoint, which must stay bounded."""

IN_FLIGHT: Final = 2_000
"""The most records of one file that may be sent but have no outcome yet. More would not be faster."""

AMONG_OTHERS: Final = 500
"""The same limit while another trust's file is in progress, because its records queue behind these.

A lower limit means smaller batches, so a file on its own is 50% faster.
"""

ROOM: Final = 4
"""A file resumes once one part in this many of its limit is free, rather than after every outcome."""

SHARE_OF_CLAIM: Final = 1 / 3
"""A turn ends after this share of its lease, so that there is always time to checkpoint."""


log = structlog.get_logger(__name__)


class Splitter:
    """Publishes the records of admitted files."""

    def __init__(
        self,
        work: Work,
        broker: Broker,
        sources: Mapping[tuple[str, str], Source],
        archived: Callable[[str, str], Path],
        claim_seconds: float,
    ) -> None:
        self._work = work
        self._broker = broker
        self._sources = sources
        self._archived = archived
        self._claim_seconds = claim_seconds
        self._topology = Topology()
        self._vpds = sorted({vpd for vpd, _ in sources})

    async def run(self) -> int:
        """Give one file a turn, and more while no other file waits. Return the number of records sent."""
        async with self._work.engine.begin() as connection:
            turn = await turns.claim(connection, self._vpds, self._claim_seconds, _limits())
        if turn is None:
            return 0
        pipeline = Pipeline(self._broker, turn.place)
        try:
            return await self._send(turn, pipeline)
        except FileNotFoundError:  # archive recovery handles it; the file is skipped until then
            return 0
        except FileRefusedError:  # it was admitted under a different profile
            log.warning("file is checked again", vpd=turn.vpd, file=turn.name)
            async with self._work.engine.begin() as connection:
                await turns.check_again(connection, turn)
            return 0
        except asyncio.CancelledError:
            with suppress(Exception):  # if the release fails, the lease expires anyway
                async with self._work.engine.begin() as connection:
                    await turns.give_up(connection, turn)
            raise
        finally:
            await pipeline.abandon()

    async def start_over(self) -> None:
        """Resend the records of files that are not accounted for, after the broker has lost data."""
        async with self._work.engine.begin() as connection:
            await turns.start_over(connection)

    async def _send(self, turn: Turn, pipeline: Pipeline) -> int:
        """Send turn after turn, checkpointing confirmed records while the broker receives the rest."""
        feed = self._feed_of(turn)
        sent, accounted = 0, turn.accounted
        goes_on: Others | None = Others(wait=False, at_work=turn.others)
        while goes_on:
            room = _room(feed.position - accounted, goes_on.at_work, bundled=turn.bundled)
            try:
                goes_on = await self._one_turn(turn, feed, pipeline, min(TURN, room))
            except Exception:  # checkpoint confirmed records on any error, to avoid resending them
                await self._note(turn, pipeline.take())
                raise
            part = pipeline.take()
            noted = await self._note(turn, part, self._claim_seconds if goes_on else None, ended=feed.ended)
            if noted is None:
                break
            sent, accounted = sent + part.records, noted
        return sent

    async def _one_turn(self, turn: Turn, feed: "_Feed", pipeline: Pipeline, records: int) -> Others | None:
        """Publish up to ``records`` records.

        Returns the current contention if the file may continue at once. Otherwise waits for all confirms and returns
        None.
        """
        try:
            whole = await feed.give(pipeline, records)
        except Exception:  # finish, so that an unreadable file is not resent up to this point on every attempt
            await pipeline.finish()
            raise
        if whole:
            async with self._work.reading() as connection:
                others = await turns.others(connection, turn, self._vpds, _limits())
            if not others.wait:
                return others
        await pipeline.finish()
        return None

    def _feed_of(self, turn: Turn) -> "_Feed":
        source, path = self._sources[turn.vpd, turn.origin], self._archived(turn.vpd, turn.sha256)
        reader = StepReader(turn, source, path, int(self._work.clock.now().timestamp()))
        report = self._report_of(turn)
        sifter = Sifter(self._work.engine, turn, report) if report else None
        return _Feed(reader, sifter, turn.place.position, self._claim_seconds * SHARE_OF_CLAIM)

    async def _note(
        self, turn: Turn, sent: Stretch, seconds: float | None = None, *, ended: bool = False
    ) -> int | None:
        """Checkpoint the confirmed records, with the outcomes of those that were not sent.

        The lease is extended by ``seconds``, or released. ``ended`` means the whole file is confirmed, possibly with
        fewer records than an earlier release counted. Returns how many of the file's records have an outcome, or None
        if the lease expired and another replica has taken over.
        """
        done = ended or sent.after.position >= turn.records
        async with self._work.unit() as unit:
            # Lock the file's row before its outcomes, as everywhere.
            held = await store.lock_accepted(unit.connection, [(turn.vpd, turn.name)])
            place = turns.Kept(sent.after, sent.warned, done=done, seconds=seconds)
            accounted = await turns.keep_place(unit.connection, turn, place)
            if accounted is None:
                return None
            if report := self._report_of(turn):
                await reported.note(unit, turn, report, sent, done=done)
            if done:
                _announce_split(unit, turn)
            if held:
                await account(unit, self._work, self._own_fates(unit, turn, sent), [(turn.vpd, turn.name)])
        return accounted

    def _report_of(self, turn: Turn) -> Report | None:
        source = self._sources[turn.vpd, turn.origin]
        return source.report(turn.name) if isinstance(source, ReportSource) else None

    def _own_fates(self, unit: Unit, turn: Turn, sent: Stretch) -> Iterator[tuple[FileKey, Range]]:
        """Yield outcomes for the records that were not sent, and dead-letter the invalid ones."""
        fates = list(sent.ignored)
        for message, error in sent.faulty:
            queue = self._topology.routes(message.exchange, message.type)[0]
            unit.put_aside(message, queue, error)
            fates.append(LineFate(message.line, Fate.DEAD_LETTERED, 0))
        for span in to_ranges(fates):
            yield (turn.vpd, turn.name), span


class _Feed:
    """Feeds a file's records to a publish pipeline, one turn at a time."""

    def __init__(self, reader: StepReader, sifter: Sifter | None, position: int, seconds: float) -> None:
        self._reader = reader
        self._sifter = sifter
        self._seconds = seconds
        self.position = position
        """Records of the file fed so far."""
        self.ended = False
        """Whether the end of the file was reached."""

    async def give(self, pipeline: Pipeline, records: int) -> bool:
        """Feed the next records. Return False if stopped early by end of file, invalid records or the time limit."""
        until = time.monotonic() + self._seconds
        left, faulty = records, 0
        while left > 0 and faulty < FAULTY and time.monotonic() < until:
            step = await asyncio.to_thread(self._reader.read, min(STEP, left))
            if not step.records:
                self.ended = True
                break
            if self._sifter:
                await self._sifter.sift(step)
            left -= step.records
            faulty += len(step.faulty)
            self.position += step.records
            await pipeline.add(step)
        return 0 == left < records


def _limits() -> Limits:
    """Return the most in-flight records at which a file may start a turn."""
    return Limits(*(most - most // ROOM for most in (IN_FLIGHT, AMONG_OTHERS)))


def _room(on_their_way: int, among_others: bool, *, bundled: bool) -> int:
    """Return how many more records of a file may be sent."""
    most = (AMONG_OTHERS if among_others else IN_FLIGHT) * (turns.BUNDLED if bundled else 1)
    return most - max(0, on_their_way) if on_their_way <= most - most // ROOM else 0


def _announce_split(unit: Unit, turn: Turn) -> None:
    cause = events.Cause(turn.stream, turn.name, turn.number)
    unit.emit(events.FileSplit(vpd=turn.vpd, cause=cause, status="split"), turn.name, turn.sha256)
