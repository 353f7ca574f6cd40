"""Crash recovery: the process dies just before a commit, a publish or an acknowledgement.

The story runs until the n-th such point and stops; a new bridge then continues in the same folder. CI tries a sample of
each kind of point; ``make crash-points`` tries them all.
"""

import os
import random
import shutil
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

import pytest
from sqlalchemy import Connection, event
from sqlalchemy.engine import Engine

from shared.messaging.memory import MemoryBroker, MemorySubscription
from shared.messaging.message import Message
from tests.e2e import story
from tests.e2e.trusts import (
    run_sample_story,
    write_settings,
)
from tests.support.waiting import run_in_thread

VPD = "999"
KINDS = ("commit", "publish", "ack")
SAMPLES = int(os.environ.get("ESRBRIDGE_TEST_CRASH_POINTS", "2"))
"""Points of each kind to try; 0 tries all."""


class SimulatedCrash(BaseException):
    """Stands in for the death of the process."""


class CrashInjector:
    """Counts the crash points passed of each kind, and crashes at the chosen one."""

    def __init__(self, kind: str = "", at: int = 0) -> None:
        self.passed: Counter[str] = Counter()
        self._kind = kind
        self._at = at

    def reach(self, kind: str) -> None:
        """Count a crash point, and crash if it is the chosen one."""
        self.passed[kind] += 1
        if kind == self._kind and self.passed[kind] == self._at:
            raise SimulatedCrash


@contextmanager
def _injecting_crashes(injector: CrashInjector) -> Iterator[None]:
    publish, ack = MemoryBroker.publish, MemorySubscription.ack

    async def fatal_publish(self: MemoryBroker, messages: Sequence[Message]) -> None:
        injector.reach("publish")
        await publish(self, messages)

    async def fatal_ack(self: MemorySubscription) -> None:
        injector.reach("ack")
        await ack(self)

    def fatal_commit(_: Connection) -> None:
        injector.reach("commit")

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(MemoryBroker, "publish", fatal_publish)
        patch.setattr(MemorySubscription, "ack", fatal_ack)
        event.listen(Engine, "commit", fatal_commit)
        try:
            yield
        finally:
            event.remove(Engine, "commit", fatal_commit)


@pytest.fixture(scope="module")
def point_counts(tmp_path_factory: pytest.TempPathFactory) -> Counter[str]:
    """How many points of each kind an undisturbed story passes."""
    counter = CrashInjector()
    with _injecting_crashes(counter):
        folder = write_settings(tmp_path_factory.mktemp("calm"), {VPD: {}})
        assert run_in_thread(run_sample_story(folder, VPD)) == story.expected(VPD)
    return counter.passed


@pytest.mark.sweep(3)
@pytest.mark.parametrize("kind", KINDS)
async def test_crash_before_commit_publish_or_ack_leaves_the_same_final_state(
    tmp_path: Path, kind: str, point_counts: Counter[str]
) -> None:
    points = range(1, point_counts[kind] + 1)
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
        with _injecting_crashes(injector):
            try:
                await run_sample_story(write_settings(folder, {VPD: {}}), VPD)
            except* SimulatedCrash:
                crashed = True
        if crashed:
            return
        assert 0 < injector.passed[kind] < point, f"the run did not crash before {kind} number {point}"
        point = injector.passed[kind]
        shutil.rmtree(folder)
