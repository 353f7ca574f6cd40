"""Replayed records that the broker has lost are resent, and runs that wait for them continue."""

from collections.abc import AsyncIterator, Mapping
from datetime import timedelta

import pytest

from services.console.runs.lost_replays import LostReplayResender
from tests.service.console.dead_letters.rig import NOON, QUEUE, VPD, Rig, rigged
from tests.service.console.dead_letters.test_runs import mended, started

LATER = timedelta(minutes=31)


@pytest.fixture
async def rig(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[Rig]:
    async with rigged(module_database, passwords) as made:
        yield made


async def look(rig: Rig, after: timedelta) -> int:
    rig.clock.set(NOON + after)
    return await LostReplayResender(rig.one.work, rig.post, [VPD]).run()


async def test_a_run_whose_canary_was_lost_goes_on_after_half_an_hour(rig: Rig) -> None:
    letters = await mended(rig, *["A!"] * 20)
    number = await started(rig, canary=5)
    while await rig.one.runner.run():
        pass
    assert len(rig.post.take(QUEUE)) == 5
    assert await look(rig, timedelta(minutes=29)) == 0
    assert await look(rig, LATER) == 5
    assert await look(rig, LATER) == 0
    await rig.deliver()
    await rig.settle()
    assert await rig.states() == dict.fromkeys(letters, "resolved")
    told = await rig.planner.show(VPD, number)
    assert (told["state"], told["letters"]) == ("done", {"applied": 20})


async def test_nothing_is_sent_again_while_a_queue_holds_anything(rig: Rig) -> None:
    (letter,) = await mended(rig, "A!")
    await rig.one.operator().replay(VPD, letter, "mended")
    (lost,) = rig.post.take(QUEUE)
    rig.post.queues["competency.records"].append(lost)
    assert await look(rig, LATER) == 0
    rig.post.take("competency.records")
    assert await look(rig, LATER) == 1
