"""``kill -9`` at any point of a run: nothing is lost or applied twice, and the audit is complete."""

import asyncio
import random
import sys
from collections import Counter
from collections.abc import Mapping
from pathlib import Path

import msgspec

from esrbridge.embedded import as_role
from services.console.runs.planning import RunOptions
from shared.messaging.message import Message
from tests.service.console.dead_letters.rig import ALL_OPEN, FILE, VPD, DeadLetterRig, running_rig

LETTER_COUNT = 150
ROOT = Path(__file__).parents[4]


async def test_repeatedly_killed_run_has_the_same_result(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    rng, published_file = random.Random(8), tmp_path / "published"
    published_file.touch()
    url = as_role(database, "console", passwords["console"])
    async with running_rig(database, passwords) as rig:
        letters = await rig.create_letters(*["A!"] * LETTER_COUNT)
        rig.owner.error_code_for = lambda fields: ""
        plan = await rig.planner.plan(VPD, "replay", ALL_OPEN, "ann", "mended", RunOptions(canary=5, per_second=30))
        number, read, kills = plan.operation, 0, 0
        await rig.planner.start(VPD, number, "ann", "go")
        async with asyncio.timeout(300):
            while (await rig.planner.show(VPD, number)).state != "done":
                child = await _start(url, published_file)
                until = asyncio.get_running_loop().time() + rng.uniform(0.05, 2.5)
                try:
                    while asyncio.get_running_loop().time() < until:
                        await asyncio.sleep(0.05)
                        read += await _deliver(_read_published(published_file)[read:], rig)
                finally:
                    kills += child.returncode is None
                    child.kill()
                    await child.communicate()
        await _deliver(_read_published(published_file)[read:], rig)
        assert kills >= 3
        assert await rig.states() == dict.fromkeys(letters, "resolved")
        assert Counter(rig.owner.applied) == dict.fromkeys(((FILE, line) for line in range(2, LETTER_COUNT + 2)), 1)
        audit_events = [event for event in await rig.audit(operation=number) if event["action"] == "replay"]
        assert Counter(event["letter"] for event in audit_events) == dict.fromkeys(letters, 1)
        assert {message.replay for message in _read_published(published_file)} == {1}


async def _start(url: str, published_file: Path) -> asyncio.subprocess.Process:
    child = await asyncio.create_subprocess_exec(
        sys.executable,
        "-m",
        "tests.service.console.dead_letters.killed",
        url,
        str(published_file),
        cwd=ROOT,
        stdout=asyncio.subprocess.PIPE,
    )
    assert child.stdout is not None
    assert await child.stdout.readline() == b"ready\n"
    return child


async def _deliver(messages: list[Message], rig: DeadLetterRig) -> int:
    await rig.owner.handle(messages)
    await rig.deliver()
    return len(messages)


def _read_published(published_file: Path) -> list[Message]:
    complete_lines = published_file.read_bytes().split(b"\n")[:-1]  # the last line may be half written
    return [msgspec.json.decode(line, type=Message) for line in complete_lines]
