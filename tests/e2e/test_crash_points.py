"""Crash recovery: the process dies just before a commit, a publish or an acknowledgement.

The story runs until the n-th such point and stops; a new bridge then continues in the same folder. CI tries a sample of
each kind of point; ``make crash-points`` tries them all.
"""

import asyncio
import os
import random
import shutil
from collections import Counter
from pathlib import Path

import pytest

from tests.e2e import story
from tests.e2e.trusts import (
    run_sample_story,
    write_settings,
)
from tests.support.crashes import CrashInjector, SimulatedCrash, inject_crash
from tests.support.waiting import run_in_thread

VPD = "999"
KINDS = ("commit", "publish", "ack")
SAMPLES = int(os.environ.get("ESRBRIDGE_TEST_CRASH_POINTS", "2"))
"""Points of each kind to try; 0 tries all."""
PARTS = 1 if SAMPLES else 6
"""All of a kind's points are shared among this many tests, which run side by side."""


@pytest.fixture(scope="module")
def point_counts(tmp_path_factory: pytest.TempPathFactory) -> Counter[str]:
    """How many points of each kind an undisturbed story passes."""
    counter = CrashInjector()
    with inject_crash(counter):
        folder = write_settings(tmp_path_factory.mktemp("calm"), {VPD: {}})
        assert run_in_thread(run_sample_story(folder, VPD)) == story.expected(VPD)
    return counter.passed


@pytest.mark.sweep(3)
@pytest.mark.parametrize("part", range(PARTS))
@pytest.mark.parametrize("kind", KINDS)
async def test_crash_before_commit_publish_or_ack_leaves_the_same_final_state(
    tmp_path: Path, kind: str, part: int, point_counts: Counter[str]
) -> None:
    points = range(1 + part, point_counts[kind] + 1, PARTS)
    assert points
    for point in sorted(random.Random(kind).sample(points, SAMPLES)) if SAMPLES else points:
        folder = tmp_path / str(point)
        await _crash(folder, kind, point)
        assert await run_sample_story(folder, VPD) == story.expected(VPD), f"after a crash before {kind} number {point}"
        shutil.rmtree(folder)


async def _crash(folder: Path, kind: str, point: int) -> None:
    """Leave a bridge in ``folder`` that crashed at this point.

    Batch sizes vary, so a run may end before it reaches a late point. The next run then crashes at that run's last.
    """
    while True:
        injector, crashed = CrashInjector(kind, point), False
        with inject_crash(injector):
            try:
                # In a task of its own, so that the fences of its locks die with it.
                await asyncio.create_task(run_sample_story(write_settings(folder, {VPD: {}}), VPD))
            except* SimulatedCrash:
                crashed = True
        if crashed:
            return
        assert 0 < injector.passed[kind] < point, f"the run did not crash before {kind} number {point}"
        point = injector.passed[kind]
        shutil.rmtree(folder)
