"""Fetches remote files into the trusts' folders, where the inbox scanner finds them.

A file is fetched once it is stable, and appears atomically. Fetched files are recorded permanently by name, size and
time. The scanner decides whether a repeated file is an error.
"""

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Set
from functools import partial
from pathlib import Path
from typing import Final

import structlog

from services.ingest.arrival import collected
from shared.config import BridgeConfig
from shared.config.remote_connections import connections
from shared.config_types.connections import Connection
from shared.db.unit import Work
from shared.errors import TransportFolderError, TransportUnavailableError
from shared.transport.local import Landing, clear_unfinished
from shared.transport.names import wanted_by
from shared.transport.port import Entry, Session
from shared.transport.remote import LaterRemote
from shared.transport.rounds import Done, Line, Pace, Rounds

JOB: Final = "collect"

PATTERNS: Final = {"esr": "*.DAT", "lms": "*.csv"}
"""File name patterns used when the connection sets none."""

WouldLose = Callable[[str, str, Entry], Awaitable[bool]]
"""Whether fetching an entry into a trust's folder would overwrite a file that has not been ingested."""

log = structlog.get_logger(__name__)


class Collector:
    """Polls the remote folders of every trust that has a connection."""

    def __init__(
        self,
        work: Work,
        config: BridgeConfig,
        files: Path,
        settle_seconds: float,
        would_lose: WouldLose,
        pace: Pace | None = None,
    ) -> None:
        self._work = work
        self._would_lose = would_lose
        self._pace = pace or Pace()
        self._settle_seconds = settle_seconds
        places = {
            line: _Place(line, connection, files / line.vpd / f"from-{line.folder}")
            for line, connection in connections(config).items()
            if connection.collect_from
        }
        self._rounds = Rounds(
            JOB, {line: partial(self._visit, place) for line, place in places.items()}, self._pace, work.metrics
        )

    @property
    def waiting(self) -> Mapping[str, str]:
        """The last error code of each paused connection, by trust and folder."""
        return self._rounds.waiting

    async def run(self) -> int:
        """Poll the connections that are due. Return the files fetched, or at least 1 while a poll is running."""
        return await self._rounds.run()

    async def _visit(self, place: "_Place") -> Done:
        async with (
            place.remote.open() as session,
            self._rounds.at_work,
            collected.turn(self._work.engine, place.line.vpd, place.key) as free,
        ):
            if not free:
                return Done(0, place.connection.every_seconds)
            await asyncio.to_thread(clear_unfinished, place.local)
            return await self._collect(place, session)

    async def _collect(self, place: "_Place", session: Session) -> Done:
        listed = await session.entries(place.folder, place.wanted)
        async with self._work.reading() as connection:
            fresh = await collected.fresh(connection, place.line.vpd, place.key, listed)
        ready = place.settled(fresh, self._pace.clock(), self._settle_seconds)
        known = [entry for entry in listed if entry not in fresh] if place.connection.remove else []
        taken = 0
        closed: TransportFolderError | None = None
        for act, entries in ((self._take, ready), (self._remove, known)):
            for entry in entries:
                try:
                    taken += await act(place, session, entry)
                except TransportFolderError as error:  # this file is inaccessible; continue with the others
                    closed = error
                except TransportUnavailableError:  # it may affect only this file, so try the others first next time
                    place.failed.add(entry)
                    raise
        if taken:
            log.info("files collected", vpd=place.line.vpd, origin=place.line.folder, count=taken)
        if closed:
            raise closed
        unsettled = len(ready) < len(fresh)
        return Done(taken, self._settle_seconds if unsettled else place.connection.every_seconds)

    async def _take(self, place: "_Place", session: Session, entry: Entry) -> int:
        """Fetch a file. Return 1, or 0 to retry later because it changed or its local name is still in use."""
        if await self._would_lose(place.line.vpd, place.line.folder, entry):
            return 0
        landing = await asyncio.to_thread(Landing, place.local, entry.name, entry.size)
        try:
            try:
                await session.fetch(place.folder, entry.name, landing.write)
            except TransportFolderError:
                if await session.find(place.folder, entry.name) is None:
                    return 0
                raise
            # Keep a complete file that has since disappeared, because it cannot be fetched again.
            if await session.find(place.folder, entry.name) not in (entry, None):
                log.info("file changed while it was fetched", vpd=place.line.vpd, origin=place.line.folder)
                return 0
            if landing.received < entry.size:
                raise TransportUnavailableError(f"{place.connection.address}: a file came shorter than it is listed")
            await asyncio.to_thread(landing.finish, entry.mtime_ns)
        finally:
            await asyncio.to_thread(landing.discard)
        async with self._work.engine.begin() as connection:
            moment = self._work.clock.now()
            await collected.note(connection, place.line.vpd, place.key, entry, landing.sha256, moment)
        self._work.metrics.connection_files.labels(JOB, place.line.vpd, place.line.folder).inc()
        if place.connection.remove:
            await self._remove(place, session, entry)
        return 1

    async def _remove(self, place: "_Place", session: Session, entry: Entry) -> int:
        """Remove a fetched file from the remote folder, unless it has changed since."""
        if await session.find(place.folder, entry.name) == entry:
            await session.remove(place.folder, entry.name)
        return 0


class _Place:
    """One connection, its local folder, and the remote files that may still be growing."""

    def __init__(self, line: Line, connection: Connection, local: Path) -> None:
        self.line = line
        self.connection = connection
        self.local = local
        self.folder = connection.collect_from
        self.key = f"{line.folder}:{self.folder}"
        self.remote = LaterRemote(connection)
        self.wanted = wanted_by(connection.pattern or PATTERNS[line.folder])
        self._seen: dict[Entry, float] = {}
        self.failed: set[Entry] = set()
        """Files that interrupted a poll. They are tried last."""

    def settled(self, fresh: Set[Entry], now: float, seconds: float) -> list[Entry]:
        """Return the files unchanged for ``seconds``, and track the others until the next listing."""
        self._seen = {entry: self._seen.get(entry, now) for entry in fresh}
        self.failed &= fresh
        still = (entry for entry, since in self._seen.items() if now - since >= seconds)
        return sorted(still, key=lambda entry: (entry in self.failed, entry.name))
