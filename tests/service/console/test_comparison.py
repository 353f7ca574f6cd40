"""The nightly comparison resyncs only for rows that stay missing, and only once a night."""

import struct
from collections import defaultdict
from datetime import datetime, timedelta

import pytest

from esrbridge.embedded import as_role
from services.console.comparison.comparer import ServiceComparer
from shared.common.clock import LONDON, FixedClock
from shared.db.engine import make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.memory import MemoryBroker

BUSY = None


class ScriptedPeer:
    """Has published the next of ``readings`` at each reading. No other service has received any of it."""

    def __init__(self, readings=()):
        self.readings = list(readings)
        self.resyncs = 0

    async def read_digests(self, _vpd):
        rows = self.readings.pop(0) if self.readings else []
        return None if rows is BUSY else defaultdict(bytes, accounts=struct.pack(f">{len(rows)}q", *rows))

    async def request(self, *_):
        self.resyncs += 1


@pytest.mark.parametrize(
    ("vpd", "readings", "resyncs"),
    [
        pytest.param("901", [[]], 0, id="nothing is missing"),
        pytest.param("902", [[-1, 1], [2]], 0, id="a busy trust always has something on its way"),
        pytest.param("903", [[1], BUSY, BUSY, []], 0, id="a service has a backlog"),
        pytest.param("904", [[-1, 1], [1, 2], []], 1, id="one row stays missing"),
        pytest.param("905", [[1], [1], [1], []], 1, id="the resync is still on its way"),
    ],
)
async def test_a_comparison_ends_until_the_next_night(module_database, passwords, vpd, readings, resyncs):
    engine = make_engine(as_role(module_database, "console", passwords["console"]), name="test")
    clock = FixedClock(datetime(2026, 3, 10, 5, tzinfo=LONDON))
    peers = defaultdict(ScriptedPeer, people=ScriptedPeer(readings))
    work = UnitOfWorkFactory("console", engine, MemoryBroker(), clock)
    comparer = ServiceComparer(work, [vpd], peers.__getitem__, settle_time=timedelta(0), is_embedded=False)
    try:
        assert [await comparer.run() for _ in readings] == [1] * len(readings)
        assert {peer.resyncs for peer in peers.values()} == {resyncs}
        clock.set(clock.now() + timedelta(hours=23))
        assert await comparer.run() == 0
        clock.set(clock.now() + timedelta(hours=1))
        assert await comparer.run() == 1
    finally:
        await engine.dispose()
