"""Account matching pages: side-by-side comparison, revealing single fields, deciding, and undoing a link."""

from collections.abc import Mapping
from pathlib import Path

from services.console.web.pages.accounts.matches import MASK
from services.outbound.store import decision_store
from shared.contracts.lms.accounts import MATCH_REASONS as REASONS
from shared.identity import describe_contradictions
from tests.service.conftest import Serve
from tests.service.console.web.rig import ConsoleRig
from tests.service.outbound.bench import VPD, outbound_bench
from tests.support.console.completions import get_page, use_real_services
from tests.support.console.matches import (
    HIDDEN,
    LINKED,
    PAGE,
    PENDING_MATCH,
    PERSON,
    PERSONAL,
    site,
)
from tests.support.outbound.links import BY_NI, FERN, add_existing_account, open_matches

__all__ = ["site"]


async def find_link(site: ConsoleRig, fragment: str = "") -> str:
    """Return the first link below the matches page that contains ``fragment``."""
    body = await get_page(site, PAGE)
    urls = [part.partition('"')[0] for part in body.split('href="')[1:]]
    lists = (f"{PAGE}/spreadsheet", f"{PAGE}/unmatched")
    return next(url for url in urls if url.startswith(f"{PAGE}/") and url not in lists and fragment in url)


async def test_matches_are_listed_with_reasons_and_no_person_id_in_urls(site: ConsoleRig) -> None:
    body = await get_page(site, PAGE)
    assert ("1 person needs a decision" in body, REASONS["name-differs"] in body) == (True, True)
    links = [part.partition('"')[0] for part in body.split('href="')[1:]]
    assert not any(PERSON in url or "9000002" in url for url in links)
    site.responses["outbound/matches"] = []
    site.responses["outbound/decisions"] = 503
    body = await get_page(site, PAGE)
    assert "There are no accounts to match." in body
    assert "The outbound service did not respond" in body


async def test_values_are_masked_side_by_side_with_matches_marked(site: ConsoleRig) -> None:
    body = await get_page(site, await find_link(site))
    assert not any(value in body for value in PERSONAL)
    assert body.count(">hidden") == 4 + 6
    assert body.count(">Match<") == 2
    await get_page(site, f"{PAGE}/{'0' * 32}", 404)


async def test_reveal_shows_one_field_of_the_person_and_each_account(site: ConsoleRig) -> None:
    page = await find_link(site)
    for fields in ({"field": "last_name", "why": " "}, {"field": "nothing", "why": "a test"}, {"why": "a test"}):
        response = await site.form(page, f"{page}/reveal", **fields)
        assert (response.status_code, any(value in response.text for value in PERSONAL)) == (422, False)
    assert "revealed" not in [event[2] for event in await site.audit_events()]
    response = await site.form(page, f"{page}/reveal", field="last_name", why="compares the names")
    assert all(value in response.text for value in ("Placeholder", "Exemplar", "Different"))
    assert not any(value in response.text for value in ("1990-02-01", "QQ123456A", "QQ123456B", "fern@trust.example"))
    assert (await site.audit_events())[-1] == ("991", "person-1", "revealed", "last_name", "compares the names")
    assert "Different" not in await get_page(site, page)


async def test_link_or_new_account_is_decided_as_the_signed_in_user(site: ConsoleRig) -> None:
    page = await find_link(site)
    for decision, expected in (("link:18", ("link", "18")), ("new", ("new", ""))):
        response = await site.form(page, f"{page}/decide", decision=decision, why="asked them")
        assert (response.status_code, response.headers["location"]) == (303, PAGE)
        path, body = site.posted[-1]
        assert path == f"outbound/matches/{PERSON}/decision"
        assert body == {"who": "person-1", "decision": expected[0], "why": "asked them", "lms_id": expected[1]}
    assert (await site.read_done(response)).startswith("None of the accounts were linked.")


async def test_contradiction_is_shown_with_a_box_that_confirms_only_that_account(site: ConsoleRig) -> None:
    page = await find_link(site)
    site.responses[f"POST outbound/matches/{PERSON}/decision"] = describe_contradictions({"birth_date"})
    response = await site.form(page, f"{page}/decide", decision="link:18", why="a test")
    assert 'name="confirm" type="checkbox" value="link:18"' in response.text
    for choice in ("link:17", "link:18"):
        await site.form(page, f"{page}/decide", decision=choice, why="a test", confirm="link:18")
    assert [body.get("confirmed") for _, body in site.posted] == [None, None, True]


async def test_moved_number_offers_both_answers_on_the_persons_page_only(site: ConsoleRig) -> None:
    page = await find_link(site)
    assert 'name="previous"' not in await get_page(site, page)
    for path in ("outbound/matches", "outbound/matches?reveal=true"):
        site.responses[path] = [PENDING_MATCH | {"reason": "number-moved"}]
    listed, body = await get_page(site, PAGE), await get_page(site, page)
    assert ('value="link:18"' in listed, "Keep the present account" in listed) == (False, True)
    assert ('value="own" checked' in body, 'value="wrong"' in body) == (True, True)
    for decision, previous in (("link:18", "own"), ("link:18", "wrong"), ("link:18", "other"), ("new", "own")):
        await site.form(page, f"{page}/decide", decision=decision, previous=previous, why="a test")
    site.responses["outbound/unmatched-accounts"] = []
    unmatched = f"{PAGE}/unmatched"
    await site.form(unmatched, unmatched, person=PERSON, account="18", previous="own", why="a test")
    assert [body.get("previous") for _, body in site.posted] == ["own", "wrong", None, None, "own"]


async def test_decision_needs_a_choice_and_reason_and_refusals_are_shown(site: ConsoleRig) -> None:
    page = await find_link(site)
    for fields in ({"decision": "", "why": "a test"}, {"decision": "undo", "why": "a test"}, {"decision": "new"}):
        assert (await site.form(page, f"{page}/decide", **fields)).status_code == 422
    assert site.posted == []
    site.responses[f"POST outbound/matches/{PERSON}/decision"] = (
        "this account is linked to person 9000007. Undo that link first"
    )
    response = await site.form(page, f"{page}/decide", decision="link:18", why="a test")
    assert (response.status_code, "This account is linked to person 9000007" in response.text) == (409, True)


async def test_link_can_be_undone_once_and_only_while_active(site: ConsoleRig) -> None:
    page = await find_link(site, "/undo")
    assert "Unlink the account for person 9000002" in await get_page(site, page)
    assert (await site.form(page, page, why="")).status_code == 422
    response = await site.form(page, page, why="it was her twin")
    assert response.headers["location"] == PAGE
    fields = {"who": "person-1", "decision": "undo", "why": "it was her twin", "lms_id": ""}
    assert site.posted == [("outbound/matches/9000002/decision", fields)]
    site.responses["POST outbound/matches/9000002/decision"] = "no account is linked to this person"
    assert (await site.form(page, page, why="once more")).status_code == 409
    site.responses["outbound/decisions"] = [LINKED | {"stands": False}]
    await get_page(site, page, 404)
    site.responses["outbound/decisions"] = [LINKED]
    for query in ("?n=40", "?n=x", "?n=9999999999999999999", ""):
        await get_page(site, page.partition("?")[0] + query, 404)
    await get_page(site, f"{PAGE}/{'0' * 32}/undo?n=41", 404)


async def test_old_link_can_be_reached_by_paging_and_undone(site: ConsoleRig) -> None:
    many = [LINKED | {"number": number, "subject": f"8{number:06}"} for number in range(1000, 949, -1)]
    old = LINKED | {"number": 7, "subject": "9000007"}
    site.responses |= {
        "POST outbound/matches/9000007/decision": {"person_id": "9000007"},
        "outbound/decisions": many,
        "outbound/decisions?after=951": [old],
        "outbound/decisions?after=8": [old],
    }
    first = await get_page(site, PAGE)
    assert (first.count("/undo?n="), "9000007" in first, f'href="{PAGE}?after=951"' in first) == (50, False, True)
    second = await get_page(site, f"{PAGE}?after=951")
    assert ("9000007" in second, "Older decisions" in second, "Latest decisions" in second) == (True, False, True)
    (page,) = [part.partition('"')[0] for part in second.split('href="')[1:] if "/undo" in part.partition('"')[0]]
    response = await site.form(page, page.partition("?")[0], n="7", why="it was her twin")
    assert response.headers["location"] == PAGE
    assert site.posted[-1][0] == "outbound/matches/9000007/decision"
    await get_page(site, f"{PAGE}?after=x", 404)


async def test_searching_decisions_by_person_is_audited(site: ConsoleRig) -> None:
    old = LINKED | {"number": 7, "subject": "9000007"}
    site.responses |= {
        "outbound/decisions": [], "outbound/decisions?subject=9000007": [old],
        "lookup 20001234": ["9000007"],
    }  # fmt: skip
    response = await site.form(PAGE, PAGE, staff="20001234")
    assert (response.status_code, "/undo?n=7" in response.text) == (200, True)
    assert ("991", "person-1", "looked up matches", "", "") in await site.audit_events()
    links = [part.partition('"')[0] for part in response.text.split('href="')[1:]]
    assert not any("9000007" in url or "20001234" in url for url in links)
    assert "No decisions found." in (await site.form(PAGE, PAGE, staff="9000008")).text
    empty = await site.form(PAGE, PAGE, staff=" ")
    assert (empty.status_code, "Enter a name or a number" in empty.text) == (422, True)
    site.responses["lookup 9000007"] = 503
    assert "The people service did not respond" in (await site.form(PAGE, PAGE, staff="9000007")).text


async def test_pages_work_against_the_real_outbound_service(serve: Serve, site: ConsoleRig) -> None:
    page = await find_link(site)
    async with serve("outbound") as outbound:
        use_real_services(site, outbound=outbound.relayed)
        assert "There are no accounts to match." in await get_page(site, PAGE)
        assert "No decisions found." in await get_page(site, f"{PAGE}?after=9")
        await get_page(site, page, 404)
        response = await outbound.relayed.post(
            f"/v1/trusts/991/matches/id:{PERSON}/decision", json={"who": "person-1", "decision": "new", "why": "a test"}
        )
        assert (response.status_code, response.json()["detail"]) == (
            409,
            "this person is not known. Check their name or number",
        )


async def test_stubbed_match_has_the_same_shape_as_a_real_one(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    async with outbound_bench(database, passwords, tmp_path, accounts=BY_NI) as outbound:
        add_existing_account(outbound.lms, dob="1991-02-01")
        await outbound.sync_people(FERN)
        (match,) = await open_matches(outbound)
        (candidate,) = match["candidates"]
        assert (match.pop("name"), "ward" in match, bool(match.pop("since"))) == ("", True, True)
        assert (match.keys() - {"ward"}, candidate.keys()) == (
            PENDING_MATCH.keys(),
            PENDING_MATCH["candidates"][0].keys(),
        )
        assert match["person"].keys() >= HIDDEN.keys()
        assert set(match["person"].values()) | set(candidate["account"].values()) <= {MASK, ""}
        assert match["reason"] in REASONS
        await outbound.commands.decide_match(VPD, FERN.person_id, "link", "a test", candidate["lms_id"])
        async with outbound.work.engine.connect() as connection:
            (decision,) = await decision_store.list_decisions(connection, VPD)
            assert (decision.to_json().keys(), decision.stands) == (LINKED.keys(), True)
