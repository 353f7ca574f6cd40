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
from datetime import datetime
from pathlib import Path
from typing import Any

import pytest
import yaml
from sqlalchemy import Connection, event
from sqlalchemy.engine import Engine

from esrbridge.embedded import Bridge, open_bridge
from esrbridge.lms import IN_PROCESS, embedded_site
from services.console import store as console
from services.console.dead_letters.actions import DeadLetterCommands
from shared.common.clock import FixedClock
from shared.config import load_config
from shared.messaging.memory import MemoryBroker, MemorySubscription
from shared.messaging.message import Message
from tests.e2e import story
from tests.support.waiting import run_in_thread

VPD = "999"
KINDS = ("commit", "publish", "ack")
SAMPLES = int(os.environ.get("ESRBRIDGE_TEST_CRASH_POINTS", "4"))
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
        assert run_in_thread(_run_story(_prepare_folder(tmp_path_factory.mktemp("calm") / "bridge"))) == story.expected(
            VPD
        )
    return counter.passed


@pytest.mark.parametrize("kind", KINDS)
async def test_crash_before_commit_publish_or_ack_leaves_the_same_final_state(
    tmp_path: Path, kind: str, point_counts: Counter[str]
) -> None:
    points = range(1, point_counts[kind] + 1)
    assert points
    for point in sorted(random.Random(kind).sample(points, SAMPLES)) if SAMPLES else points:
        folder = tmp_path / str(point)
        await _crash(folder, kind, point)
        assert await _run_story(folder) == story.expected(VPD), f"after a crash before {kind} number {point}"
        shutil.rmtree(folder)


async def _crash(folder: Path, kind: str, point: int) -> None:
    """Leave a bridge in ``folder`` that crashed at this point.

    Batch sizes vary, so a run may end before it reaches a late point. The next run then crashes at that run's last.
    """
    while True:
        injector, crashed = CrashInjector(kind, point), False
        with _injecting_crashes(injector):
            try:
                await _run_story(_prepare_folder(folder))
            except* SimulatedCrash:
                crashed = True
        if crashed:
            return
        assert 0 < injector.passed[kind] < point, f"the run did not crash before {kind} number {point}"
        point = injector.passed[kind]
        shutil.rmtree(folder)


def _prepare_folder(folder: Path) -> Path:
    folder.mkdir()
    lms = {"driver": "sandbox", "url": f"{IN_PROCESS}lms.sqlite"}
    (folder / "bridge.yaml").write_text(yaml.safe_dump({"trusts": [story.trust(VPD, lms)]}))
    story.prepare_lms(folder / "lms.sqlite", VPD)
    return folder


async def _run_story(folder: Path) -> dict[str, Any]:
    """Run or resume the story. Files that already exist are left as they are."""
    clock = FixedClock(datetime.fromisoformat(story.NOW))
    async with open_bridge(load_config(folder / "bridge.yaml"), folder, clock, site=embedded_site) as bridge:
        for name, content in story.files(VPD):
            if not (folder / VPD / story.inbox(name) / name.format(vpd=VPD)).exists():
                story.put(folder, VPD, name, content)
            await bridge.until_idle()
        await _fix_dead_letter(bridge)
        return await story.observe(bridge.readers, story.prepare_lms(folder / "lms.sqlite", VPD), VPD)


async def _fix_dead_letter(bridge: Bridge) -> None:
    """Correct and replay the dead letter, unless that was done before the crash."""
    async with bridge.readers["console"].trust(VPD) as connection:
        letters = await console.list_letters(connection, VPD)
    for letter in letters:
        operator = DeadLetterCommands(bridge.components["console"].work, "test")
        await operator.edit(VPD, letter.id, {"date_from": "2026-02-28"}, "typing error")
        await operator.replay(VPD, letter.id, "mended")
    await bridge.until_idle()
