"""The pages of the approvals: what waits, whom it affects, and who may approve or reject it."""

import re
from collections.abc import AsyncIterator, Mapping

import pytest

from tests.service.conftest import Serve
from tests.service.console.web.rig import ConsoleRig, open_console_rig
from tests.support.console.completions import get_page, use_real_services
from tests.support.console.guards import (
    CHECKSUM,
    FILE,
    HOLDS,
    PAGE,
    RESPONSES,
    ROTATION_DAY,
    SUSPENSION,
    TRAINING,
    list_holds,
    stub_hold,
)

DAY_PAGE = f"{PAGE}/upcoming/2026-08-05"
HOLD_PAGE = f"{PAGE}/holds/suspensions"


@pytest.fixture
async def site(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[ConsoleRig]:
    async with open_console_rig(module_database, passwords["console"]) as console:
        console.responses |= RESPONSES
        await console.sign_in("operator")
        yield console


async def test_the_list_has_each_hold_with_a_link_to_its_page(site: ConsoleRig) -> None:
    body = await get_page(site, PAGE)
    for expected in ("212 changes", "Waiting 3 days", f'href="{HOLD_PAGE}"', "sam: 200 rejected. half a file"):
        assert expected in body
    assert ("212 of 4000 people held are not in it" in body, f'/files/{FILE}"' in body) == (True, True)
    assert (await site.audit_events())[1:] == []


async def test_held_leavers_have_what_hr_needs_on_the_page_and_in_a_download(site: ConsoleRig) -> None:
    body = await get_page(site, HOLD_PAGE)
    for expected in ("5.3% of 4,000 active accounts", "Up to 80 a day can be suspended without approval", "Leaver"):
        assert expected in body
    for expected in ("Fern &lt;Placeholder&gt;", "Employee number 20000001", "Ward 7", "Last day 27 February 2026"):
        assert expected in body
    site.responses |= stub_hold("suspensions", 1, SUSPENSION, next="")
    rows = (await site.browser.get(f"{HOLD_PAGE}/download")).text.splitlines()
    assert rows[1].startswith("9000001,20000001,'=Fern <Placeholder>,Ward 7,2026-02-27,leaver,active,suspended,held")
    assert (await site.audit_events())[1:] == [("991", "person-1", "approvals: reveal", "", "")] * 2
    await site.sign_in("viewer")
    body = await get_page(site, HOLD_PAGE)
    assert ("9000001" in body, "Ward 7" in body, "Placeholder" in body) == (False, False, False)
    assert "Your role sees the numbers, but not the people." in body
    assert (await site.browser.get(f"{HOLD_PAGE}/download")).status_code == 403


async def test_rejected_suspensions_are_left_out_of_every_count(site: ConsoleRig) -> None:
    site.responses |= stub_hold("suspensions", 212, SUSPENSION, rejected=199) | list_holds("suspensions", rejected=199)
    assert "13 changes." in await get_page(site, PAGE)
    assert "Approve all 13 undecided changes" in await get_page(site, HOLD_PAGE)
    site.responses |= stub_hold("suspensions-2026-08-05", 28, rejected=2)
    assert "Approve 26 suspensions" in await get_page(site, DAY_PAGE)
    site.responses |= list_holds("suspensions", rejected=212)
    assert "Suspensions: 212 rejected changes" in await get_page(site, PAGE)


async def test_empty_state_differs_from_an_unavailable_service(site: ConsoleRig) -> None:
    site.responses |= {**list_holds(), "ingest/attention/causes": []}
    assert "Nothing is waiting for approval." in await get_page(site, PAGE)
    for route in ("outbound/approvals", "people/approvals/restriction", "ingest/attention/causes"):
        answer, site.responses[route] = site.responses[route], 503
        body, site.responses[route] = await get_page(site, PAGE), answer
        assert f"These services did not respond: {route.partition('/')[0]}." in body
        assert "Nothing is waiting for approval." not in body


async def test_each_row_can_have_its_own_decision(site: ConsoleRig) -> None:
    rows = {"change:1": "approve", "change:2/FIRE": "reject", "change:3": "later", "change:4": "approve"}
    form = {"why": "agreed", "checksum": CHECKSUM, **rows}
    for other in ("reject", "later"):
        contradiction = form | {"change:2/FIRE": "approve", "change:3": other, "decision": "approve"}
        assert (await site.form(PAGE, f"{PAGE}/holds/suspensions", **contradiction)).status_code == 422
    assert (await site.form(PAGE, f"{PAGE}/holds/suspensions", decision="rows", **form)).status_code == 303
    decided = [(route.rpartition("/")[2], body["only"], body["checksum"]) for route, body in site.posted]
    assert decided == [("reject", ["2/FIRE"], CHECKSUM), ("approve", ["1", "4"], CHECKSUM)]


def read_hidden_fields(body: str) -> dict[str, str]:
    form = body.partition(f'<form action="{HOLD_PAGE}"')[2]
    return dict(re.findall(r'<input type="hidden" name="([^"]+)" value="([^"]*)"', form))


@pytest.fixture
def two_pages(site: ConsoleRig) -> ConsoleRig:
    first_page = site.responses.pop("outbound/approvals/suspensions?reveal=true")
    last_page = first_page | {"changes": [TRAINING | {"key": "9000002"}], "next": ""}
    site.responses["outbound/approvals/suspensions?after=more"] = last_page
    return site


async def test_choices_are_kept_from_page_to_page_and_approve_all_does_not_overrule_them(two_pages: ConsoleRig) -> None:
    site, choice = two_pages, {"change:id:9000001": "reject"}
    assert 'name="turn" value="more"' in await get_page(site, HOLD_PAGE)
    body = (await site.form(HOLD_PAGE, f"{HOLD_PAGE}/more", turn="more", checksum=CHECKSUM, **choice)).text
    assert ("9000002" in body, "Next page" in body, "1 to reject" in body) == (True, False, True)
    form = read_hidden_fields(body) | {"why": "agreed"}

    back = await site.browser.post(f"{HOLD_PAGE}/more", data=form | {"turn": ""})
    assert 'name="change:id:9000001" value="reject" checked' in back.text
    assert (await site.browser.post(HOLD_PAGE, data=form | {"decision": "approve"})).status_code == 422
    assert site.posted == []
    await site.browser.post(HOLD_PAGE, data=form | {"decision": "rows", "change:id:9000002": "approve"})
    assert [body["only"] for _, body in site.posted] == [["9000001"], ["9000002"]]


async def test_a_list_that_changes_between_pages_is_shown_from_its_start(two_pages: ConsoleRig) -> None:
    body = (await two_pages.form(HOLD_PAGE, f"{HOLD_PAGE}/more", turn="more", checksum="earlier")).text
    assert ("The list has changed" in body, "9000001" in body, "9000002" in body) == (True, True, False)


@pytest.mark.parametrize("hold_id", HOLDS)
async def test_hold_is_shown_and_decided_by_the_checksum_of_its_list(site: ConsoleRig, hold_id: str) -> None:
    site.responses |= stub_hold(hold_id, 90, checksum="shown", rejected=2)
    page = f"{PAGE}/holds/{hold_id}"
    body = await get_page(site, page)
    for expected in ("88 changes are waiting", "9000002", "&lt;Safety&gt;", 'name="checksum" value="shown"'):
        assert expected in body
    assert ("88 training records out of 4,000 would be withdrawn" in body) == hold_id.endswith("withdrawals")
    for decision in ("approve", "reject"):
        response = await site.form(page, page, decision=decision, why="agreed", checksum="shown")
        sent = {"who": "person-1", "why": "agreed", "checksum": "shown"}
        assert site.posted.pop() == (f"outbound/approvals/{hold_id}/{decision}", sent)
        assert "Your decision has been saved" in await get_page(site, response.headers["location"])


async def test_a_restriction_offers_only_the_answers_that_it_has(site: ConsoleRig) -> None:
    page, hold = f"{PAGE}/holds/restriction", {"id": "restriction", "kind": "restriction", "count": 1}
    for on_rejection in ("It stays.", ""):
        site.responses["people/approvals/restriction"] = hold | {"on_rejection": on_rejection}
        body = await get_page(site, page)
        assert ("Approve it" in body, "Reject it" in body) == (True, bool(on_rejection))


@pytest.mark.parametrize("hold_id", ["go-live-accounts", "plan-1", "recall-1"])
async def test_holds_of_other_pages_cannot_be_decided_here(site: ConsoleRig, hold_id: str) -> None:
    response = await site.form(PAGE, f"{PAGE}/holds/{hold_id}", decision="approve", why="a", checksum=CHECKSUM)
    assert (response.status_code, site.posted) == (404, [])


async def test_releasing_a_file_on_its_page_approves_its_hold(site: ConsoleRig) -> None:
    page = f"/trusts/991/files/{FILE}"
    await site.form(page, page, decision="release", why="agreed", sha256="ab" * 32)
    fields = {"who": "person-1", "why": "agreed", "checksum": "ab" * 32}
    assert site.posted == [(f"ingest/approvals/file-{FILE}/approve", fields)]


async def test_decision_needs_a_choice_and_reason_and_refusals_are_shown(site: ConsoleRig) -> None:
    for fields in ({"why": "a test"}, {"decision": "approve"}, {"decision": "nonsense", "why": "a test"}):
        response = await site.form(PAGE, HOLD_PAGE, checksum=CHECKSUM, **fields)
        assert (response.status_code, "There is a problem" in response.text) == (422, True)
    assert (await site.form(PAGE, HOLD_PAGE, decision="approve", why="a test")).status_code == 422
    assert site.posted == []
    site.responses["POST outbound/approvals/suspensions/approve"] = "none of the changes still waits"
    response = await site.form(PAGE, HOLD_PAGE, decision="approve", why="a test", checksum=CHECKSUM)
    assert (response.status_code, response.text.count('value="a test"')) == (409, 1)


async def test_only_an_operator_decides(site: ConsoleRig) -> None:
    for role in ("viewer", "learning manager", "approver", "auditor"):
        site.browser.cookies.clear()
        await site.sign_in(role)
        assert 'type="radio"' not in await get_page(site, HOLD_PAGE)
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
    assert response.headers["location"] == DAY_PAGE
    assert site.posted == [(f"outbound/{route}/{decision}", {"who": "person-1", "why": "agreed"} | more)]
