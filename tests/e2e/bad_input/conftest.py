"""Trusts of one embedded bridge, for bad input."""

from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any

import pytest_asyncio

from tests.e2e import story
from tests.e2e.trusts import Trust, open_trust


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def standing(folder: Path, vpds: Iterator[str]) -> AsyncIterator[Trust]:
    """A trust that has loaded the sample full file, shared by the tests of files that must change nothing."""
    async with open_trust(folder, next(vpds)) as trust:
        trust.put(story.FULL, story.sample(trust.vpd, story.FULL))
        await trust.run_night()
        yield trust


def _find_file(report: dict[str, Any], name: str, status: str) -> dict[str, Any]:
    (entry,) = [file for file in report["files"] if (file["name"], file["status"]) == (name, status)]
    assert isinstance(entry, dict)
    return entry


async def _assert_valid_file_is_still_applied(trust: Trust) -> dict[str, Any]:
    trust.put(story.FIRST_CHANGES, story.sample(trust.vpd, story.FIRST_CHANGES))
    report = await trust.run_night()
    good = _find_file(report, story.FIRST_CHANGES.format(vpd=trust.vpd), "complete")
    assert (good["accounted"]["applied"], good["accounted"]["parked"], good["records"]) == (8, 1, 9)
    return report
