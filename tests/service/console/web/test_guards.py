"""The guards page: held suspensions and files, who they affect, and who may release or reject them."""

from collections.abc import AsyncIterator, Mapping
from typing import Any

import pytest

from tests.service.conftest import Serve
from tests.service.console.web.rig import HEALTHY_RESPONSES, ConsoleRig, open_console_rig
from tests.service.console.web.test_completions import get_page, use_real_services

PAGE = "/trusts/991/guards"
FILE = "CS_991_CST_CSF_20260304_00000004.DAT"
(VALID_FILE,) = HEALTHY_RESPONSES["ingest/files"]
HELD_FILE = VALID_FILE | {
    "name": FILE, "status": "held", "code": "F018", "accounted": {}, "sha256": "ab" * 32,
    "reason": "212 of 4000 people held are not in it; it waits for an operator",
}  # fmt: skip
HELD_SUSPENSIONS = {
    "suspensions": 212, "closed_today": 3, "accounts": 4000, "allowed": 80, "held": True,
    "people": [{"person_id": "9000001", "state": "leaver", "closes_on": "2026-03-03"}],
}  # fmt: skip
NO_SUSPENSIONS = HELD_SUSPENSIONS | {"suspensions": 0, "held": False, "people": []}
NO_WITHDRAWALS = {"withdrawals": 0, "records": 4000, "allowed": 80, "items": []}
WITHDRAWAL = {"person_id": "9000002", "key": "k", "competence_name": "Fire <Safety>", "achieved_on": "2026-03-01"}
DAY_PAGE = f"{PAGE}/upcoming/2026-08-05"
ROTATION_DAY = {
    "day": "2026-08-05", "suspensions": 212, "approved": 100, "unapproved": 112, "accounts": 4000, "allowed": 80,
    "held": True,
    "people": [
        {"person_id": "9000003", "state": "employee", "last_day": "2026-08-04", "approved": True},
        {"person_id": "N-17", "state": "non_staff", "last_day": "", "approved": False},
    ],
}  # fmt: skip
QUIET_DAY = ROTATION_DAY | {"day": "2026-09-01", "suspensions": 3, "approved": 0, "unapproved": 3, "held": False}
RESPONSES: dict[str, Any] = {
    "outbound/guards/upcoming-suspensions": [ROTATION_DAY, QUIET_DAY],
    "POST outbound/guards/upcoming-suspensions/approve": {"day": "2026-08-05", "approved": 112},
    "POST outbound/guards/upcoming-suspensions/revoke": {"day": "2026-08-05", "revoked": 100},
    "outbound/guards/withdrawals": {"esr": NO_WITHDRAWALS, "lms": NO_WITHDRAWALS},
    "POST outbound/guards/withdrawals/approve": {"approved": 90},
    "POST outbound/guards/withdrawals/reject": {"rejected": 90, "restoring": 0},
    "ingest/files": [HELD_FILE],
    f"ingest/files/{FILE}": [HELD_FILE | {"offers": ["release", "discard"], "confirmations": []}],
    "outbound/guards": [
        {"day": "2026-03-04", "suspensions": 212, "accounts": 4000, "held_at": "2026-03-04T06:00:00+00:00",
         "released_at": None},
    ],
    "outbound/guards/suspensions": HELD_SUSPENSIONS,
    "outbound/decisions?subject=suspensions": [
        {"subject": "suspensions", "decision": "refuse", "who": "sam", "why": "half a file",
         "at": "2026-03-04T07:00:00+00:00", "details": {"suspensions": 200}},
        {"subject": "suspensions", "decision": "approve", "who": "sam", "why": "rotation",
         "at": "2026-03-03T07:00:00+00:00", "details": {"suspensions": 100, "day": "2026-08-05"}},
    ],
    "POST outbound/guards/suspensions/release": {"released": 212},
    "POST outbound/guards/suspensions/refuse": {"refused": 212},
    f"POST ingest/files/{FILE}/release": {"status": "ready"},
    f"POST ingest/files/{FILE}/discard": {"status": "discarded"},
}  # fmt: skip
"""Service responses after a full file has arrived with many people missing."""


@pytest.fixture
async def site(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[ConsoleRig]:
    async with open_console_rig(module_database, passwords["console"]) as console:
        console.responses |= RESPONSES
        await console.sign_in("operator")
        yield console


async def test_held_suspensions_show_count_share_and_people(site: ConsoleRig) -> None:
    body = await get_page(site, PAGE)
    for expected in (
        "212 accounts",
        "5.3% of 4,000 active accounts",
        "Up to 80 a day can be suspended without approval",
        "9000001",
        "Leaver",
    ):
        assert expected in body
    assert "212 of 4000 people held are not in it" in body
    assert "sam: 200 rejected. half a file" in body


async def test_rejection_is_shown_only_for_the_same_suspensions(site: ConsoleRig) -> None:
    assert "sam rejected these suspensions" not in await get_page(site, PAGE)
    site.responses["outbound/guards/suspensions"] = HELD_SUSPENSIONS | {"suspensions": 200}
    assert "sam rejected these suspensions on 4 March 2026, 7:00am: half a file." in await get_page(site, PAGE)


async def test_held_file_is_listed_however_many_files_followed(site: ConsoleRig) -> None:
    site.responses |= {"ingest/files": [VALID_FILE], "ingest/files?status=held": [HELD_FILE]}
    assert "212 of 4000 people held are not in it" in await get_page(site, PAGE)


async def test_empty_state_differs_from_an_unavailable_service(
    site: ConsoleRig,
) -> None:
    site.responses |= {
        "outbound/guards/suspensions": NO_SUSPENSIONS,
        "outbound/guards": [],
        "ingest/files": [VALID_FILE],
    }
    body = await get_page(site, PAGE)
    for expected in (
        "No suspensions need approval.",
        "No files need approval.",
        "No suspensions have been put on hold before.",
    ):
        assert expected in body
    assert 'type="radio"' not in body
    site.responses |= {"outbound/guards/suspensions": 503, "ingest/files": 503}
    body = await get_page(site, PAGE)
    assert body.count("service did not respond") == 2
    assert "app-part--act" in body


@pytest.mark.parametrize("decision", ["release", "refuse"])
async def test_suspension_decision_sends_the_user_and_expected_count(site: ConsoleRig, decision: str) -> None:
    response = await site.form(PAGE, f"{PAGE}/suspensions", decision=decision, why="agreed", expected="212")
    assert (response.status_code, response.headers["location"]) == (303, f"{PAGE}?done={decision}")
    fields = {"who": "person-1", "why": "agreed", "expected": 212}
    assert site.posted == [(f"outbound/guards/suspensions/{decision}", fields)]
    assert (await site.audit_events())[-1] == ("991", "person-1", f"guards: {decision}", "", "agreed")
    assert "Done" in await get_page(site, f"{PAGE}?done={decision}")


@pytest.mark.parametrize("system", ["esr", "lms"])
@pytest.mark.parametrize("decision", ["approve", "reject"])
async def test_held_withdrawals_are_shown_and_decided(site: ConsoleRig, system: str, decision: str) -> None:
    held = NO_WITHDRAWALS | {"withdrawals": 90, "items": [WITHDRAWAL]}
    site.responses["outbound/guards/withdrawals"] = RESPONSES["outbound/guards/withdrawals"] | {system: held}
    body = await get_page(site, PAGE)
    assert "90 training records out of 4,000 would be withdrawn" in body
    assert "Fire &lt;Safety&gt;" in body
    assert f'name="system" value="{system}">\n    <input type="hidden" name="expected" value="90"' in body
    fields = {"system": system, "decision": decision, "expected": "90"}
    assert (await site.form(PAGE, f"{PAGE}/withdrawals", **fields)).status_code == 422
    response = await site.form(PAGE, f"{PAGE}/withdrawals", why="agreed", **fields)
    assert "The withdrawals have been" in await get_page(site, response.headers["location"])
    sent = {"who": "person-1", "why": "agreed", "system": system, "expected": 90}
    assert site.posted == [(f"outbound/guards/withdrawals/{decision}", sent)]
    assert (await site.audit_events())[-1][2] == f"guards: {decision}"


@pytest.mark.parametrize("decision", ["release", "discard"])
async def test_held_file_is_released_or_discarded_by_checksum(site: ConsoleRig, decision: str) -> None:
    form_data = {"decision": decision, "why": "agreed", "sha256": "ab" * 32, "place": "file-1"}
    response = await site.form(PAGE, f"{PAGE}/files/{FILE}", **form_data)
    assert response.headers["location"] == f"{PAGE}?done=file-{decision}"
    fields = {"who": "person-1", "why": "agreed", "sha256": "ab" * 32}
    assert site.posted == [(f"ingest/files/{FILE}/{decision}", fields)]
    assert (await site.audit_events())[-1][2] == f"guards: {decision} file"


async def test_a_held_file_that_only_waits_for_another_is_not_offered_for_release(site: ConsoleRig) -> None:
    site.responses[f"ingest/files/{FILE}"] = [HELD_FILE | {"offers": ["discard"], "confirmations": []}]
    assert "No files need approval." in await get_page(site, PAGE)


async def test_decision_needs_a_choice_and_reason_and_refusals_are_shown(site: ConsoleRig) -> None:
    for path in ("suspensions", f"files/{FILE}"):
        for fields in ({"why": "a test"}, {"decision": "release"}, {"decision": "nonsense", "why": "a test"}):
            response = await site.form(PAGE, f"{PAGE}/{path}", **fields)
            assert (response.status_code, "There is a problem" in response.text) == (422, True)
    assert site.posted == []
    site.responses["POST outbound/guards/suspensions/release"] = "there are not 212 suspensions waiting: look again"
    site.responses[f"POST ingest/files/{FILE}/release"] = "file is complete; release is not possible"
    for path in ("suspensions", f"files/{FILE}"):
        response = await site.form(PAGE, f"{PAGE}/{path}", decision="release", why="a test", expected="212")
        assert response.status_code == 409
    assert "File is complete; release is not possible" in response.text


async def test_only_an_operator_decides(site: ConsoleRig) -> None:
    for role in ("viewer", "learning manager", "approver", "auditor"):
        site.browser.cookies.clear()
        await site.sign_in(role)
        assert 'type="radio"' not in await get_page(site, PAGE)
        response = await site.form(PAGE, f"{PAGE}/suspensions", decision="release", why="a test", expected="212")
        assert response.status_code == 403
        fields = {"system": "esr", "decision": "approve", "why": "a test", "expected": "90"}
        assert (await site.form(PAGE, f"{PAGE}/withdrawals", **fields)).status_code == 403
        assert 'type="radio"' not in await get_page(site, DAY_PAGE)
        assert (await site.form(PAGE, DAY_PAGE, **fields)).status_code == 403
    assert site.posted == []


async def test_page_works_against_the_real_outbound_and_ingest(serve: Serve, site: ConsoleRig) -> None:
    async with serve("outbound") as outbound, serve("ingest") as ingest:
        use_real_services(site, outbound=outbound.client, ingest=ingest.client)
        body = await get_page(site, PAGE)
        assert ("No suspensions need approval." in body, "No files need approval." in body) == (True, True)
        for decision in ("release", "refuse"):
            response = await site.form(PAGE, f"{PAGE}/suspensions", decision=decision, why="a test", expected="5")
            assert (response.status_code, "The number of suspensions on hold is not 5" in response.text) == (409, True)
        assert "No suspensions are known for the next 90 days." in body
        assert "No suspensions are coming up on this day." in await get_page(site, DAY_PAGE)
        response = await site.form(PAGE, f"{PAGE}/upcoming/2099-01-01", decision="approve", why="a test", expected="5")
        assert (response.status_code, "No suspensions on 2099-01-01 need approval" in response.text) == (409, True)
        assert "No withdrawals from ESR need approval." in body
        fields = {"system": "lms", "decision": "reject", "why": "a test", "expected": "5"}
        response = await site.form(PAGE, f"{PAGE}/withdrawals", **fields)
        assert (response.status_code, "The number of withdrawals on hold is not 5" in response.text) == (409, True)
        response = await site.form(PAGE, f"{PAGE}/files/{FILE}", decision="release", why="a test", sha256="")
        assert (response.status_code, "0 files in trust 991 match" in response.text) == (409, True)


async def test_upcoming_days_and_their_people_are_shown(site: ConsoleRig) -> None:
    body = await get_page(site, PAGE)
    for expected in (DAY_PAGE, "Would be held", "Within the limit", "100 approved in advance for 5 August 2026"):
        assert expected in body
    body = await get_page(site, DAY_PAGE)
    for expected in ("9000003", "4 August 2026", "Approve 112 suspensions", "Take back the approval of 100"):
        assert expected in body
    assert "Next page" not in body
    people = [{"person_id": str(n), "state": "leaver", "last_day": "", "approved": False} for n in range(101)]
    site.responses["outbound/guards/upcoming-suspensions"] = [ROTATION_DAY | {"people": people}]
    assert f"{DAY_PAGE}?after=99" in await get_page(site, DAY_PAGE)
    assert (await site.browser.get(f"{PAGE}/upcoming/2026-02-30")).status_code == 404


@pytest.mark.parametrize(("decision", "more"), [("approve", {"expected": 112}), ("revoke", {})])
async def test_decision_on_an_upcoming_day_is_sent_and_audited(site: ConsoleRig, decision: str, more: Any) -> None:
    for fields in ({"why": "agreed"}, {"decision": decision, "expected": "112"}):
        assert (await site.form(DAY_PAGE, DAY_PAGE, **fields)).status_code == 422
    response = await site.form(DAY_PAGE, DAY_PAGE, decision=decision, why="agreed", expected="112")
    assert response.headers["location"] == f"{DAY_PAGE}?done={decision}"
    sent = {"who": "person-1", "why": "agreed", "day": "2026-08-05"} | more
    assert site.posted == [(f"outbound/guards/upcoming-suspensions/{decision}", sent)]
    assert (await site.audit_events())[-1][2].startswith(f"guards: {decision} ")
