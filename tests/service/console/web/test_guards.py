"""The guards page: held suspensions and files, who they affect, and who may release or reject them."""

from collections.abc import AsyncIterator, Mapping

import pytest

from tests.service.conftest import Serve
from tests.service.console.web.rig import ConsoleRig, open_console_rig
from tests.support.console.completions import get_page, use_real_services
from tests.support.console.guards import (
    CHECKSUM,
    FILE,
    HELD_FILE,
    HOLDS,
    PAGE,
    RESPONSES,
    ROTATION_DAY,
    SUSPENSION,
    TRAINING,
    VALID_FILE,
    list_holds,
    stub_hold,
)

DAY_PAGE = f"{PAGE}/upcoming/2026-08-05"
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
        "Fern &lt;Placeholder&gt;",
        "Ward 7",
        "Waiting 3 days",
        "Leaver",
    ):
        assert expected in body
    assert "212 of 4000 people held are not in it" in body
    assert "sam: 200 rejected. half a file" in body


async def test_rejected_suspensions_are_left_out_of_the_decision(site: ConsoleRig) -> None:
    site.responses |= stub_hold("suspensions", 212, SUSPENSION, rejected=199)
    assert "Approve all 13 undecided changes" in await get_page(site, PAGE)
    site.responses |= stub_hold("suspensions", 212, SUSPENSION, rejected=212)
    assert "Account suspensions: 212 rejected changes" in await get_page(site, PAGE)


async def test_held_file_is_listed_however_many_files_followed(site: ConsoleRig) -> None:
    site.responses |= {"ingest/files": [VALID_FILE], "ingest/files?status=held": [HELD_FILE]}
    assert "212 of 4000 people held are not in it" in await get_page(site, PAGE)


async def test_empty_state_differs_from_an_unavailable_service(
    site: ConsoleRig,
) -> None:
    site.responses |= {**list_holds(), "outbound/guards": [], "ingest/files": [VALID_FILE]}
    body = await get_page(site, PAGE)
    assert ("Nothing is waiting for approval." in body, 'type="radio"' in body) == (True, False)
    assert (await site.audit_events())[1:] == []
    for route in ("outbound/approvals", "outbound/matches", "ingest/files", "competency/mappings"):
        answer, site.responses[route] = site.responses[route], 503
        body, site.responses[route] = await get_page(site, PAGE), answer
        assert f"These services did not respond: {route.partition('/')[0]}." in body
        assert "Nothing is waiting for approval." not in body


async def test_names_are_for_those_with_the_right_and_are_audited(site: ConsoleRig) -> None:
    await get_page(site, PAGE)
    assert (await site.audit_events())[1:] == [("991", "person-1", "approvals: reveal", "", "")]
    await site.sign_in("viewer")
    body = await get_page(site, PAGE)
    assert ("9000001" in body, "Ward 7" in body, "Placeholder" in body) == (False, False, False)
    assert "Your role sees the numbers, but not the people." in body


async def test_each_row_can_have_its_own_decision(site: ConsoleRig) -> None:
    rows = {"change:1": "approve", "change:2/FIRE": "reject", "change:3": "later", "change:4": "approve"}
    form = {"why": "agreed", "checksum": CHECKSUM, **rows}
    for other in ("reject", "later"):
        contradiction = form | {"change:2/FIRE": "approve", "change:3": other, "decision": "approve"}
        assert (await site.form(PAGE, f"{PAGE}/holds/suspensions", **contradiction)).status_code == 422
    assert (await site.form(PAGE, f"{PAGE}/holds/suspensions", decision="rows", **form)).status_code == 303
    decided = [(route.rpartition("/")[2], body["only"], body["checksum"]) for route, body in site.posted]
    assert decided == [("reject", ["2/FIRE"], CHECKSUM), ("approve", ["1", "4"], CHECKSUM)]


async def test_a_long_hold_is_paged_without_person_ids_in_the_address(site: ConsoleRig) -> None:
    assert 'name="after" value="more"' in await get_page(site, f"{PAGE}/holds/suspensions")
    del site.responses["outbound/approvals/suspensions?reveal=true"]
    last_page = site.responses["outbound/approvals/suspensions"] | {"changes": [TRAINING], "next": ""}
    site.responses["outbound/approvals/suspensions?after=more"] = last_page
    body = (await site.form(PAGE, f"{PAGE}/holds/suspensions/more", after="more")).text
    assert ("9000002" in body, "Next page" in body) == (True, False)


@pytest.mark.parametrize("hold_id", HOLDS)
async def test_hold_is_shown_and_decided_by_the_checksum_of_its_list(site: ConsoleRig, hold_id: str) -> None:
    site.responses |= stub_hold(hold_id, 90, checksum="shown") | list_holds(hold_id)
    body, action = await get_page(site, PAGE), f"{PAGE}/holds/{hold_id}"
    section = body.partition(f'aria-labelledby="{hold_id}"')[2].partition("</section>")[0]
    for expected in ("First 1 of 90 changes", "9000002", "&lt;Safety&gt;", action, 'name="checksum" value="shown"'):
        assert expected in section
    assert ("90 training records out of 4,000 would be withdrawn" in section) == hold_id.endswith("withdrawals")
    for decision in ("approve", "reject"):
        response = await site.form(PAGE, action, decision=decision, why="agreed", checksum="shown")
        sent = {"who": "person-1", "why": "agreed", "checksum": "shown"}
        assert site.posted.pop() == (f"outbound/approvals/{hold_id}/{decision}", sent)
        assert "Your decision has been saved" in await get_page(site, response.headers["location"])


async def test_holds_of_other_pages_cannot_be_decided_here(site: ConsoleRig) -> None:
    response = await site.form(PAGE, f"{PAGE}/holds/go-live-accounts", decision="approve", why="a", checksum=CHECKSUM)
    assert (response.status_code, site.posted) == (404, [])


@pytest.mark.parametrize("decision", ["release", "discard"])
async def test_held_file_is_released_or_discarded_by_checksum(site: ConsoleRig, decision: str) -> None:
    form_data = {"decision": decision, "why": "agreed", "sha256": "ab" * 32, "place": "file-1"}
    response = await site.form(PAGE, f"{PAGE}/files/{FILE}", **form_data)
    assert response.headers["location"] == f"{PAGE}?done=file-{decision}"
    fields = {"who": "person-1", "why": "agreed", "sha256": "ab" * 32}
    assert site.posted == [(f"ingest/files/{FILE}/{decision}", fields)]


async def test_a_held_file_that_only_waits_for_another_is_not_offered_for_release(site: ConsoleRig) -> None:
    site.responses[f"ingest/files/{FILE}"] = [HELD_FILE | {"offers": ["discard"], "confirmations": []}]
    assert FILE not in await get_page(site, PAGE)


async def test_decision_needs_a_choice_and_reason_and_refusals_are_shown(site: ConsoleRig) -> None:
    forms = {"holds/suspensions": "approve", f"files/{FILE}": "release"}
    for path, decision in forms.items():
        for fields in ({"why": "a test"}, {"decision": decision}, {"decision": "nonsense", "why": "a test"}):
            response = await site.form(PAGE, f"{PAGE}/{path}", checksum=CHECKSUM, **fields)
            assert (response.status_code, "There is a problem" in response.text) == (422, True)
    assert (await site.form(PAGE, f"{PAGE}/holds/suspensions", decision="approve", why="a test")).status_code == 422
    assert site.posted == []
    site.responses["POST outbound/approvals/suspensions/approve"] = "none of the changes still waits"
    site.responses[f"POST ingest/files/{FILE}/release"] = "file is complete; release is not possible"
    for path, decision in forms.items():
        response = await site.form(PAGE, f"{PAGE}/{path}", decision=decision, why="a test", checksum=CHECKSUM)
        assert response.status_code == 409
    assert "File is complete; release is not possible" in response.text
    assert response.text.count('value="a test"') == 1


async def test_only_an_operator_decides(site: ConsoleRig) -> None:
    for role in ("viewer", "learning manager", "approver", "auditor"):
        site.browser.cookies.clear()
        await site.sign_in(role)
        assert 'type="radio"' not in await get_page(site, PAGE)
        fields = {"decision": "approve", "why": "a test", "checksum": CHECKSUM}
        for hold_id in HOLDS:
            assert (await site.form(PAGE, f"{PAGE}/holds/{hold_id}", **fields)).status_code == 403
        assert 'type="radio"' not in await get_page(site, DAY_PAGE)
        assert (await site.form(PAGE, DAY_PAGE, **fields)).status_code == 403
    assert site.posted == []


async def test_page_works_against_the_real_outbound_and_ingest(serve: Serve, site: ConsoleRig) -> None:
    async with serve("outbound") as outbound, serve("ingest") as ingest:
        use_real_services(site, outbound=outbound.relayed, ingest=ingest.relayed)
        body = await get_page(site, PAGE)
        assert "Nothing is waiting for approval." in body
        for path in (*(f"holds/{hold_id}" for hold_id in HOLDS), "upcoming/2099-01-01"):
            response = await site.form(PAGE, f"{PAGE}/{path}", decision="approve", why="a test", checksum=CHECKSUM)
            assert (response.status_code, "has had no such checksum" in response.text) == (409, True)
        assert "No suspensions are coming up on this day." in await get_page(site, DAY_PAGE)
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


@pytest.mark.parametrize(
    ("decision", "route", "more"),
    [
        ("approve", "approvals/suspensions-2026-08-05", {"checksum": CHECKSUM}),
        ("revoke", "guards/upcoming-suspensions", {"day": "2026-08-05"}),
    ],
)
async def test_decision_on_an_upcoming_day_is_sent(site: ConsoleRig, decision, route, more) -> None:
    assert f'name="checksum" value="{CHECKSUM}"' in await get_page(site, DAY_PAGE)
    for fields in ({"why": "agreed"}, {"decision": decision}, {"decision": "reject", "why": "agreed"}):
        assert (await site.form(DAY_PAGE, DAY_PAGE, checksum=CHECKSUM, **fields)).status_code == 422
    response = await site.form(DAY_PAGE, DAY_PAGE, decision=decision, why="agreed", checksum=CHECKSUM)
    assert response.headers["location"] == f"{DAY_PAGE}?done={decision}"
    assert site.posted == [(f"outbound/{route}/{decision}", {"who": "person-1", "why": "agreed"} | more)]
