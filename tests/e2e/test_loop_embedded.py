"""The whole loop in one process, with an in-memory broker."""

import asyncio
import json
import random
import signal
import subprocess
import sys
from collections.abc import Sequence
from datetime import datetime
from pathlib import Path
from typing import Any

import pytest
import yaml

from esrbridge.embedded import Bridge, open_bridge
from esrbridge.lms import IN_PROCESS, embedded_site
from services.console import store as console
from services.console.dead_letters.actions import DeadLetterCommands
from services.ingest import store as ingest
from shared.common.clock import FixedClock
from shared.config import load_config
from shared.messaging.memory import Chaos
from shared.messaging.message import Message
from shared.messaging.topology import DEAD, RECORDS
from tests.e2e import story
from tests.support.cli import run_cli

VPD = "999"
LMS = "lms.sqlite"


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    (tmp_path / "bridge.yaml").write_text(
        yaml.safe_dump({"trusts": [story.trust(VPD, {"driver": "sandbox", "url": f"{IN_PROCESS}{LMS}"})]})
    )
    story.prepare_lms(tmp_path / LMS, VPD)
    return tmp_path


async def test_sample_story_ends_in_the_expected_state(folder: Path) -> None:
    assert await _run_story(folder, None) == story.expected(VPD)


@pytest.mark.parametrize("seed", range(3))
async def test_story_survives_duplicates_reordering_and_lost_acks(folder: Path, seed: int) -> None:
    chaos = Chaos(seed, duplicate=0.3, reorder=0.5, lose_ack=0.2)

    assert await _run_story(folder, chaos) == story.expected(VPD)


@pytest.mark.system
@pytest.mark.usefixtures("without_template")
def test_killing_a_one_shot_run_at_any_moment_and_running_again_ends_the_same(folder: Path) -> None:
    rng = random.Random(7)
    for name, content in story.files(VPD):
        story.put(folder, VPD, name, content)
        _run_and_kill(folder, after=rng.uniform(0.6, 3.0))
        report = _run("once", str(folder), "--now", story.NOW, "--json", codes=(0, 1))
        assert report["trusts"][VPD]["files"][-1]["status"] == "complete"
    (letter,) = _run("dead", "list", str(folder), "--json")
    _run("dead", "edit", str(folder), letter["id"], "--set", "date_from=2026-02-28", "--why", "typing error")
    (replayed,) = _run("dead", "replay", str(folder), letter["id"], "--now", story.NOW, "--json")

    assert replayed["state"] == "resolved"
    assert asyncio.run(_open_and_observe(folder)) == story.expected(VPD)


async def test_a_second_run_finds_nothing_to_do(folder: Path) -> None:
    await _run_story(folder, None)

    async with _open(folder, None) as bridge:
        await bridge.until_idle()

    assert bridge.events == {}


@pytest.mark.parametrize("seed", range(3))
async def test_republishing_recovers_messages_lost_by_the_broker(folder: Path, seed: int) -> None:
    rng = random.Random(seed)
    async with _open(folder, None) as bridge:
        publish = bridge.broker.publish

        for name, content in story.files(VPD):
            # The story's confirmation is for a file with both completions, so they must arrive together.
            spared = ("completion.", "competency.") if name == story.COMPLETED else ()

            async def lossy_publish(messages: Sequence[Message], spared: tuple[str, ...] = spared) -> None:
                protected = [
                    message for message in messages if message.exchange == DEAD or message.type.startswith(spared)
                ]
                await publish([message for message in messages if message in protected or rng.random() > 0.3])

            story.put(folder, VPD, name, content)
            with pytest.MonkeyPatch.context() as patch:
                patch.setattr(bridge.broker, "publish", lossy_publish)
                await bridge.until_idle()
            for component in bridge.components.values():
                if component.retelling:
                    assert await component.retelling.request(VPD, "test", "the broker was emptied")
            await bridge.until_idle()
        await _fix_dead_letter(bridge)
        assert await _observe(folder, bridge) == story.expected(VPD)
        assert await _pending_republishes(bridge) == []


async def test_run_continues_until_lost_records_are_resent(folder: Path) -> None:
    lost: set[str] = set()
    async with _open(folder, None) as bridge:
        publish = bridge.broker.publish

        async def lose_once(messages: Sequence[Message]) -> None:
            first = {message.message_id for message in messages if message.exchange == RECORDS} - lost
            lost.update(first)
            await publish([message for message in messages if message.message_id not in first])

        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(bridge.broker, "publish", lose_once)
            name, content = story.files(VPD)[0]
            story.put(folder, VPD, name, content)
            await bridge.until_idle()
        async with bridge.readers["ingest"].trust(VPD) as connection:
            [file] = await ingest.list_all(connection, VPD)
    assert file["status"] == "complete"


async def _pending_republishes(bridge: Bridge) -> list[dict[str, Any]]:
    pending = []
    for name, component in bridge.components.items():
        if component.retelling:
            async with bridge.readers[name].trust(VPD) as connection:
                pending += await component.retelling.list_pending(connection, VPD)
    return pending


async def _run_story(folder: Path, chaos: Chaos | None) -> dict[str, Any]:
    async with _open(folder, chaos) as bridge:
        for name, content in story.files(VPD):
            story.put(folder, VPD, name, content)
            await bridge.until_idle()
        await _fix_dead_letter(bridge)
        return await _observe(folder, bridge)


async def _fix_dead_letter(bridge: Bridge) -> None:
    """Correct and replay the invalid record, as an operator would."""
    async with bridge.readers["console"].trust(VPD) as connection:
        (letter,) = await console.list_letters(connection, VPD)
    assert (letter.code, letter.line) == ("R103", 5)
    operator = DeadLetterCommands(bridge.components["console"].work, "test")
    await operator.edit(VPD, letter.id, {"date_from": "2026-02-28"}, "typing error")
    await operator.replay(VPD, letter.id, "mended")
    await bridge.until_idle()


def _open(folder: Path, chaos: Chaos | None) -> Any:
    clock = FixedClock(datetime.fromisoformat(story.NOW))
    return open_bridge(load_config(folder / "bridge.yaml"), folder, clock, site=embedded_site, chaos=chaos)


async def _observe(folder: Path, bridge: Bridge) -> dict[str, Any]:
    return await story.observe(bridge.readers, story.prepare_lms(folder / LMS, VPD), VPD)


async def _open_and_observe(folder: Path) -> dict[str, Any]:
    async with _open(folder, None) as bridge:
        return await _observe(folder, bridge)


def _run_and_kill(folder: Path, after: float) -> None:
    process = subprocess.Popen(_command("once", str(folder), "--now", story.NOW, "--json"), stdout=subprocess.DEVNULL)
    try:
        process.wait(after)
    except subprocess.TimeoutExpired:
        process.send_signal(signal.SIGKILL)
        process.wait()


def _run(*arguments: str, codes: tuple[int, ...] = (0,)) -> Any:
    result = run_cli(*arguments, code=None)
    assert result.exit_code in codes, result.stderr
    return json.loads(result.stdout)


def _command(*arguments: str) -> list[str]:
    return [sys.executable, "-m", "esrbridge.cli", *arguments]
