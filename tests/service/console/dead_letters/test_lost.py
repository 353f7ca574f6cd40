"""Replayed records that the broker has lost are resent, and runs that wait for them continue."""

from collections.abc import AsyncIterator, Mapping
from datetime import timedelta

import pytest

from services.console.runs.lost_replays import LostReplayResender
from tests.service.console.dead_letters.rig import NOON, QUEUE, VPD, DeadLetterRig, running_rig
from tests.support.console.replay_runs import create_fixed_letters, start_run

AFTER_TIMEOUT = timedelta(minutes=31)


@pytest.fixture
async def rig(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[DeadLetterRig]:
    async with running_rig(module_database, passwords) as new_rig:
        yield new_rig


async def resend_lost(rig: DeadLetterRig, after: timedelta) -> int:
    rig.clock.set(NOON + after)
    return await LostReplayResender(rig.first_replica.work, rig.broker, [VPD]).run()


async def test_a_run_whose_canary_was_lost_goes_on_after_half_an_hour(rig: DeadLetterRig) -> None:
    letters = await create_fixed_letters(rig, *["A!"] * 20)
    number = await start_run(rig, canary=5)
    while await rig.first_replica.runner.run():
        pass
    assert len(rig.broker.take(QUEUE)) == 5
    assert await resend_lost(rig, timedelta(minutes=29)) == 0
    assert await resend_lost(rig, AFTER_TIMEOUT) == 5
    assert await resend_lost(rig, AFTER_TIMEOUT) == 0
    await rig.deliver()
    await rig.run_until_idle()
    assert await rig.states() == dict.fromkeys(letters, "resolved")
    plan = await rig.planner.show(VPD, number)
    assert (plan.state, plan.letters) == ("done", {"applied": 20})


async def test_nothing_is_sent_again_while_a_queue_holds_anything(rig: DeadLetterRig) -> None:
    (letter,) = await create_fixed_letters(rig, "A!")
    await rig.first_replica.operator().replay(VPD, letter, "mended")
    (lost,) = rig.broker.take(QUEUE)
    rig.broker.queues["competency.records"].append(lost)
    assert await resend_lost(rig, AFTER_TIMEOUT) == 0
    rig.broker.take("competency.records")
    assert await resend_lost(rig, AFTER_TIMEOUT) == 1
