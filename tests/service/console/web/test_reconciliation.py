"""The reconciliation page: the summary, held repairs, the list of differences, and who may decide."""

from collections.abc import AsyncIterator, Mapping

import pytest

from services.console.web.pages.accounts.reconciliation import PAGE_SIZE
from tests.service.console.web.rig import ConsoleRig, open_console_rig
from tests.support.console.completions import get_page
from tests.support.console.reconciliation import ENTRY, PAGE, RESPONSES, RUN, SUMMARY


@pytest.fixture
async def site(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[ConsoleRig]:
    async with open_console_rig(module_database, passwords["console"]) as console:
        console.responses |= RESPONSES
        await console.sign_in("operator")
        yield console


async def test_page_shows_the_summary_the_held_repairs_and_each_difference(site: ConsoleRig) -> None:
    body = await get_page(site, PAGE)
    for expected in (SUMMARY, "5,120 repairs", "9000002", "5 January 2026", "In the LMS: 2 February 2026"):
        assert expected in body
    assert "/approvals/holds/repairs" in body


async def test_page_shows_a_rejection_and_the_name_of_evidence(site: ConsoleRig) -> None:
    rejection = {"decision": "reject", "who": "a.nother", "why": "It is the test site"}
    site.responses["outbound/reconciliation"] = RESPONSES["outbound/reconciliation"] | {
        "rejection": rejection,
        "held": 0,
    }
    site.responses["outbound/reconciliation/differences"] = [ENTRY | {"kind": "evidence", "name": "Blood <b>"}]
    body = await get_page(site, PAGE)
    for expected in ("a.nother rejected <a", "It is the test site", "Blood &lt;b&gt;"):
        assert expected in body


async def test_lms_that_cannot_be_read_is_not_green(site: ConsoleRig) -> None:
    training = {"verified": False, "reason": "driver files cannot read training"}
    site.responses["outbound/reconciliation"] = {"latest": RUN | {"training": training}}
    body = await get_page(site, PAGE)
    assert "Training was not verified: driver files cannot read training" in body
    assert "No issues" not in body


@pytest.mark.parametrize(
    ("form", "fields", "route", "sent"),
    [
        ("run", {"mode": "repair"}, "reconciliation/runs", {"dry_run": False}),
        ("run", {"mode": "dry-run"}, "reconciliation/runs", {"dry_run": True}),
        (
            "differences",
            {"decision": "accept", "selection": "77aa"},
            "reconciliation/differences/decision",
            {"decision": "accept", "id": "77aa", "expected": 1},
        ),
        (
            "differences",
            {"decision": "repair", "selection": "2:copy-redated"},
            "reconciliation/differences/decision",
            {"decision": "repair", "code": "copy-redated", "expected": 2},
        ),
    ],
)
async def test_action_needs_a_reason_and_a_role(site: ConsoleRig, form, fields, route, sent) -> None:
    assert (await site.form(PAGE, f"{PAGE}/{form}", **fields)).status_code == 422
    assert (await site.form(PAGE, f"{PAGE}/{form}", why="restored", **fields)).status_code == 303
    await site.sign_in("viewer")
    assert (await site.form(PAGE, f"{PAGE}/{form}", why="restored", **fields)).status_code == 403
    ((path, body),) = site.posted
    assert path == f"outbound/{route}"
    assert body.items() >= (sent | {"who": "person-1", "why": "restored"}).items()


@pytest.mark.parametrize(
    ("form", "fields"),
    [
        ("differences", {"decision": "accept"}),
        ("differences", {"selection": "77aa"}),
    ],
)
async def test_incomplete_form_is_shown_again(site: ConsoleRig, form, fields) -> None:
    assert (await site.form(PAGE, f"{PAGE}/{form}", why="restored", **fields)).status_code == 422
    assert site.posted == []


async def test_refusal_is_shown(site: ConsoleRig) -> None:
    site.responses["POST outbound/reconciliation/runs"] = "the trust has no such LMS"
    response = await site.form(PAGE, f"{PAGE}/run", why="restored")
    assert (response.status_code, "no such LMS" in response.text) == (409, True)


async def test_long_list_is_paged_without_person_ids_in_urls(site: ConsoleRig) -> None:
    entries = [ENTRY | {"person_id": f"8{index:06}", "cursor": f"8{index:06}/a"} for index in range(PAGE_SIZE + 1)]
    cursor = entries[-2]["cursor"]
    site.responses["outbound/reconciliation/differences"] = entries
    site.responses[f"outbound/reconciliation/differences?after={cursor}"] = entries[-1:]
    body = await get_page(site, PAGE)
    assert f'name="after" value="{cursor}"' in body
    assert entries[-1]["person_id"] not in body
    assert entries[-1]["person_id"] in (await site.form(PAGE, PAGE, after=cursor)).text
