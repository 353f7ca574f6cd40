"""Duplicate people pages: comparing two ESR records field by field, deciding, and undoing a decision."""

from collections.abc import AsyncIterator, Mapping
from typing import Any

import pytest

from services.people import views
from services.people.schema import SCHEMA
from shared.contracts.staff.people import PairQuery
from shared.db.facts import FactStore
from tests.service.conftest import Serve
from tests.service.console.web.rig import ConsoleRig, open_console_rig
from tests.service.people.rig import VPD, PeopleRig, application, people_rigs, person
from tests.support.audit import read_entries
from tests.support.console.completions import get_page, use_real_services
from tests.support.console.duplicates import (
    DECIDED,
    FIRST_ID,
    PAGE,
    PAIR,
    PEOPLE,
    RESPONSES,
    REVEALED,
    SECOND_ID,
    UNMASKED,
)

PAIR_FORM = {"one": FIRST_ID, "other": SECOND_ID}


@pytest.fixture
async def site(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[ConsoleRig]:
    async with open_console_rig(module_database, passwords["console"]) as console:
        console.responses |= RESPONSES
        await console.sign_in("operator")
        yield console


async def test_pairs_are_listed_by_state_with_no_person_id_in_urls(site: ConsoleRig) -> None:
    body = await get_page(site, PAGE)
    assert ("Matching fields" in body, "birth date, NI number" in body, "applicant" in body) == (True, True, True)
    urls = [part.partition('"')[0] for word in ("href", "action") for part in body.split(f'{word}="')[1:]]
    assert not any(FIRST_ID in url or SECOND_ID in url for url in urls)
    assert "sam: asked her" in await get_page(site, f"{PAGE}?state=same")
    await get_page(site, f"{PAGE}?state=nonsense", 404)
    site.responses["people/duplicates"] = []
    assert "<p>No duplicates found.</p>" in await get_page(site, f"{PAGE}?state=gone")
    site.responses["people/duplicates"] = 503
    assert "The people service did not respond." in await get_page(site, PAGE, 503)


async def test_list_is_paginated_by_a_form(site: ConsoleRig) -> None:
    many = [PAIR | {"person_id": f"{number:07}"} for number in range(51)]
    site.responses |= {"people/duplicates": many, f"people/duplicates?after=0000049~{SECOND_ID}": [PAIR]}
    body = await get_page(site, PAGE)
    assert (body.count(">Compare<"), f'value="0000049~{SECOND_ID}"' in body) == (50, True)
    next_page = await site.form(PAGE, PAGE, state="open", after=f"0000049~{SECOND_ID}")
    assert (next_page.status_code, next_page.text.count(">Compare<"), "First page" in next_page.text) == (200, 1, True)


async def test_pair_is_shown_masked_side_by_side_with_esr_guidance(site: ConsoleRig) -> None:
    body = (await site.form(PAGE, f"{PAGE}/pair", **PAIR_FORM)).text
    assert (body.count(">hidden<"), body.count(">Match<")) == (8, 2)
    assert not any(value in body for value in UNMASKED.values())
    assert "can only be ended or corrected in ESR" in body
    assert body.count(">View data<") == 2
    assert 'value="undo"' not in body
    assert (await site.form(PAGE, f"{PAGE}/pair", one=FIRST_ID)).status_code == 422
    assert (await site.form(PAGE, f"{PAGE}/pair", one=FIRST_ID, other="7")).status_code == 404


async def test_revealing_a_field_needs_a_reason_and_is_audited_for_both(site: ConsoleRig) -> None:
    for fields in ({"field": "last_name", "why": " "}, {"field": "nothing", "why": "a test"}, {"why": "a test"}):
        response = await site.form(PAGE, f"{PAGE}/reveal", **PAIR_FORM, **fields)
        assert (response.status_code, "Placeholder" in response.text) == (422, False)
    assert "revealed" not in [event[2] for event in await site.audit_events()]
    response = await site.form(PAGE, f"{PAGE}/reveal", **PAIR_FORM, field="last_name", why="compares the names")
    assert ("Placeholder" in response.text, "Different" in response.text, "Fern" in response.text) == (
        True,
        True,
        False,
    )
    assert response.text.count(">hidden<") == 6
    entry = (await read_entries(site.site.work.engine))[-1]
    assert (entry.action, entry.columns, entry.why) == ("revealed", ["last_name"], "compares the names")
    assert (len(entry.people), FIRST_ID in str(entry), SECOND_ID in str(entry)) == (2, False, False)


@pytest.mark.parametrize("decision", ["same", "different"])
async def test_decision_is_sent_as_the_signed_in_user(site: ConsoleRig, decision: str) -> None:
    for fields in ({"decision": "", "why": "a test"}, {"decision": "undo", "why": "a test"}, {"decision": decision}):
        assert (await site.form(PAGE, f"{PAGE}/decide", **PAIR_FORM, **fields)).status_code == 422
    assert site.posted == []
    response = await site.form(PAGE, f"{PAGE}/decide", **PAIR_FORM, decision=decision, why="asked her")
    assert (response.status_code, response.headers["location"]) == (303, PAGE)
    fields = {"who": "person-1", "decision": decision, "why": "asked her"}
    assert site.posted == [(f"people/duplicates/{FIRST_ID}/{SECOND_ID}", fields)]
    assert "Done" in await get_page(site, PAGE)


async def test_undo_is_offered_and_a_refusal_is_shown(site: ConsoleRig) -> None:
    site.responses[f"people/duplicates/{FIRST_ID}/{SECOND_ID}"] = DECIDED
    body = (await site.form(PAGE, f"{PAGE}/pair", **PAIR_FORM)).text
    assert ("Decided by sam" in body, 'value="same"' in body, 'value="undo"' in body) == (True, False, True)
    site.responses[f"POST people/duplicates/{FIRST_ID}/{SECOND_ID}"] = (
        "there is no decision to undo for these 2 records"
    )
    response = await site.form(PAGE, f"{PAGE}/decide", **PAIR_FORM, decision="undo", why="a test")
    assert (response.status_code, "There is no decision to undo for these 2 records" in response.text) == (409, True)


@pytest.mark.parametrize("role", ["viewer", "learning manager", "approver", "auditor"])
async def test_only_operators_see_and_decide(site: ConsoleRig, role: Any) -> None:
    site.browser.cookies.clear()
    await site.sign_in(role)
    await get_page(site, PAGE, 403)
    form = "/trusts/991/tonight"
    assert PAGE not in await get_page(site, form)
    for path in ("pair", "reveal", "decide"):
        fields = PAIR_FORM | {"field": "last_name", "why": "a test", "decision": "same"}
        assert (await site.form(form, f"{PAGE}/{path}", **fields)).status_code == 403
    assert site.posted == []


async def test_pages_work_against_the_real_people_service(serve: Serve, site: ConsoleRig) -> None:
    async with serve("people") as people:
        use_real_services(site, people=people.client)
        assert "<p>No duplicates found.</p>" in await get_page(site, PAGE)
        assert (await site.form(PAGE, PAGE, state="same", after=f"{FIRST_ID}~{SECOND_ID}")).status_code == 200
        assert (await site.form(PAGE, f"{PAGE}/pair", **PAIR_FORM)).status_code == 404


async def test_stubbed_pair_has_the_same_shape_as_a_real_one(database: str, passwords: Mapping[str, str]) -> None:
    fields = {"last_name": "Placeholder", "date_of_birth": "1990-02-01", "ni_number": "QQ123456A"}
    async with people_rigs(database, passwords) as rigs:
        rig: PeopleRig = rigs[0]
        await rig.process(
            *(person(person_id, **fields) for person_id in ("1", "2", "3")),
            person("9", "APL", **fields),
            application("9"),
        )
        async with rig.work.engine.connect() as connection:
            facts = FactStore(SCHEMA)
            all_pairs = await views.list_duplicates(connection, facts, VPD, "open", 100, reveal=False)
            first = await views.list_duplicates(connection, facts, VPD, "open", 4, reveal=False)
            cursor = f"{first[-1].person_id}~{first[-1].other_person_id}"
            rest = await views.list_duplicates(connection, facts, VPD, "open", 100, reveal=False, after=cursor)
            revealed = await views.get_duplicate(connection, facts, VPD, "2", "1", PairQuery(reveal=True))
    assert (len(all_pairs), first + rest) == (6, all_pairs)
    assert all_pairs[0].to_json().keys() == PAIR.keys()
    assert all_pairs[0].people[0].to_json().keys() == PEOPLE[0].keys()
    assert revealed is not None
    assert revealed.people[0].to_json().keys() == REVEALED["people"][0].keys()
    assert "Placeholder" not in str(all_pairs)


async def test_pair_with_another_trust_shows_one_record_and_is_decided_for_both(site: ConsoleRig) -> None:
    shared = PAIR | {"people": PEOPLE[:1], "other_trust": "992"}
    site.responses |= {
        "people/duplicates": [shared],
        f"people/duplicates/{FIRST_ID}/{SECOND_ID}": 404,
        f"people/duplicates/{FIRST_ID}/{SECOND_ID}?other_trust=992": shared,
    }
    hidden_field, form = 'name="other_trust" value="992"', PAIR_FORM | {"other_trust": "992"}
    listed = await get_page(site, PAGE)
    assert ("at trust 992" in listed, hidden_field in listed) == (True, True)
    body = (await site.form(PAGE, f"{PAGE}/pair", **form)).text
    assert (body.count(">hidden<"), body.count(">View data<"), hidden_field in body) == (4, 1, True)
    assert (await site.form(PAGE, f"{PAGE}/pair", **PAIR_FORM, other_trust="x")).status_code == 422
    response = await site.form(PAGE, f"{PAGE}/decide", **form, decision="same", why="asked her")
    assert site.posted[-1][1]["other_trust"] == "992"
    assert "share one account" in await get_page(site, response.headers["location"])
