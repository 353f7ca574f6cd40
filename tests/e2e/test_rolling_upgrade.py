"""Processes of the last release are replaced in a random order while files arrive, and are then brought back.

Two trusts get the same files. One gets them all before the upgrade, and so shows what the last release alone does.
"""

import asyncio
import random
import re
from pathlib import Path

import asyncpg
import pytest

from bench.release import prepare_release
from shared.db.releases import SERVICES
from tests.e2e.rolling import RollingStack, Traffic, running_release
from tests.e2e.stack import ROOT

FIRST_RELEASE, LAST_RELEASE = "efb387da", "6c26fc92"
CONTROL, UPGRADED = VPDS = ["901", "902"]
PROCESSES = (*SERVICES, "outbound.2", "competency.2")
ORDERS = [(1, 3), *(pytest.param(seed, 1, marks=pytest.mark.release) for seed in range(2, 6))]
"""Each seed, and how many processes are replaced at a time."""


@pytest.fixture(scope="module")
def last_release() -> Path:
    """The release with the libraries that it locked, as in its image. It need not work with this checkout's."""
    return prepare_release(LAST_RELEASE)


@pytest.fixture
def stack(request, last_release, tmp_path_factory, rabbitmq_url):
    """The last release, running. A test can name another commit."""
    code = prepare_release(request.param) if hasattr(request, "param") else last_release
    folders = (tmp_path_factory.mktemp(name) for name in ("stack", "cluster"))
    with running_release(code, *folders, rabbitmq_url, VPDS, PROCESSES) as running:
        yield running


@pytest.mark.parametrize(("seed", "at_once"), ORDERS)
async def test_upgrade_and_going_back_change_nothing_in_the_lms_or_esr(stack, last_release, seed, at_once) -> None:
    rng = random.Random(seed)
    forward, back = draw_steps(rng, at_once), draw_steps(rng, at_once)
    control, traffic = await run_before_upgrade(stack, rounds=1 + len(forward) + len(back))
    expected = control.read_outcome()

    await asyncio.to_thread(stack.migrate, ROOT)
    # The last release would crash on this kind of alert, if it found it in the stored settings.
    channel = {"webhook": stack.get_url("lms-901"), "secret_file": "lms-token", "summary": ""}
    stack.write_settings(VPDS, notify=[channel | {"alerts": ["records-failing"]}])
    await roll(stack, traffic, forward, rng, ROOT)

    async def has_finished() -> bool:
        holds = await stack.request_json("console", f"/v1/trusts/{UPGRADED}/approvals") or {"holds": []}
        return [(hold["id"], hold["count"]) for hold in holds["holds"]] == [("suspensions", traffic.leavers)]

    await stack.wait_until("the new release holds every leaver", has_finished)
    await stack.wait_until("the new settings are active", lambda: has_channels(stack, 1))

    stack.write_settings(VPDS)
    await stack.wait_until("the new settings are removed", lambda: has_channels(stack, 0))
    await roll(stack, traffic, back, rng, last_release)

    await assert_same_outcome(stack, control, traffic, expected)
    held = await stack.request_json("outbound", f"/v1/trusts/{UPGRADED}/guards/suspensions")
    assert (held["held"], held["suspensions"]) == (True, traffic.leavers)


@pytest.mark.release
@pytest.mark.parametrize("stack", [FIRST_RELEASE], indirect=True)
async def test_upgrade_from_the_first_release_needs_no_order(stack) -> None:
    """The new processes stand by until the last old one has gone, so the rounds arrive only at the end."""
    steps = draw_steps(random.Random(1), 2)
    control, traffic = await run_before_upgrade(stack, rounds=1 + len(steps))
    expected = control.read_outcome()
    await asyncio.to_thread(stack.migrate, ROOT)
    for names in steps:
        traffic.send_round()
        await asyncio.gather(*(stack.replace(name, ROOT) for name in names))
        await stack.wait_until_ready(*names)
    await stack.wait_until("every round has arrived", traffic.has_arrived)
    await assert_same_outcome(stack, control, traffic, expected)


@pytest.mark.release
async def test_going_back_loses_no_events_that_are_queued_in_bundles(stack, last_release) -> None:
    async def replace_all(code: Path) -> None:
        for process in (stack.processes[name] for name in PROCESSES):
            process.terminate()
            await asyncio.to_thread(process.wait)
        await asyncio.gather(*(stack.replace(name, code) for name in PROCESSES))
        await stack.wait_until_ready(*PROCESSES)

    await stack.wait_until_ready(*PROCESSES)
    await asyncio.to_thread(stack.migrate, ROOT)
    await replace_all(ROOT)
    for name in ("outbound", "outbound.2"):
        stack.processes[name].terminate()
        await asyncio.to_thread(stack.processes[name].wait)
    traffic = Traffic(stack, UPGRADED)
    traffic.send_full_file()
    await stack.wait_until("the file is complete", traffic.are_files_complete)
    stack.processes["people"].kill()
    connection = await asyncpg.connect(stack.database)
    try:
        assert await connection.fetchval("SELECT count(*) FROM people.outbox WHERE written_at > now()")
    finally:
        await connection.close()

    await replace_all(last_release)
    await stack.wait_until("everyone has an account", traffic.has_arrived)
    assert await stack.request_json("console", f"/v1/trusts/{UPGRADED}/dead-letters") == []


def draw_steps(rng: random.Random, at_once: int) -> list[list[str]]:
    order = rng.sample(PROCESSES, len(PROCESSES))
    return [order[first : first + at_once] for first in range(0, len(order), at_once)]


async def run_before_upgrade(stack: RollingStack, rounds: int) -> tuple[Traffic, Traffic]:
    """Give one trust all its files, and the other those up to the first round."""
    await stack.wait_until_ready(*PROCESSES)
    control, traffic = Traffic(stack, CONTROL), Traffic(stack, UPGRADED)
    for trust in (control, traffic):
        trust.send_full_file()
    for trust, count in ((control, rounds), (traffic, 1)):
        await stack.wait_until("the first load has arrived", trust.has_arrived)
        for _ in range(count):
            trust.send_round()
    for trust in (control, traffic):
        await stack.wait_until("the files are complete", trust.are_files_complete)
        await stack.wait_until("the changes have arrived", trust.has_arrived)
        trust.confirm_completions()
    return control, traffic


async def roll(stack: RollingStack, traffic: Traffic, steps: list, rng: random.Random, code: Path) -> None:
    """Replace each process while a round is on its way. Every mixture of releases has to deliver that round."""
    for names in steps:
        traffic.send_round()
        await asyncio.sleep(rng.uniform(0, 0.6))  # varies how far the round has come; nothing is waited for
        await asyncio.gather(*(stack.replace(name, code) for name in names))
        await stack.wait_until_ready(*names)
        await stack.wait_until(f"round {traffic.rounds} has arrived after replacing {names}", traffic.has_arrived)


async def has_channels(stack: RollingStack, count: int) -> bool:
    """Whether the active settings of every trust have so many channels."""
    query = """SELECT DISTINCT ON (part) COALESCE(jsonb_array_length(said->'trust'->'notify'), 0)
        FROM settings.revisions WHERE part <> 'console' AND starts_at <= now() ORDER BY part, revision DESC"""
    connection = await asyncpg.connect(stack.database)
    try:
        return {row[0] for row in await connection.fetch(query)} == {count}
    finally:
        await connection.close()


async def assert_same_outcome(stack: RollingStack, control: Traffic, traffic: Traffic, expected: dict) -> None:
    for trust in (control, traffic):
        trust.confirm_completions()

        async def is_confirmed(vpd: str = trust.vpd) -> bool:
            counts = await stack.request_json("outbound", f"/v1/trusts/{vpd}/outbound/summary")
            return bool(counts) and counts["completions"].keys() == {"confirmed"}

        await stack.wait_until("the files are complete", trust.are_files_complete)
        await stack.wait_until("ESR's confirmations are matched", is_confirmed)
        outcome = trust.read_outcome()
        for name, wanted in expected.items():
            assert (trust.vpd, name, outcome[name] - wanted, wanted - outcome[name]) == (trust.vpd, name, {}, {})
        assert await stack.request_json("console", f"/v1/trusts/{trust.vpd}/dead-letters") == []
    assert set(expected["received by ESR"].values()) == {1}
    assert not any(suspended for *_, suspended in expected["accounts"])
    logs = "".join(path.read_text(errors="replace") for path in stack.folder.glob("*.log"))
    failures = [line for line in logs.splitlines() if re.search("(job|step) failed|crashed|Traceback", line)]
    # The migration invalidates an earlier process's prepared statement, which it then prepares again.
    assert [line for line in failures if "NotSupportedError" not in line] == []
