"""Withdrawals from ESR above the daily limit wait for approval, while other completions still leave."""

from collections.abc import AsyncIterator, Mapping
from pathlib import Path

import pytest

from shared import events
from tests.service.outbound.to_esr.bench import FERN, VPD, CompletionBench, completion_bench
from tests.support.audit import DECISIONS
from tests.support.features import find_issues
from tests.support.outbound.esr_decisions import decide

KEYS = ("a", "b", "c", "d")


@pytest.fixture
async def bench(database: str, passwords: Mapping[str, str], tmp_path: Path) -> AsyncIterator[CompletionBench]:
    """ESR has confirmed four completions, and two withdrawals a day are allowed."""
    async with completion_bench(database, passwords, tmp_path, reconciliation={"max_changes_always": 2}) as bench:
        await bench.send_person()
        for number, key in enumerate(KEYS):
            await bench.send_completion(key=key, competence_id=f"500{number}")
        await bench.run_night()
        for index, key in enumerate(KEYS):
            await bench.confirm(index=index, record=key)
        yield bench


async def remove(bench: CompletionBench, *keys: str) -> None:
    await bench.handle_events(*(bench.withdrawn(key=key) for key in keys))


async def run_night(bench: CompletionBench) -> list[str]:
    """Return the change reason of each record that leaves."""
    return [record["why"] for name in await bench.run_night() for record in bench.records(name)]


async def list_issues(bench: CompletionBench) -> list[tuple[str, int]]:
    async with bench.work.reading() as connection:
        issues = await find_issues("outbound", connection, [bench.trust], bench.clock.now())
    return [(issue.what, issue.number) for issue in issues if "withdrawals" in issue.what]


async def test_withdrawals_within_the_limit_leave_each_week(bench: CompletionBench) -> None:
    for keys in (KEYS[:2], KEYS[2:]):
        await remove(bench, *keys)
        assert await run_night(bench) == ["TCD", "TCD"]
        await bench.run_night(days=6)


async def test_limit_counts_all_files_of_a_day(bench: CompletionBench) -> None:
    await remove(bench, "a", "b")
    assert await bench.files.write(VPD) == 2
    await remove(bench, "c")
    assert await bench.files.write(VPD) == 0
    assert await run_night(bench) == ["TCD", "TCD"]  # the first file, delivered now
    assert await list_issues(bench) == [("esr-withdrawals", 1)]


async def test_withdrawals_over_the_limit_wait_until_approved(bench: CompletionBench) -> None:
    await remove(bench, "a", "b", "c")
    await bench.send_completion(key="new", competence_id="5009")
    assert await run_night(bench) == ["NEW"]
    await bench.send_person()  # requeues their completions
    assert await run_night(bench) == []
    assert await bench.status("a") == ("waiting", "O105")
    assert await list_issues(bench) == [("esr-withdrawals", 3)]
    await decide(bench, "approve", 3)
    assert await list_issues(bench) == []
    assert await run_night(bench) == ["TCD"] * 3
    assert await bench.query(f"SELECT subject, decision, who, details - 'checksum' AS details FROM {DECISIONS}") == [
        {"subject": "esr-withdrawals", "decision": "approve", "who": "a.nother", "details": {"withdrawals": 3}}
    ]


async def test_rejected_withdrawals_stay_in_esr_until_the_lms_removes_them_again(bench: CompletionBench) -> None:
    removals = [bench.withdrawn(key=key) for key in KEYS]
    await bench.handle_events(*removals)
    await run_night(bench)
    await decide(bench, "reject", 4)
    await bench.handle_events(*removals)  # repeated, as after a resync
    await bench.send_completion(key="a", competence_id="5000")
    assert await run_night(bench) == []
    assert ([await bench.status(key) for key in "ab"], await list_issues(bench)) == ([("confirmed", "")] * 2, [])
    await remove(bench, "a")
    assert await run_night(bench) == ["TCD"]


async def test_revived_completion_leaves_the_hold(bench: CompletionBench) -> None:
    await remove(bench, *KEYS)
    await run_night(bench)
    await bench.send_completion(key="a", competence_id="5000")
    assert await list_issues(bench) == [("esr-withdrawals", 3)]
    assert await run_night(bench) == []


async def test_operator_withdrawals_are_not_held(bench: CompletionBench) -> None:
    await remove(bench, *KEYS)
    await run_night(bench)
    for key in KEYS[:3]:
        await bench.commands.decide(VPD, "withdraw", "entered in error", person_id=FERN, key=key)
    assert await run_night(bench) == ["TCD"] * 3
    assert await list_issues(bench) == [("esr-withdrawals", 1)]


async def test_resends_and_unsent_completions_do_not_count(bench: CompletionBench) -> None:
    await remove(bench, "a", "b")
    await run_night(bench)
    for sent in bench.events_of(events.CompletionSent)[-2:]:
        await bench.commands.resend(VPD, "no confirmation", reference=sent.reference)
    for key in "xyz":
        await bench.send_completion(key=key, competence_id="5009")
    await remove(bench, "c", "x", "y", "z")
    assert await run_night(bench) == ["TCD"] * 3
