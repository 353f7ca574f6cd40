"""A module's tests share one folder and its database, and each has a trust of its own."""

from collections.abc import AsyncIterator, Iterator
from pathlib import Path

import pytest

from esrbridge.once import log_file
from tests.e2e import story
from tests.e2e.trusts import DAY, STAFF, Trust, open_trust, put
from tests.support.embedded import keep_database_running


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """A one-shot folder with a log file, whose PostgreSQL keeps running between tests."""
    folder = tmp_path_factory.mktemp("bridge")
    with log_file(folder), keep_database_running(folder):
        yield folder


@pytest.fixture(scope="module")
def vpds() -> Iterator[str]:
    """Unused VPDs, so that each test has its own trust."""
    return iter(str(number) for number in range(101, 999))


@pytest.fixture
async def new_trust(folder: Path, vpds: Iterator[str]) -> AsyncIterator[Trust]:
    """A trust that has loaded nothing."""
    async with open_trust(folder, next(vpds)) as trust:
        yield trust


@pytest.fixture
async def trust(new_trust: Trust) -> Trust:
    """A trust that has loaded the sample full file."""
    new_trust.put(story.FULL, story.sample(new_trust.vpd, story.FULL))
    await new_trust.run_night()
    return new_trust


@pytest.fixture
async def staffed(new_trust: Trust) -> Trust:
    """A trust of a hundred people, loaded from a full file."""
    put(new_trust, DAY, 1, STAFF, full=True)
    await new_trust.run_night()
    return new_trust
