"""The contract of the reader of every registered feed."""

from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from functools import partial
from pathlib import Path

import pytest

from shared.common.clock import FixedClock
from shared.config.secret_file import create_secret_reader
from shared.errors import LmsUnavailableError
from shared.lms.contexts import ReaderContext
from shared.lms.product import Feed, FeedContent
from shared.lms.reader_port import Changes, KnownCompletion, ReportProgress, ReportRow
from shared.lms.registry import list_feeds
from tests.unit.shared.lms.conformance.rigs import LEARNER, NOW, VPD, load_harness

COMPLETION = (LEARNER.idnumber, "FIRE", NOW)


def feeds_of(reads: FeedContent) -> pytest.MarkDecorator:
    """Parametrise a test with the feeds that declare any of these."""
    return pytest.mark.parametrize("feed", [feed for feed in list_feeds() if feed.reads & reads], ids=lambda f: f.name)


class MemoryStore:
    """Implements ``ReaderStore``, and notes which kinds of data it was given."""

    def __init__(self) -> None:
        self.cursor = ""
        self.progress: dict[int, ReportProgress] = {}
        self.known: list[KnownCompletion] = []
        self.completions: list[tuple[str, str, datetime]] = []
        self.certifications: list[str] = []
        self.reads = FeedContent(0)

    async def load_cursor(self) -> str:
        return self.cursor

    async def save_changes(self, changes: Changes) -> None:
        self.cursor = self.cursor if changes.cursor is None else changes.cursor
        for completion in changes.completions:
            self.reads |= FeedContent.COMPLETIONS
            self.completions.append((completion.user, completion.certification, completion.completed_at))
        for status in changes.statuses:
            self.reads |= FeedContent.STATUSES
            if status.completed_at:
                self.completions.append(
                    (status.user, status.certification, datetime.fromisoformat(status.completed_at))
                )
        if changes.certifications is not None:
            self.reads |= FeedContent.CERTIFICATIONS
            self.certifications = [certification.idnumber for certification in changes.certifications]

    async def load_report_progress(self, report: int) -> ReportProgress | None:
        return self.progress.get(report)

    async def save_report_progress(self, report: int, progress: ReportProgress) -> None:
        self.progress[report] = progress

    async def load_known_completions(self, rows: Sequence[ReportRow]) -> list[KnownCompletion]:
        return self.known

    async def save_report_rows(self, known: Sequence[KnownCompletion], changes: Changes) -> None:
        self.known += known
        await self.save_changes(changes)

    def count_skipped_rows(self, counts: Mapping[str, int]) -> None:
        pass


class Poller:
    """Polls a site on which two trusts' learners have just completed a certification."""

    def __init__(self, feed: Feed, folder: Path) -> None:
        self.feed, self.clock, self.store = feed, FixedClock(NOW), MemoryStore()
        self.site = load_harness(feed.name).create_learning_site(feed.name, folder, self.clock)
        self.settings = self.site.load_settings(folder)
        assert feed.is_enabled(self.settings, self.settings.routing)
        self.site.complete()

    async def poll(self) -> None:
        self.clock.set(self.clock.now() + timedelta(hours=1))
        context = ReaderContext(
            VPD, self.settings, self.clock, self.store, partial(create_secret_reader, VPD), self.site.transport
        )
        reader = self.feed.create_reader(context)
        try:
            assert await reader.read() is False
        finally:
            await reader.close()


@pytest.fixture
def poller(feed: Feed, tmp_path: Path) -> Poller:
    return Poller(feed, tmp_path)


@feeds_of(FeedContent.COMPLETIONS | FeedContent.STATUSES)
async def test_a_completion_is_read_once_and_other_trusts_are_left_out(poller: Poller) -> None:
    for _ in range(2):
        await poller.poll()
        assert poller.store.completions == [COMPLETION]


@feeds_of(FeedContent.COMPLETIONS | FeedContent.STATUSES)
async def test_a_cursor_of_another_product_starts_a_full_read(poller: Poller) -> None:
    poller.store.cursor = "left by another product"
    await poller.poll()
    assert poller.store.completions == [COMPLETION]


@feeds_of(FeedContent.CERTIFICATIONS)
async def test_the_certifications_are_listed(poller: Poller) -> None:
    await poller.poll()
    assert poller.store.certifications == ["FIRE"]


@feeds_of(~FeedContent(0))
async def test_an_outage_stores_nothing_and_the_next_poll_brings_what_the_feed_declares(poller: Poller) -> None:
    poller.site.outage(True)
    with pytest.raises(LmsUnavailableError):
        await poller.poll()
    assert vars(poller.store) == vars(MemoryStore())
    poller.site.outage(False)
    await poller.poll()
    assert poller.store.reads == poller.feed.reads
