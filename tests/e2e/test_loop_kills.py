"""The whole loop as separate processes on RabbitMQ and PostgreSQL, with each process killed at random times."""

import asyncio
import random
from collections.abc import Awaitable, Callable, Iterator
from pathlib import Path

import pytest

from shared.db.releases import SERVICES
from tests.e2e import story
from tests.e2e.stack import Stack, running_stack
from tests.e2e.story_runner import STEPS, StoryRunner, assert_no_personal_data_in_logs, observe
from tools.servers import LocalRabbitMQ

VICTIMS = {name: str(902 + number) for number, name in enumerate((*SERVICES, "lms", "rabbitmq", "emptied", "postgres"))}
"""The VPD for each process to kill, which also seeds the moments of its kills."""
IN_CI = ("ingest", "outbound", "emptied", "postgres")
KILLS_PER_VICTIM = 2


@pytest.fixture
def stack(request: pytest.FixtureRequest, victim: str, tmp_path: Path) -> Iterator[Stack]:
    """A stack with the victim's trust. It has a broker of its own only if the test kills that."""
    if victim in ("rabbitmq", "emptied"):
        broker = request.getfixturevalue("disposable_broker")
    else:
        broker = LocalRabbitMQ(request.getfixturevalue("rabbitmq_url"), "given")
    with running_stack(tmp_path, tmp_path / "cluster", broker, [VICTIMS[victim]]) as running:
        yield running


@pytest.mark.sweep(4)
@pytest.mark.parametrize(
    "victim", [pytest.param(name, marks=() if name in IN_CI else pytest.mark.release) for name in VICTIMS]
)
async def test_killing_and_restarting_any_process_gives_the_same_final_state(stack: Stack, victim: str) -> None:
    vpd = VICTIMS[victim]
    name = f"lms-{vpd}" if victim == "lms" else victim

    await StoryRunner(stack, vpd, _make_killer(stack, name, random.Random(vpd))).run()

    assert await observe(stack, vpd) == story.expected(vpd)
    assert_no_personal_data_in_logs(stack)


def _make_killer(stack: Stack, victim: str, rng: random.Random) -> Callable[[int], Awaitable[None]]:
    """Return a step hook that kills and restarts the victim shortly after some of the steps begin."""
    kill_steps = rng.sample(range(STEPS), KILLS_PER_VICTIM)

    async def disturb(step: int) -> None:
        if step in kill_steps:
            await asyncio.sleep(rng.uniform(0.0, 0.8))
            await asyncio.to_thread(stack.kill_and_restart, victim)

    return disturb
