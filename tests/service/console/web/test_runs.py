"""Bulk dead letter plans on the pages: creating, approving by a second person, running, stopping and undoing."""

import re
from collections.abc import AsyncIterator, Mapping

import httpx2
import pytest
from sqlalchemy import select

from services.console.dead_letters.history import list_actions
from services.console.domain import compute_checksum
from services.console.limits import DeadLetterLimits
from services.console.runs.planning import BulkPlanner
from services.console.runs.running import BulkRunner
from services.console.schema import ITEMS, LETTERS
from tests.service.console.web.rig import FIELDS, FILE, ConsoleRig, open_console_rig

LIST = "/trusts/991/dead-letters"
RUNS = "/trusts/991/dead-letter-runs"


@pytest.fixture
async def site(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[ConsoleRig]:
    async with open_console_rig(module_database, passwords["console"]) as console:
        await console.sign_in("operator")
        yield console


async def add_dead_letters(site: ConsoleRig, count: int, code: str = "B101") -> None:
    """Create dead letters whose outcome cannot be predicted without replaying them."""
    for line in range(1, count + 1):
        await site.add_dead_letter(line, code=code)


async def create_plan(site: ConsoleRig, kind: str = "replay", **fields: str) -> str:
    """Create a plan for all matching open dead letters and return its URL."""
    response = await site.form(LIST, RUNS, kind=kind, why="of a test", **fields)
    assert response.status_code == 303
    return response.headers["location"].partition("?")[0]


async def decide(site: ConsoleRig, plan: str, action: str, why: str = "of a test") -> httpx2.Response:
    detail = await BulkPlanner(site.site.work).show("991", int(plan.rpartition("/")[2]))
    checksum = compute_checksum(detail.operation, detail.kind, detail.total)
    return await site.form(plan, f"{plan}/{action}", why=why, checksum=checksum)


async def advance_runs(site: ConsoleRig) -> None:
    """Advance all runs until they make no more progress."""
    runner = BulkRunner(site.site.work, BulkPlanner(site.site.work, limits=DeadLetterLimits()))
    while await runner.run():
        pass


async def letter_states(site: ConsoleRig) -> list[str]:
    async with site.site.work.engine.connect() as connection:
        return list(await connection.scalars(select(LETTERS.c.state).order_by(LETTERS.c.line)))


async def switch_user(site: ConsoleRig, who: str, *roles: str) -> None:
    site.browser.cookies.clear()
    await site.sign_in(*roles, who=who)  # type: ignore[arg-type]


def cells(body: str) -> list[str]:
    return [re.sub(r"<[^>]+>", "", cell).strip() for cell in re.findall(r"<td[^>]*>(.*?)</td>", body)]


async def test_plan_for_selected_records_predicts_without_acting(site: ConsoleRig) -> None:
    await add_dead_letters(site, 3)
    plan_form = await site.form(LIST, f"{RUNS}/new", **{"pick-1": "letter-1", "pick-3": "letter-3", "which": "chosen"})
    assert "This plan covers the 2 records you selected." in plan_form.text
    created = await site.form(LIST, RUNS, ids="letter-1 letter-3", kind="replay", why="mended")
    assert (await site.read_done(created)).startswith("The plan has been created.")
    body = (await site.browser.get(created.headers["location"])).text
    assert "replay 2 records" in body
    assert "R903: this record type is not in the trust" in body
    assert await letter_states(site) == ["open", "open", "open"]


async def test_plan_that_would_send_nothing_cannot_be_started(site: ConsoleRig) -> None:
    await add_dead_letters(site, 1)
    body = (await site.browser.get(await create_plan(site))).text
    assert ("All these records would fail again, so none would be sent." in body, 'id="start"' in body) == (True, False)
    body = (await site.browser.get(await create_plan(site, insist="yes"))).text
    assert ("No records will be sent until someone starts the plan." in body, 'id="start"' in body) == (True, True)


async def test_a_plan_for_all_that_match_takes_the_lists_filters_and_nothing_else(site: ConsoleRig) -> None:
    await add_dead_letters(site, 2)
    await site.add_dead_letter(3, code="R104")
    page = await site.browser.get(f"{LIST}?code=R104")
    assert '<input type="hidden" name="code" value="R104">' in page.text
    plan_form = await site.form(LIST, f"{RUNS}/new", which="all", code="R104")
    assert "This plan covers all open records that match your search." in plan_form.text
    ticked = await site.form(LIST, f"{RUNS}/new", which="all", code="R104", **{"pick-1": "letter-1"})
    assert 'name="ids" value=""' in ticked.text
    plan = await create_plan(site, code="R104")
    assert "replay 1 record" in (await site.browser.get(plan)).text
    plan = await create_plan(site, file=FILE, line="2")
    assert "replay 1 record" in (await site.browser.get(plan)).text
    no_match = await site.form(LIST, RUNS, kind="replay", why="of a test", file="another-file.DAT")
    assert no_match.status_code == 409


async def test_a_search_by_staff_number_becomes_a_plan_without_the_number_on_any_page(site: ConsoleRig) -> None:
    await add_dead_letters(site, 2)
    results = await site.form(LIST, LIST, staff=FIELDS["person_id"])
    (hashed,) = re.findall(r'name="staff_hash" value="([0-9a-f ]{32,})"', results.text)
    plan_form = await site.form(LIST, f"{RUNS}/new", which="all", staff_hash=hashed)
    assert ("the person you searched for" in plan_form.text, FIELDS["person_id"] in plan_form.text) == (True, False)
    assert "replay 2 records" in (await site.browser.get(await create_plan(site, staff_hash=hashed))).text
    no_match = await site.form(LIST, RUNS, kind="replay", why="of a test", staff_hash="0" * 32)
    assert (no_match.status_code, "No failed records match in trust 991" in no_match.text) == (409, True)


@pytest.mark.parametrize(
    ("said", "sentence"),
    [
        ({"why": "x"}, "Select what to do"),
        ({"kind": "replay", "why": " "}, "Enter a reason"),
        ({"kind": "replay", "why": "x", "canary": "0"}, "Enter the number of records to send first"),
        ({"kind": "replay", "why": "x", "per_second": "fast"}, "Enter the number of records per second"),
        ({"kind": "replay", "why": "x", "allowed_percent": "101"}, "Enter the percentage allowed to fail"),
    ],
)
async def test_invalid_plan_shows_a_field_error(site: ConsoleRig, said: dict[str, str], sentence: str) -> None:
    await add_dead_letters(site, 1)
    response = await site.form(LIST, RUNS, **said)
    assert (response.status_code, sentence in response.text) == (422, True)


async def test_choosing_nothing_leads_back_to_the_same_list(site: ConsoleRig) -> None:
    await add_dead_letters(site, 1)
    await site.add_dead_letter(2, code="R104")
    response = await site.form(LIST, f"{RUNS}/new", which="chosen", code="R104")
    assert (response.status_code, "Select at least 1 record" in response.text) == (422, True)
    assert ("/letter-2" in response.text, "/letter-1" in response.text) == (True, False)


async def test_run_distinguishes_sent_from_applied(site: ConsoleRig) -> None:
    await add_dead_letters(site, 3)
    plan = await create_plan(site, insist="yes", canary="1")
    assert (await decide(site, plan, "start")).headers["location"] == plan
    await advance_runs(site)
    body = (await site.browser.get(plan)).text
    assert "Sent, awaiting outcome" in body
    assert "1 of 3 records processed" in body
    assert "Sending the first few records and waiting for their outcomes." in body
    assert re.search(r"<dt>Applied</dt><dd>0<", body)
    assert await letter_states(site) == ["replayed", "open", "open"]


async def test_run_page_refreshes_until_turned_off_or_the_run_pauses(site: ConsoleRig) -> None:
    await add_dead_letters(site, 1)
    plan = await create_plan(site)
    assert "hx-trigger" not in (await site.browser.get(plan)).text
    await decide(site, plan, "start")
    assert 'hx-trigger="every 5s"' in (await site.browser.get(plan)).text
    assert "hx-trigger" not in (await site.browser.get(f"{plan}?updates=off")).text
    await decide(site, plan, "pause")
    body = (await site.browser.get(plan)).text
    assert ("hx-trigger" in body, "Paused by person-1." in body, "Resume this run" in body) == (False, True, True)
    assert (await decide(site, plan, "resume")).status_code == 303
    assert (await decide(site, plan, "stop")).status_code == 303
    assert (await decide(site, plan, "resume")).status_code == 409
    assert "Stopped by person-1." in (await site.browser.get(plan)).text


async def test_a_discard_that_awaits_approval_is_listed_for_an_approver_who_can_reject_it(site: ConsoleRig) -> None:
    await add_dead_letters(site, 11)
    plan = await create_plan(site, "discard")
    await switch_user(site, "person-2", "approver")
    tasks = (await site.browser.get("/trusts/991/tasks")).text
    assert "to discard 11 failed records, needs a second person" in tasks
    assert 'href="/trusts/991/approvals"' in tasks.partition("<main")[0]
    body = (await site.browser.get("/trusts/991/approvals")).text
    assert ("discard 11 failed records" in body, f'href="{plan}"' in body) == (True, True)

    assert (await site.form(plan, f"{plan}/reject", why="no", checksum="other")).status_code == 409
    checksum = re.findall(r'name="checksum" value="(\w+)"', (await site.browser.get(plan)).text)[0]
    assert (await site.form(plan, f"{plan}/reject", why="no", checksum=checksum)).status_code == 303
    assert "Rejected by person-2." in (await site.browser.get(plan)).text
    assert f'href="{plan}"' not in (await site.browser.get("/trusts/991/approvals")).text


async def test_large_discard_needs_approval_by_a_different_person(site: ConsoleRig) -> None:
    await add_dead_letters(site, 11)
    plan = await create_plan(site, "discard")
    body = (await site.browser.get(plan)).text
    assert "You created this plan, so someone else must approve it." in body
    assert f'action="{plan}/approve"' not in body
    assert (await decide(site, plan, "approve")).status_code == 403
    assert (await decide(site, plan, "start")).status_code == 409
    await switch_user(site, "Person-1", "approver", "operator")
    assert f'action="{plan}/approve"' not in (await site.browser.get(plan)).text
    assert (await decide(site, plan, "approve")).status_code == 409
    await switch_user(site, "person-2", "approver")
    assert f'action="{plan}/approve"' in (await site.browser.get(plan)).text
    assert (await decide(site, plan, "approve")).status_code == 303
    await switch_user(site, "person-1", "operator")
    assert (await decide(site, plan, "start")).status_code == 303
    await advance_runs(site)
    assert await letter_states(site) == ["discarded"] * 11
    body = (await site.browser.get(plan)).text
    assert ("11 discarded." in body, "Undo this plan" in body) == (True, True)
    assert (await decide(site, plan, "undo")).status_code == 303
    assert await letter_states(site) == ["open"] * 11
    assert "Undo this plan" not in (await site.browser.get(plan)).text


async def test_run_with_too_many_failures_halts_with_a_reason(site: ConsoleRig) -> None:
    await add_dead_letters(site, 2)
    plan = await create_plan(site, insist="yes")
    await decide(site, plan, "start")
    await advance_runs(site)
    async with site.site.work.engine.begin() as connection:
        await connection.execute(ITEMS.update().where(ITEMS.c.state == "sent").values(state="failed", code="R103"))
    await advance_runs(site)
    body = (await site.browser.get(plan)).text
    assert "The run halted automatically: 2 of 2 failed again (stage: canary)." in body
    assert "Earlier failures will no longer count towards the limit." in body
    assert "Failed again: R103" in body


async def test_plan_records_are_paginated_and_filtered_by_state(site: ConsoleRig) -> None:
    await add_dead_letters(site, 60)
    plan = await create_plan(site)
    first = (await site.browser.get(plan)).text
    assert ("Next page" in first, "/letter-50" in first, "/letter-51" in first) == (True, True, False)
    second = (await site.browser.get(f"{plan}?after=50")).text
    assert ("/letter-51" in second, "/letter-50" in second, "First page" in second) == (True, False, True)
    assert "/letter-1" not in (await site.browser.get(f"{plan}?state=failed")).text
    for invalid in ("?after=x", "?state=nonsense", "?after=-1"):
        assert (await site.browser.get(plan + invalid)).status_code == 200


async def test_every_decision_is_audited_with_its_reason(site: ConsoleRig) -> None:
    await add_dead_letters(site, 1)
    plan = await create_plan(site)
    assert (await decide(site, plan, "start", why="")).status_code == 422
    await decide(site, plan, "start", why="looked at it")
    await decide(site, plan, "stop", why="enough")
    async with site.site.work.engine.connect() as connection:
        actions = await list_actions(connection, "991", operation=int(plan.rpartition("/")[2]), limit=100)
    entries = [(entry.who, entry.action, entry.why) for entry in actions]
    assert entries == [
        ("person-1", "plan replay", "of a test"),
        ("person-1", "start", "looked at it"),
        ("person-1", "stop", "enough"),
    ]


async def test_viewer_sees_plans_but_no_forms(site: ConsoleRig) -> None:
    await add_dead_letters(site, 1)
    plan = await create_plan(site)
    await switch_user(site, "looks-only", "viewer")
    for path in (plan, RUNS, LIST):
        body = (await site.browser.get(path)).text
        assert f'action="{RUNS}' not in body
    assert "pick-1" not in (await site.browser.get(LIST)).text
    assert f'href="{plan}"' in (await site.browser.get(RUNS)).text
    for invalid in ("0", "999999999", "x", "99999999999999999999999"):
        assert (await site.browser.get(f"{RUNS}/{invalid}")).status_code == 404
