"""Files that are incomplete although none of their records are in flight."""

import pytest

from services.ingest.splitting import splitter
from services.ingest.splitting.stalled import StalledFileMonitor
from shared.messaging.message import Message
from tests.support.ingest.splitter_rig import LONG_AGO, SplitterRig, ingest

__all__ = ["ingest"]


@pytest.fixture
async def split(ingest: SplitterRig) -> SplitterRig:
    """A file whose records the broker confirmed and then lost."""
    await ingest.broker.start()
    await ingest.admit("lost", 10)
    await ingest.splitter().run()
    assert (await ingest.file("lost")).status == "split"
    return ingest


async def test_file_with_lost_records_is_resent_after_30_minutes(split: SplitterRig) -> None:
    stalled = StalledFileMonitor(split.work, split.broker)
    assert await stalled.run() == 0
    await split.execute(LONG_AGO)
    assert await StalledFileMonitor(split.work, split.broker).run() == 1
    await split.splitter().run()
    assert len(split.broker.records) == 20


async def test_file_blocked_by_lost_in_flight_records_is_resent(
    ingest: SplitterRig, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(splitter, "MAX_IN_FLIGHT", 10)
    await ingest.broker.start()
    await ingest.admit("lost", 50)
    await ingest.splitter().run()
    await ingest.execute(LONG_AGO)
    assert await ingest.splitter().run() == 0
    assert await StalledFileMonitor(ingest.work, ingest.broker).run() == 1
    await ingest.splitter().run()
    assert len(ingest.broker.records) == 20


async def test_a_file_is_left_alone_while_anything_waits_in_a_queue(split: SplitterRig) -> None:
    await split.execute(LONG_AGO)
    waiting = Message(exchange="", address="people.records", type="person.upsert", message_id="1", vpd="991", body=b"")
    split.broker._put(split.broker._queues["people.records"], waiting)
    assert await StalledFileMonitor(split.work, split.broker).run() == 0
    assert (await split.file("lost")).status == "split"
