"""The last release's services are upgraded in the middle of a night, and nothing is lost or doubled.

Two trusts get the same files. One gets them all before the upgrade, and so shows what the last release alone does.
"""

import asyncio
import re

import pytest

from bench.release import prepare_release
from shared.db.releases import SERVICES
from tests.e2e.released_stack import ReleasedStack, Traffic, running_release
from tests.e2e.stack import ROOT

FIRST_RELEASE, LAST_RELEASE = "efb387da", "987eba56"
CONTROL, UPGRADED = VPDS = ["901", "902"]
ROUNDS = 4


@pytest.fixture(params=[LAST_RELEASE, pytest.param(FIRST_RELEASE, marks=pytest.mark.release)])
def stack(request, tmp_path_factory, fresh_vhosts):
    """A release with the libraries that it locked, as in its image."""
    folders = (tmp_path_factory.mktemp(name) for name in ("stack", "cluster"))
    with running_release(prepare_release(request.param), *folders, next(fresh_vhosts), VPDS) as running:
        yield running


async def test_upgrade_in_the_middle_of_a_night_loses_and_doubles_nothing(stack):
    control, traffic = await run_before_upgrade(stack)
    expected = control.read_outcome()
    await interrupt_night(stack, traffic)

    # As on Kubernetes, the new services start before the migration has run.
    for name in SERVICES:
        stack.code[name] = ROOT
        stack.start(name)
    await stack.wait_until("every service waits", lambda: are_waiting_for_migration(stack))
    await asyncio.to_thread(stack.migrate, ROOT)
    await stack.wait_until_ready(*SERVICES)

    await stack.wait_until("every round has arrived", traffic.has_arrived)
    await assert_same_outcome(stack, (control, traffic), expected)
    holds = await stack.request_json("console", f"/v1/trusts/{UPGRADED}/approvals")
    assert [(hold["id"], hold["count"]) for hold in holds["holds"]] == [("suspensions", traffic.leavers)]


async def run_before_upgrade(stack: ReleasedStack) -> tuple[Traffic, Traffic]:
    """Give one trust all its files, and the other those up to the first round."""
    await stack.wait_until_ready(*SERVICES)
    control, traffic = Traffic(stack, CONTROL), Traffic(stack, UPGRADED)
    for trust in (control, traffic):
        trust.send_full_file()
    for trust, count in ((control, ROUNDS), (traffic, 1)):
        await stack.wait_until("the first load has arrived", trust.has_arrived)
        for _ in range(count):
            trust.send_round()
    for trust in (control, traffic):
        await stack.wait_until("the files are complete", trust.are_files_complete)
        await stack.wait_until("the changes have arrived", trust.has_arrived)
    return control, traffic


async def interrupt_night(stack: ReleasedStack, traffic: Traffic) -> None:
    """Leave a round in outbound's queue, one in the queues of records, and one in the trust's folders."""
    await stack.terminate("outbound", "console")
    traffic.send_round()
    await stack.wait_until("the files are complete", traffic.are_files_complete)
    await stack.terminate("people", "competency")
    traffic.send_round()
    await stack.wait_until("the files are being applied", traffic.has_open_files)
    await stack.terminate("ingest", "confirmations")
    traffic.send_round()


async def are_waiting_for_migration(stack: ReleasedStack) -> bool:
    return all("DATABASE_NOT_MIGRATED" in (stack.folder / f"{name}.log").read_text() for name in SERVICES)


async def assert_same_outcome(stack: ReleasedStack, trusts: tuple[Traffic, ...], expected: dict) -> None:
    for trust in trusts:
        trust.confirm_completions()

        async def is_confirmed(vpd: str = trust.vpd) -> bool:
            counts = await stack.request_json("outbound", f"/v1/trusts/{vpd}/outbound/summary")
            return bool(counts) and counts["completions"].keys() == {"confirmed"}

        await stack.wait_until("the files are complete", trust.are_files_complete)
        await stack.wait_until("ESR's confirmations are matched", is_confirmed)
        outcome = trust.read_outcome()
        for name, wanted in expected.items():
            assert (trust.vpd, name, outcome[name] - wanted, wanted - outcome[name]) == (trust.vpd, name, {}, {})
        assert len(await stack.request_json("console", f"/v1/trusts/{trust.vpd}/dead-letters")) == ROUNDS
    assert set(expected["received by ESR"].values()) == {1}
    assert not any(suspended for *_, suspended in expected["accounts"])
    logs = "".join(path.read_text(errors="replace") for path in stack.folder.glob("*.log"))
    assert [line for line in logs.splitlines() if re.search("(job|step) failed|crashed|Traceback", line)] == []
