"""The whole loop in one process, with an in-memory broker."""

import asyncio
import json
import random
import signal
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest

from esrbridge.embedded import Bridge
from services.ingest import store as ingest
from shared.messaging.memory import Chaos
from shared.messaging.message import Message
from shared.messaging.topology import DEAD, RECORDS
from tests.e2e import story
from tests.e2e.trusts import (
    fix_dead_letter,
    observe,
    open_folder,
    run_sample_story,
    write_settings,
)
from tests.support.cli import run_cli

VPD = "999"
SEEDS = [0, *(pytest.param(seed, marks=pytest.mark.release) for seed in (1, 2))]


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    return write_settings(tmp_path, {VPD: {}})


async def test_sample_story_ends_in_the_expected_state_and_leaves_nothing_to_do(folder: Path) -> None:
    assert await run_sample_story(folder, VPD) == story.expected(VPD)

    async with open_folder(folder) as bridge:
        await bridge.until_idle()
    assert bridge.events == {}


@pytest.mark.usefixtures("reused_database")
@pytest.mark.parametrize("seed", SEEDS)
async def test_story_survives_duplicates_reordering_and_lost_acks(folder: Path, seed: int) -> None:
    chaos = Chaos(seed, duplicate=0.3, reorder=0.5, lose_ack=0.2)

    assert await run_sample_story(folder, VPD, chaos) == story.expected(VPD)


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


@pytest.mark.usefixtures("reused_database")
@pytest.mark.parametrize("seed", SEEDS)
async def test_republishing_recovers_messages_lost_by_the_broker(folder: Path, seed: int) -> None:
    rng = random.Random(seed)
    async with open_folder(folder) as bridge:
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
        await fix_dead_letter(bridge, VPD)
        assert await observe(bridge, VPD) == story.expected(VPD)
        assert await _pending_republishes(bridge) == []


@pytest.mark.usefixtures("reused_database")
async def test_run_continues_until_lost_records_are_resent(folder: Path) -> None:
    lost: set[str] = set()
    async with open_folder(folder) as bridge:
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


async def _open_and_observe(folder: Path) -> dict[str, Any]:
    async with open_folder(folder) as bridge:
        return await observe(bridge, VPD)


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
