"""The incidents of ``test_incidents.py`` that need thousands of records."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any

import pytest

from services.ingest.splitting import splitter
from shared.messaging.consumer import BATCH
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from tests.e2e.trusts import DAY, Trust, advance_clock, file_status, put

pytestmark = pytest.mark.fresh_sessions


@dataclass
class _LoadMonitor:
    """Records each consumer's largest batch, the greatest queue depth and the order in which files complete."""

    max_batch_sizes: dict[str, int] = field(default_factory=dict)
    max_queue_depth: int = 0
    completed: list[str] = field(default_factory=list)

    def watch(self, trust: Trust) -> None:
        broker: MemoryBroker = trust.bridge.broker
        publish = broker.publish

        async def measured_publish(messages: Sequence[Message]) -> None:
            await publish(messages)
            self.completed += [message.file for message in messages if message.type == "ingest.FileCompleted"]
            queue_depths = [len(queue.ready) + queue.unacked for queue in broker._queues.values()]
            self.max_queue_depth = max(self.max_queue_depth, *queue_depths)

        broker.publish = measured_publish  # type: ignore[method-assign]
        for component in trust.bridge.components.values():
            for consumer in component.consumers:
                consumer._handle = self._measure_batches(consumer.queue, consumer._handle)

    def _measure_batches(self, queue: str, handle: Any) -> Any:
        async def counted(messages: Sequence[Message]) -> None:
            self.max_batch_sizes[queue] = max(self.max_batch_sizes.get(queue, 0), len(messages))
            await handle(messages)

        return counted


async def test_incident_7_batches_stay_bounded_however_many_records_a_file_holds(
    staffed: Trust, monkeypatch: pytest.MonkeyPatch
) -> None:
    """More than five hundred records in one call restarted a service."""
    monkeypatch.setattr(splitter, "MAX_IN_FLIGHT", 1_000)
    monitor = _LoadMonitor()
    monitor.watch(staffed)
    name = put(staffed, DAY + timedelta(days=1), 2, range(2001, 4501))
    report = await staffed.run_night()

    assert file_status(report, name) == ("complete", "")
    assert report["people"] == {"employee": 2_600}
    assert 0 < max(monitor.max_batch_sizes.values()) <= BATCH
    assert 0 < monitor.max_queue_depth <= 1_000


async def test_incident_13_silence_alerts_and_the_backlog_drains_in_order_with_bounded_load(
    staffed: Trust, monkeypatch: pytest.MonkeyPatch
) -> None:
    """ESR sent nothing for three days, then several days' files within two."""
    monkeypatch.setattr(splitter, "MAX_IN_FLIGHT", 500)
    advance_clock(staffed, days=3)
    report = await staffed.run_night()
    assert report["events"]["ingest.FeedSilent"] == 1

    monitor = _LoadMonitor()
    monitor.watch(staffed)
    days = range(1, 5)
    names = [put(staffed, DAY + timedelta(days=day), 1 + day, range(2001, 2001 + 200 * day)) for day in reversed(days)]
    report = await staffed.run_night()

    assert [file_status(report, name) for name in names] == [("complete", "")] * 4
    assert monitor.completed == names[::-1]
    assert report["people"] == {"employee": 900}
    assert 0 < monitor.max_queue_depth <= 500
