"""Polls the feeds registered by LMS products, for each trust that has enabled them."""

import asyncio
import math
from collections import defaultdict
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from contextlib import aclosing, asynccontextmanager
from datetime import datetime
from functools import partial
from typing import Any, Self
from urllib.parse import urlsplit

import httpx2
import structlog

from services.ingest.arrival import collector_store
from services.ingest.arrival.accept import ArchivePathResolver
from services.ingest.lms import finding_store, linking
from services.ingest.lms.reader_store import DatabaseReaderStore
from shared.common.transient_errors import get_error_code
from shared.config import TrustConfig
from shared.config.secret_file import create_secret_reader
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import ConfigurationError, LmsMisconfiguredError, LmsUnavailableError
from shared.lms.contexts import ReaderContext
from shared.lms.finding import Finding
from shared.lms.mapping_port import ShowsMappings
from shared.lms.product import Feed, FeedContent, ReadLock
from shared.lms.reader_port import Reader
from shared.lms.registry import PRODUCTS
from shared.lms.requirement_feed import AccountPage, AssignmentRead, AssignmentStore
from shared.lms.throttle import RateLimitedTransport
from shared.network.http_client import create_external_transport
from shared.network.transport.poller import ConnectionPoller, PollResult, PollSettings, PollTarget
from shared.settings.watching import take_snapshot

log = structlog.get_logger(__name__)


class _LinkedAssignments:
    """An ``AssignmentStore`` that stores the keys which a poll has just given to the certifications."""

    def __init__(self, assignments: AssignmentStore, poll: DatabaseReaderStore) -> None:
        self.vpd = assignments.vpd
        self._assignments = assignments
        self._poll = poll

    async def begin_read(self) -> AssignmentRead | None:
        return await self._assignments.begin_read()

    async def save_page(self, read: AssignmentRead, page: AccountPage) -> None:
        await self._assignments.save_page(read, linking.link_assignments(page, self._poll.links))


class FeedPoller:
    """Polls one feed on a separate schedule for each trust.

    ``console`` is the console's public URL, if it has one. ``find_site`` replaces the network for an LMS's URL.
    """

    def __init__(
        self,
        work: UnitOfWorkFactory,
        trusts: Sequence[TrustConfig],
        archive_path: ArchivePathResolver,
        feed: Feed[Any],
        *,
        pace: PollSettings | None = None,
        find_site: Callable[[str], httpx2.AsyncBaseTransport | None] = lambda _: None,
        assignment_stores: Mapping[str, AssignmentStore] | None = None,
        console: str = "",
    ) -> None:
        self.name = feed.name
        self._work = work
        self._archive_path = archive_path
        self._feed = feed
        self._assignment_stores = assignment_stores or {}
        self._console = console
        self._product = next(product.name for product in PRODUCTS if feed in product.feeds)
        self._local_locks: defaultdict[ReadLock, asyncio.Lock] = defaultdict(asyncio.Lock)
        polls = {
            PollTarget(trust.vpd, self._product, urlsplit(trust.lms.url).hostname or ""): partial(
                self._poll,
                trust,
                RateLimitedTransport(
                    find_site(trust.lms.url) or create_external_transport(), trust.lms.calls_per_minute
                ),
            )
            for trust in trusts
            if feed.is_enabled(trust.lms, trust.lms.routing)
        }
        by_vpd = {trust.vpd: trust for trust in trusts}
        versions = {target: take_snapshot(by_vpd[target.vpd]) for target in polls}
        self.training_read_at: dict[str, datetime | None] = {}
        """For a feed of training, when each trust's last complete read by this process began."""
        if feed.reads & (FeedContent.COMPLETIONS | FeedContent.STATUSES):
            self.training_read_at = {target.vpd: None for target in polls}
        self._pace = pace or PollSettings(max_transfers=2)
        self._next_reads: dict[str, float] = {}
        """When each trust's feed is to be read again, by the pace's clock. An earlier poll only sends the mappings."""
        self._poller = ConnectionPoller(feed.name, polls, self._pace, work.metrics, versions)

    def get_waiting(self) -> Mapping[str, str]:
        """Return the code of the last failure for each trust whose poll is waiting to be retried."""
        return self._poller.waiting

    def make_due(self, vpd: str = "") -> None:
        """Let the next ``run`` poll a trust, or every trust, without waiting for its interval."""
        for due in [vpd] if vpd else list(self._next_reads):
            self._next_reads.pop(due, None)
        self._poller.make_due(vpd)

    def show_mappings_soon(self, vpd: str) -> None:
        """Let the next ``run`` send a trust's new mappings, so that the LMS's pages do not wait for the next read."""
        if vpd in self._next_reads:
            self._poller.make_due(vpd)

    def inherit(self, previous: Self) -> None:
        """Keep the schedules of the trusts whose settings are unchanged."""
        unchanged = self._poller.inherit(previous._poller)
        # Running polls still use the previous locks and times, so both are shared.
        self._local_locks = previous._local_locks
        self._next_reads = previous._next_reads
        read_at = previous.training_read_at
        for vpd in (read_at.keys() | self._next_reads.keys()) - {target.vpd for target in unchanged}:
            read_at.pop(vpd, None)
            self._next_reads.pop(vpd, None)
        for vpd in self.training_read_at:
            read_at.setdefault(vpd, None)
        self.training_read_at = read_at

    async def run(self) -> int:
        """Poll the trusts that are due. Return the number of new files, or at least 1 while a poll is running."""
        return await self._poller.run()

    async def _poll(self, trust: TrustConfig, transport: RateLimitedTransport) -> PollResult:
        interval_seconds = self._feed.get_interval_seconds(trust.lms)
        store = DatabaseReaderStore(self._work, self._archive_path, trust.vpd, self._product, self._feed)
        assignments = self._assignment_stores.get(trust.vpd)
        context = ReaderContext(
            trust.vpd,
            trust.lms,
            self._work.clock,
            store,
            partial(create_secret_reader, trust.vpd),
            transport,
            is_live=trust.mode == "live",
            assignments=_LinkedAssignments(assignments, store) if assignments else None,
            get_mapped=store.get_mapped,
        )
        # Closing the transport only drops its connections. It keeps its rate limit and is reused for the next poll.
        async with self._acquire(self._feed.get_lock(trust.vpd, trust.lms)) as is_held, aclosing(transport):
            if not is_held:
                return PollResult(0, interval_seconds, is_skipped=True)
            reader = self._feed.create_reader(context)
            showing = reader if context.is_live and isinstance(reader, ShowsMappings) else None
            seconds_left = self._next_reads.get(trust.vpd, -math.inf) - self._pace.clock()
            try:
                if showing and seconds_left > 0:
                    await store.load_cursor()
                    await self._show_mappings(trust.vpd, showing, store)
                    return PollResult(0, seconds_left)
                if showing:
                    self._next_reads[trust.vpd] = self._pace.clock() + interval_seconds
                has_more = await self._read(trust.vpd, reader, store)
                if showing and not has_more:
                    await self._show_mappings(trust.vpd, showing, store)
            finally:
                await reader.close()
        # A poll that must begin again may have no file, and a one-shot run would end before it.
        return PollResult(max(store.file_count, int(has_more)), 0.0 if has_more else interval_seconds)

    async def _read(self, vpd: str, reader: Reader, store: DatabaseReaderStore) -> bool:
        """Read the feed, and return whether there is more to read."""
        began_at = self._work.clock.now()
        has_more = True
        try:
            has_more = await reader.read() or store.needs_full_read
        except LmsMisconfiguredError as error:
            await self._save_finding(vpd, Finding(error.finding, error.sentence))
            raise
        except (LmsUnavailableError, ConfigurationError):  # an earlier finding is no longer the cause
            await self._save_finding(vpd, None)
            raise
        finally:
            if has_more:
                self._next_reads.pop(vpd, None)
        await self._save_finding(vpd, None)
        if not has_more and vpd in self.training_read_at:
            self.training_read_at[vpd] = began_at
        return has_more

    async def _show_mappings(self, vpd: str, reader: ShowsMappings, store: DatabaseReaderStore) -> None:
        """A failure must not delay training. The next poll tries again."""
        mappings = store.build_mapping_list(self._console and f"{self._console}/trusts/{vpd}/mappings")
        if mappings is None:
            return
        try:
            await reader.show_mappings(mappings)
        except (LmsUnavailableError, LmsMisconfiguredError) as error:
            log.warning("mappings not sent to the LMS", job=self.name, vpd=vpd, code=get_error_code(error))

    async def _save_finding(self, vpd: str, finding: Finding | None) -> None:
        """Keep the finding of a feed of completions. Other feeds fail with their driver, which reports the cause."""
        if FeedContent.COMPLETIONS in self._feed.reads:
            async with self._work.engine.begin() as connection:
                await finding_store.save_finding(connection, vpd, self._feed.name, finding)

    @asynccontextmanager
    async def _acquire(self, lock: ReadLock | None) -> AsyncIterator[bool]:
        """Acquire the read lock, waiting for other polls in this process. Yield False if another replica holds it."""
        if lock is None:
            async with self._poller.transfer_slots:
                yield True
            return
        async with (
            self._local_locks[lock],
            self._poller.transfer_slots,
            collector_store.try_lock(self._work.engine, lock.vpd, lock.name) as is_held,
        ):
            yield is_held
