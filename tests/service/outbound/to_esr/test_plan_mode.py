"""In plan mode, completions wait for their stage, and a rollback withdraws what was sent under it."""

import pytest

from services.outbound.decisions.stages import start_rollback
from services.outbound.modes.plan import preview_completions
from shared.contracts.lms.plan import StageRollback
from tests.service.outbound.to_esr.bench import FERN, ROWAN, VPD, completion_bench
from tests.support.outbound.esr_decisions import approve


@pytest.fixture
async def bench(database, passwords, tmp_path):
    """Fern and Rowan work in different organisations. No withdrawal would pass the guard."""
    settings = {"mode": "plan", "reconciliation": {"max_changes_always": 0}}
    async with completion_bench(database, passwords, tmp_path, **settings) as bench:
        for person, organisation in ((FERN, "41"), (ROWAN, "42")):
            await bench.send_person(person, organisation_id=organisation)
            await bench.send_completion(person)
        yield bench


async def run_night(bench):
    records = [record for name in await bench.run_night() for record in bench.records(name)]
    return [(record["why"], record.get("person_id")) for record in records]


async def preview(bench):
    pages = preview_completions(bench.work, bench.trust)
    return [(item.kind, item.person_id, item.after) async for page in pages for item in page]


async def test_completions_leave_only_for_approved_organisations_and_as_previewed(bench):
    await bench.send_completion(key="old", achieved_on="2020-01-01")
    assert (await run_night(bench), await bench.files.write(VPD)) == ([], 0)
    assert await preview(bench) == [
        ("esr-row", FERN, "2026-03-01"),
        ("esr-withheld", FERN, "2020-01-01, O106"),
        ("esr-row", ROWAN, "2026-03-01"),
    ]
    await approve(bench, ["42"])
    assert await run_night(bench) == [("NEW", ROWAN)]
    await approve(bench)
    assert await run_night(bench) == [("NEW", FERN)]


async def test_resends_and_withdrawals_wait_when_a_live_trust_returns_to_plan_mode(bench):
    planning = bench.trust
    bench.trust = live = planning.model_copy(update={"mode": "live"})
    await run_night(bench)
    await bench.confirm(index=0)
    bench.trust = planning
    await bench.commands.decide(VPD, "withdraw", "wrong", person_id=FERN, key="k")
    await bench.commands.resend(VPD, "lost", file=bench.file_names[0])
    assert await run_night(bench) == []
    bench.trust = live
    assert await run_night(bench) == [("TCD", None), ("RESEND", ROWAN)]


async def test_rollback_withdraws_what_was_sent_and_a_later_approval_sends_it_again(bench):
    await approve(bench, ["41"])
    await run_night(bench)
    await start_rollback(bench.work, bench.trust, StageRollback(who="a", why="b", stage="completions"))
    assert await run_night(bench) == []  # ESR has not confirmed the load yet
    await bench.confirm()
    assert await run_night(bench) == [("TCD", None)]
    await bench.confirm()
    assert await run_night(bench) == []
    assert await bench.query("SELECT stage FROM outbound.stages") == []
    assert [kind for kind, _, _ in await preview(bench)] == ["esr-row", "esr-row"]
    await approve(bench)
    assert await run_night(bench) == [("NEW", FERN), ("NEW", ROWAN)]
