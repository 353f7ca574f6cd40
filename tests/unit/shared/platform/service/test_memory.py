"""A service releases its unused memory once a day."""

import asyncio
from datetime import date
from unittest.mock import Mock

from shared.platform.service import memory


async def test_memory_is_released_once_for_each_new_day(monkeypatch):
    collector, trim, clock = Mock(), Mock(wraps=memory._trim_heap), Mock()
    monkeypatch.setattr(memory, "gc", collector)
    monkeypatch.setattr(memory, "_trim_heap", trim)
    task = asyncio.create_task(memory.release_memory_daily(clock, 0))
    for days in range(3):
        clock.today.return_value = date(2026, 3, 2 + days)
        for _ in range(5):
            await asyncio.sleep(0)
        assert collector.collect.call_count == trim.call_count == days
    task.cancel()
    await asyncio.wait([task])
