"""Each test has its own trust: a new one in the module's folder, or a copy of a loaded one in the test's folder."""

from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from pathlib import Path

import pytest

from esrbridge.once import log_file
from tests.e2e import story
from tests.e2e.trusts import DAY, STAFF, Trust, open_trust, put
from tests.support.e2e.lms_sites import end_moodle_listings_early
from tests.support.embedded import reuse_database

LOADED_VPD = "100"


@pytest.fixture(autouse=True)
def _short_moodle_listings(monkeypatch: pytest.MonkeyPatch) -> None:
    end_moodle_listings_early(monkeypatch)


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """A one-shot folder with a log file, whose PostgreSQL keeps running between tests."""
    folder = tmp_path_factory.mktemp("bridge")
    with log_file(folder), reuse_database(folder):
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
async def trust(copy_loaded_trust, tmp_path: Path) -> AsyncIterator[Trust]:
    """A trust that has loaded the sample full file."""
    copy_loaded_trust(_load_sample, tmp_path)
    async with _open_with_log(tmp_path) as trust:
        yield trust


@pytest.fixture
async def staffed(copy_loaded_trust, tmp_path: Path) -> AsyncIterator[Trust]:
    """A trust of a hundred people, loaded from a full file."""
    copy_loaded_trust(_load_staff, tmp_path)
    async with _open_with_log(tmp_path) as trust:
        yield trust


async def _load_sample(folder: Path) -> None:
    async with _open_with_log(folder) as trust:
        trust.put(story.FULL, story.sample(trust.vpd, story.FULL))
        await trust.run_night()


async def _load_staff(folder: Path) -> None:
    async with _open_with_log(folder) as trust:
        put(trust, DAY, 1, STAFF, full=True)
        await trust.run_night()


@asynccontextmanager
async def _open_with_log(folder: Path) -> AsyncIterator[Trust]:
    with log_file(folder):
        async with open_trust(folder, LOADED_VPD) as trust:
            yield trust
