"""Fetches remote files into the trusts' folders, where the inbox scanner finds them.

A file is fetched once it is stable, and appears atomically. Fetched files are recorded permanently by name, size and
time. The scanner decides whether a repeated file is an error.
"""

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Set
from functools import partial
from pathlib import Path
from typing import Final, Self

import structlog

from services.ingest.arrival import collector_store
from services.ingest.esr.feed import list_name_patterns
from shared.common.atomic_files import MOST_BYTES
from shared.common.config_types.connections import Connection
from shared.common.counts import format_size
from shared.config import BridgeConfig, TrustConfig
from shared.config.remote_connections import list_remote_connections
from shared.config.trust_profiles import load_trust_profile
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import TransportFolderError, TransportUnavailableError
from shared.network.transport.local import AtomicDownload, clear_unfinished
from shared.network.transport.names import create_name_filter
from shared.network.transport.poller import ConnectionPoller, PollResult, PollSettings, PollTarget
from shared.network.transport.port import Entry, Session
from shared.network.transport.remote import LazyRemote
from shared.settings.watching import take_snapshot

JOB: Final = "collect"

LMS_PATTERN: Final = "*.csv"
"""Used when the connection sets none. The patterns of ESR's files follow from the profile."""

OverwriteCheck = Callable[[str, str, Entry], Awaitable[bool]]
"""Whether fetching an entry into a trust's folder would overwrite a file that has not been ingested."""

log = structlog.get_logger(__name__)


class FileCollector:
    """Polls the remote folders of every trust that has a connection."""

    def __init__(
        self,
        work: UnitOfWorkFactory,
        config: BridgeConfig,
        files: Path,
        settle_seconds: float,
        would_overwrite: OverwriteCheck,
        pace: PollSettings | None = None,
    ) -> None:
        self._work = work
        self._would_overwrite = would_overwrite
        self._pace = pace or PollSettings()
        self._settle_seconds = settle_seconds
        trusts = {trust.vpd: trust for trust in config.trusts}
        folders = {
            line: _RemoteFolder(line, connection, files / line.vpd / f"from-{line.folder}", trusts[line.vpd])
            for line, connection in list_remote_connections(config).items()
            if connection.collect_from
        }
        self._folders = folders
        polls = {line: partial(self._poll, source) for line, source in folders.items()}
        versions = {line: take_snapshot(source.connection) for line, source in folders.items() if line.folder == "lms"}
        self._poller = ConnectionPoller(JOB, polls, self._pace, work.metrics, versions)

    @property
    def waiting(self) -> Mapping[str, str]:
        """The last error code of each paused connection, by trust and folder."""
        return self._poller.waiting

    def inherit(self, previous: Self) -> None:
        """Keep the schedules of unchanged LMS connections. ESR's start again, because a profile may have changed."""
        self._poller.inherit(previous._poller)

    async def run(self) -> int:
        """Poll the connections that are due. Return the files fetched, or at least 1 while a poll is running."""
        return await self._poller.run()

    async def has_unread(self, vpd: str, origin: str) -> bool:
        """Whether an origin's server has not been polled yet, or has files to fetch. One that is failing has none."""
        is_failing = f"{vpd}/{origin}" in self.waiting
        return not is_failing and any(
            (line.vpd, line.folder) == (vpd, origin) and source.may_have_files for line, source in self._folders.items()
        )

    async def _poll(self, source: "_RemoteFolder") -> PollResult:
        async with (
            source.remote.open() as session,
            self._poller.transfer_slots,
            collector_store.try_lock(self._work.engine, source.line.vpd, source.key) as acquired,
        ):
            if not acquired:
                return PollResult(0, source.connection.every_seconds, is_skipped=True)
            await asyncio.to_thread(clear_unfinished, source.local)
            return await self._collect(source, session)

    async def _collect(self, source: "_RemoteFolder", session: Session) -> PollResult:
        listed = await session.entries(source.folder, source.name_filter)
        async with self._work.reading() as connection:
            new_entries = await collector_store.filter_new(connection, source.line.vpd, source.key, listed)
        source.may_have_files = bool(new_entries)
        ready = source.stable_entries(new_entries, self._pace.clock(), self._settle_seconds)
        known = [entry for entry in listed if entry not in new_entries] if source.connection.remove else []
        fetched = 0
        denied: TransportFolderError | None = None
        for operation, entries in ((self._fetch, ready), (self._remove, known)):
            for entry in entries:
                try:
                    fetched += await operation(source, session, entry)
                except TransportFolderError as error:  # this file is inaccessible; continue with the others
                    denied = error
                except TransportUnavailableError:  # it may affect only this file, so try the others first next time
                    source.failed.add(entry)
                    raise
        if fetched:
            log.info("files collected", vpd=source.line.vpd, origin=source.line.folder, count=fetched)
        if denied:
            raise denied
        has_unstable = len(ready) < len(new_entries)
        source.may_have_files = has_unstable
        return PollResult(fetched, self._settle_seconds if has_unstable else source.connection.every_seconds)

    async def _fetch(self, source: "_RemoteFolder", session: Session, entry: Entry) -> int:
        """Fetch a file. Return 1, or 0 to retry later because it changed or its local name is still in use."""
        if entry.size > MOST_BYTES:
            limit = format_size(MOST_BYTES)
            raise TransportFolderError(f"{source.connection.address}: a file is larger than {limit}. Remove it")
        if await self._would_overwrite(source.line.vpd, source.line.folder, entry):
            return 0
        landing = await asyncio.to_thread(AtomicDownload, source.local, entry.name, entry.size)
        try:
            try:
                await session.fetch(source.folder, entry.name, landing.write)
            except TransportFolderError:
                if await session.find(source.folder, entry.name) is None:
                    return 0
                raise
            # Keep a complete file that has since disappeared, because it cannot be fetched again.
            if await session.find(source.folder, entry.name) not in (entry, None):
                log.info("file changed during download", vpd=source.line.vpd, origin=source.line.folder)
                return 0
            if landing.received < entry.size:
                raise TransportUnavailableError(
                    f"{source.connection.address}: a downloaded file is smaller than its listed size"
                )
            await asyncio.to_thread(landing.finish, entry.mtime_ns)
        finally:
            await asyncio.to_thread(landing.discard)
        async with self._work.engine.begin() as connection:
            now = self._work.clock.now()
            await collector_store.record_fetched(connection, source.line.vpd, source.key, entry, landing.sha256, now)
        self._work.metrics.connection_files.labels(JOB, source.line.vpd, source.line.folder).inc()
        if source.connection.remove:
            await self._remove(source, session, entry)
        return 1

    async def _remove(self, source: "_RemoteFolder", session: Session, entry: Entry) -> int:
        """Remove a fetched file from the remote folder, unless it has changed since."""
        if await session.find(source.folder, entry.name) == entry:
            await session.remove(source.folder, entry.name)
        return 0


def _list_patterns(trust: TrustConfig, folder: str) -> set[str]:
    if folder == "lms":
        return {LMS_PATTERN}
    profile = trust.profile if folder == "esr" else trust.posts.profile
    return list_name_patterns(load_trust_profile(profile, trust.vpd)) if profile else {"*.csv", "*.xlsx"}


class _RemoteFolder:
    """One connection, its local folder, and the remote files that may still be growing."""

    def __init__(self, line: PollTarget, connection: Connection, local: Path, trust: TrustConfig) -> None:
        self.line = line
        self.connection = connection
        self.local = local
        self.folder = connection.collect_from
        self.key = f"{line.folder}:{self.folder}"
        self.remote = LazyRemote(connection)
        patterns = _list_patterns(trust, line.folder)
        self.name_filter = create_name_filter(*([connection.pattern] if connection.pattern else patterns))
        self._seen: dict[Entry, float] = {}
        self.may_have_files = True
        self.failed: set[Entry] = set()
        """Files that interrupted a poll. They are tried last."""

    def stable_entries(self, new_entries: Set[Entry], now: float, seconds: float) -> list[Entry]:
        """Return the files unchanged for ``seconds``, and track the others until the next listing."""
        self._seen = {entry: self._seen.get(entry, now) for entry in new_entries}
        self.failed &= new_entries
        stable = (entry for entry, since in self._seen.items() if now - since >= seconds)
        return sorted(stable, key=lambda entry: (entry in self.failed, entry.name))
