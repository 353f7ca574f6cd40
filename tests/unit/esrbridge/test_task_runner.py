"""A folder's run waits for an unavailable LMS a few times, however many passes it has."""

import pytest
from sqlalchemy.ext.asyncio import create_async_engine

from esrbridge import task_runner
from esrbridge.task_runner import LMS_ATTEMPTS, TaskRunner
from shared.common.clock import SystemClock
from shared.errors import LmsUnavailableError
from shared.platform.service.component import BackgroundTask


@pytest.fixture
def count_retries(monkeypatch):
    """Return a function that runs one pass while some trusts' LMSs are down."""
    monkeypatch.setattr(task_runner, "LMS_PAUSE", 0)
    runner = TaskRunner(create_async_engine("postgresql+asyncpg://"), SystemClock())  # no condition needs SQL

    async def run_pass(*down):
        calls = []

        async def sync():
            calls.append(down)
            return 0

        waiting = dict.fromkeys(down, LmsUnavailableError.code)
        await runner.run([BackgroundTask("sync", sync, lambda: waiting, retries_lms=True)])
        return len(calls) - 1

    return run_pass


async def test_an_outage_delays_only_the_first_pass(count_retries):
    assert [await count_retries("901") for _ in range(3)] == [LMS_ATTEMPTS, 0, 0]


async def test_another_trusts_outage_has_its_own_retries(count_retries):
    await count_retries("901")
    assert await count_retries("901", "902") == LMS_ATTEMPTS


async def test_a_second_outage_is_retried_too(count_retries):
    await count_retries("901")
    await count_retries()
    assert await count_retries("901") == LMS_ATTEMPTS
