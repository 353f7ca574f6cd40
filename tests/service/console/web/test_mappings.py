"""Mapping pages: viewing the active version, and editing, checking, previewing, applying and undoing a draft."""

import asyncio
import re
import tempfile
from collections.abc import AsyncIterator, Mapping

import httpx2
import pytest
from hypothesis import example, given
from hypothesis import strategies as st
from starlette.requests import Request

from services.console.web.pages.mappings.lines import FIELDS, form_values, read_form, with_row
from services.console.web.uploads import parse_form
from shared.config.mappings import Acceptance, MappingRow, mappings_from_json, mappings_from_yaml
from tests.service.conftest import Serve
from tests.service.console.web.rig import ConsoleRig, open_console_rig
from tests.support.console.completions import get_page, use_real_services
from tests.support.console.mappings import (
    ACTIVE,
    CHECKSUM,
    CONTENT,
    DRAFT,
    DRAFT_VERSION,
    FINDING,
    FIRE,
    FORM,
    LINE,
    MAPPINGS,
    MAPPINGS_PAGE,
    NO_CHANGE,
    OVERVIEW,
    SGA,
    posted_draft,
    seen_hash,
)


@pytest.fixture
async def site(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[ConsoleRig]:
    async with open_console_rig(module_database, passwords["console"]) as console:
        console.responses |= MAPPINGS
        await console.sign_in("learning manager", "approver")
        yield console


# --- viewing ----------------------------------------------------------------------------------------------------


async def test_overview_shows_active_draft_unmapped_and_history(site: ConsoleRig) -> None:
    body = await get_page(site, MAPPINGS_PAGE)
    for expected in (
        "Active mappings: version 3",
        "Version 4",
        "By sam",
        "1,214",
        "MOVE1",
        "sam changed the draft,",
        "a copy of the mappings that the trust began with",
        "for_esr",
    ):
        assert expected in body
    assert (f'href="{DRAFT}/lines/new?certification=MOVE1"' in body, "In the draft" in body) == (True, True)
    assert f"{DRAFT}/lines/new?competence_id=3100002" not in body  # already mapped in the draft
    site.responses["competency/mappings"] = OVERVIEW | {"draft": DRAFT_VERSION | {"who": "the bridge"}, "version": 0}
    body = await get_page(site, MAPPINGS_PAGE)
    assert ("Suggested by ESR Bridge" in body, "from the settings" in body) == (True, True)


async def test_newly_mapped_items_are_not_listed_as_unmapped(site: ConsoleRig) -> None:
    assert "MOVE1" in await get_page(site, MAPPINGS_PAGE)
    ended = {"competence_id": "3100002", "certification": "X", "until": "2024-04-01"}
    content = {"mappings": [ended, {"competence": "Moving", "certification": "MOVE1"}]}
    site.responses["competency/mappings"] = OVERVIEW | {"in_force": content, "draft": None}
    body = (await get_page(site, MAPPINGS_PAGE)).partition("Not mapped yet")[2]
    assert ("MOVE1" in body, "Safeguarding" in body, "Add mapping" in body) == (False, True, True)


async def test_empty_states(site: ConsoleRig) -> None:
    site.responses["competency/mappings"] = {"version": 0, "in_force": {}, "later": None, "draft": None}
    site.responses |= {"competency/mappings/missing": [], "competency/mappings/history": []}
    body = await get_page(site, MAPPINGS_PAGE)
    for expected in (
        "There are no mappings.",
        "There are no training records yet.",
        "There is no activity yet.",
        "Create a draft",
    ):
        assert expected in body
    assert "There are no draft mappings" in await get_page(site, DRAFT, 404)
    site.responses["competency/mappings/preview"] = "there are no draft mappings"
    assert "There are no draft mappings" in await get_page(site, f"{MAPPINGS_PAGE}/preview", 404)
    assert "There is no version 9" in await get_page(site, f"{MAPPINGS_PAGE}/versions/9", 404)
    site.responses["competency/mappings"] = 503
    assert "The competency service did not respond." in await get_page(site, MAPPINGS_PAGE, 503)


async def test_draft_shows_its_errors_and_links_to_them(site: ConsoleRig) -> None:
    body = await get_page(site, DRAFT)
    assert ("1 error" in body, "This draft cannot be applied." in body, "ME02, error:" in body) == (True, True, True)
    assert 'href="#line-2"' in body
    assert 'id="line-2"' in body
    site.responses["competency/mappings/check"] = {
        "version": 4,
        "errors": 0,
        "findings": [FINDING | {"level": "warning"}],
    }
    assert "This draft can be applied." in await get_page(site, DRAFT)
    site.responses["competency/mappings/check"] = {"version": 4, "errors": 0, "findings": []}
    assert "No errors" in await get_page(site, DRAFT)
    site.responses["competency/mappings/check"] = 503
    assert "Unknown" in await get_page(site, DRAFT)


async def test_preview_starts_with_effects_then_gives_counts_and_samples(site: ConsoleRig) -> None:
    body = await get_page(site, f"{MAPPINGS_PAGE}/preview")
    for expected in (
        "1,214 people were checked",
        "would replace version 3",
        "9000001, 9000002 and others",
        "Certifications in the LMS",
    ):
        assert expected in body
    first = body.index("The LMS gets a certification for 1,214 people.")
    assert first < body.index("9000001")
    assert ("The draft cannot be applied" in body, 'id="apply-why"' in body) == (True, False)
    site.responses["competency/mappings/check"] = {"version": 4, "errors": 0, "findings": []}
    assert 'id="apply-why"' in await get_page(site, f"{MAPPINGS_PAGE}/preview")
    nothing = {"changes": [], "people": dict.fromkeys(("to-lms", "to-esr", "evidence"), NO_CHANGE)}
    site.responses["competency/mappings/preview"] = MAPPINGS["competency/mappings/preview"] | nothing
    assert "Nothing changes in the LMS or in ESR today." in await get_page(site, f"{MAPPINGS_PAGE}/preview")


async def test_downloaded_yaml_can_be_read_back(site: ConsoleRig) -> None:
    draft = await site.browser.get(f"{MAPPINGS_PAGE}/download")
    assert (draft.status_code, mappings_from_yaml(draft.text)) == (200, mappings_from_json(CONTENT))
    assert draft.headers["content-disposition"] == 'attachment; filename="mappings-991.yaml"'
    version = await site.browser.get(f"{MAPPINGS_PAGE}/download?version=3")
    assert mappings_from_yaml(version.text) == mappings_from_json(ACTIVE)
    await get_page(site, f"{MAPPINGS_PAGE}/download?version=9", 404)


# --- editing ----------------------------------------------------------------------------------------------------


async def test_local_competence_is_sent_to_esr_without_editing_yaml(site):
    form = FORM | {"for_esr": "yes", "why": "agreed", "seen": await seen_hash(site, LINE)}
    assert (await site.form(LINE, LINE, **form | {"direction": "to-lms"})).status_code == 422
    await site.form(LINE, LINE, **form)
    assert posted_draft(site)["for_esr"] == [*CONTENT.get("for_esr", ()), "3100003"]


async def test_adding_editing_or_removing_a_mapping_keeps_the_others(site: ConsoleRig) -> None:
    seen = await seen_hash(site, f"{DRAFT}/lines/new")
    response = await site.form(LINE, f"{DRAFT}/lines/new", **FORM, why="agreed", seen=seen)
    assert (response.status_code, response.headers["location"]) == (303, DRAFT)
    added = {"competence_id": "3100003", "certification": "SGA2"}
    assert posted_draft(site) == CONTENT | {"mappings": [FIRE, SGA, added]}
    await site.form(LINE, LINE, **FORM, why="agreed", seen=seen)
    assert posted_draft(site) == CONTENT | {"mappings": [added, SGA]}
    await site.form(LINE, f"{LINE}/remove", why="twice", seen=seen)
    assert posted_draft(site) == CONTENT | {"mappings": [SGA]}
    assert "3100002" in await get_page(site, f"{DRAFT}/lines/new?competence_id=3100002")
    for invalid in ("0", "3", "x", "²"):
        await get_page(site, f"{DRAFT}/lines/{invalid}", 404)


@pytest.mark.parametrize(
    ("wrong", "place"),
    [
        ({"competence_id": ""}, "competence_id"),
        ({"certification": ""}, "certification"),
        ({"from": "yesterday"}, "from"),
        ({"from": "2026-03-04", "until": "03/03/2026"}, "until"),
        ({"period": "2 years"}, "period"),
        ({"expiry": "local", "period": "two years"}, "period"),
        ({"expiry": "local"}, "period"),
        ({"direction": "up"}, "direction"),
        ({"certification": "a\u0085b"}, "certification"),
        ({"why": " "}, "line-why"),
    ],
)
async def test_invalid_mapping_shows_a_field_error_and_keeps_the_input(
    site: ConsoleRig, wrong: dict[str, str], place: str
) -> None:
    form_data = FORM | {"why": "agreed", "seen": await seen_hash(site, LINE)} | wrong
    response = await site.form(LINE, LINE, **form_data)
    assert (response.status_code, f'href="#{place}"' in response.text) == (422, True)
    assert re.search('value="SGA2"[^>]* selected', response.text) or "certification" in wrong
    assert site.posted == []


async def test_yaml_upload_becomes_the_draft_or_shows_its_errors(site: ConsoleRig) -> None:
    page = f"{MAPPINGS_PAGE}/yaml"
    csrf, seen = await site.csrf(page), await seen_hash(site, page)

    async def upload(file: bytes, content: str = "", **overrides: str) -> httpx2.Response:
        data = {"csrf": csrf, "seen": seen, "why": "a new year", "content": content} | overrides
        return await site.browser.post(page, data=data, files={"file": ("mappings.yaml", file)})

    written = (
        b"\xef\xbb\xbfmappings:\r\n- competence: NHS|CSTF|Fire Safety - 2 Years|\r\n  certification: F\xc3\xa9\r\n"
    )
    assert (await upload(written)).headers["location"] == DRAFT
    assert posted_draft(site) == {"mappings": [FIRE | {"certification": "Fé"}]}
    assert (await upload(b"", "mappings:\r\n- {competence_id: '1', certification: X}\r\n")).status_code == 303
    assert posted_draft(site) == {"mappings": [{"competence_id": "1", "certification": "X"}]}
    for encoding in ("windows-1252", "utf-16"):
        assert (
            await upload("mappings: [{competence: Séance, certification: X}]\r\n".encode(encoding))
        ).status_code == 303
        assert posted_draft(site) == {"mappings": [{"competence": "Séance", "certification": "X"}]}
    post_count = len(site.posted)
    assert "check line" in (await upload(b"mappings: [")).text
    assert "is set twice, on lines 1 and 2" in (await upload(b"mappings: []\nmappings: []")).text
    wrong = await upload(b"mappings: [{certification: X}]")
    assert (wrong.status_code, "mappings.0" in wrong.text) == (422, True)
    for invalid in (b"PK\x03\x04\x14\0", b"\0\1"):
        refused = await upload(invalid)
        assert (refused.status_code, "must be a text file or an Excel workbook" in refused.text) == (400, True)
    assert (await upload(b"{}", why=" ")).status_code == 422
    assert (await upload(b"#" * 1_100_000)).status_code == 413
    assert (await upload(b"{}", csrf="made up")).status_code == 403
    assert len(site.posted) == post_count


async def test_new_draft_copies_the_active_version_unless_a_draft_exists(site: ConsoleRig) -> None:
    assert (await site.form(MAPPINGS_PAGE, DRAFT)).headers["location"] == DRAFT
    assert site.posted == []
    site.responses["competency/mappings"] = OVERVIEW | {"draft": None}
    assert (await site.form(MAPPINGS_PAGE, DRAFT, why=" ")).status_code == 422
    await site.form(MAPPINGS_PAGE, DRAFT, why="a new year")
    assert posted_draft(site) == ACTIVE


async def test_options_are_listed_by_name_with_the_match_preselected(site: ConsoleRig) -> None:
    body = await get_page(site, f"{DRAFT}/lines/new?competence_id=3100003")
    assert '<option value="3100003" selected>Safeguarding 2</option>' in body
    assert '<option value="SGA2" selected>Safeguarding adults, level 2 (SGA2), 3 years</option>' in body
    by_name = await get_page(site, LINE)
    assert '<option value="3100001" selected>Fire Safety (2 years)</option>' in by_name
    seen = await seen_hash(site, LINE)
    await site.form(LINE, LINE, **FORM | {"competence_id": "3100001", "certification": "CR1"}, why="x", seen=seen)
    assert posted_draft(site)["mappings"][0] == FIRE | {"certification": "CR1"}  # still identified by name
    site.responses["competency/mappings"] = OVERVIEW | {
        "draft": DRAFT_VERSION | {"content": {"mappings": [FIRE | {"certification": "OLD"}]}}
    }
    assert '<option value="OLD" selected>OLD (not in the list)</option>' in await get_page(site, LINE)


# --- proposing a whole set --------------------------------------------------------------------------------------

PROPOSAL = f"{MAPPINGS_PAGE}/proposal"


async def test_proposal_gives_reasons_and_ticked_rows_become_the_draft(site: ConsoleRig) -> None:
    body = await get_page(site, PROPOSAL)
    for said in (
        "2 competences are not mapped yet. 1 has a certification with a matching",
        "The same subject, level and period",
        "87 people have this competence",
    ):
        assert said in body
    assert body.index("2 certifications fit: choose one") < body.index("The same subject, level and period")
    assert body.count(" checked>") == 1
    seen = await seen_hash(site, PROPOSAL)
    form = {"seen": seen, "why": "a new trust", "take-3100003": "on", "as-3100003": "SGA2", "offered-3100003": "SGA2",
            "as-3100004": "", "offered-3100004": ""}  # fmt: skip
    response = await site.form(PROPOSAL, PROPOSAL, **form)
    assert (response.status_code, response.headers["location"]) == (303, f"{MAPPINGS_PAGE}/preview")
    new = {"competence_id": "3100003", "certification": "SGA2"}
    assert posted_draft(site) == CONTENT | {"mappings": [FIRE, SGA, new]}
    await site.form(PROPOSAL, PROPOSAL, **form | {"as-3100004": "CR2"})  # chosen without a tick, as without JavaScript
    assert posted_draft(site)["mappings"][2:] == [{"competence_id": "3100004", "certification": "CR2"}, new]
    post_count = len(site.posted)
    for wrong, place in (
        ({"take-3100004": "on"}, "as-1"), ({"why": ""}, "why"),
    ):  # fmt: skip
        response = await site.form(PROPOSAL, PROPOSAL, **form | wrong)
        assert (response.status_code, f'href="#{place}"' in response.text) == (422, True)
    nothing = await site.form(
        PROPOSAL, PROPOSAL, seen=seen, why="x", **{"as-3100003": "SGA2", "offered-3100003": "SGA2"}
    )
    assert (nothing.status_code, "Select at least 1 competence" in nothing.text) == (422, True)
    site.responses["POST competency/mappings/draft"] = "the mappings are not as they should be"
    assert (await site.form(PROPOSAL, PROPOSAL, **form)).status_code == 409
    assert len(site.posted) == post_count + 1


async def test_proposal_empty_states(site: ConsoleRig) -> None:
    proposal = site.responses["competency/mappings/proposal"]
    site.responses["competency/mappings/proposal"] = proposal | {"competences": []}
    assert "All the competences that ESR currently uses are mapped." in await get_page(site, PROPOSAL)
    site.responses["competency/mappings/proposal"] = proposal | {"certifications": [], "listed": False}
    assert "there is no list of LMS certifications to choose from" in await get_page(site, PROPOSAL)


# --- applying and undoing ---------------------------------------------------------------------------------------


async def test_viewed_draft_is_applied_today_or_on_a_given_date(site: ConsoleRig) -> None:
    seen = await seen_hash(site, DRAFT)
    for day, expected_day in (("", None), ("2026-04-01", "2026-04-01"), ("1/4/2026", "2026-04-01")):
        response = await site.form(DRAFT, f"{MAPPINGS_PAGE}/apply", why="agreed", seen=seen, day=day)
        assert response.headers["location"] == MAPPINGS_PAGE
        payload = {"who": "person-1", "why": "agreed", "day": expected_day, "checksum": CHECKSUM, "overrule": False}
        assert site.posted[-1] == ("competency/mappings/apply", payload)
    post_count = len(site.posted)
    for wrong, status in (({"why": ""}, 422), ({"day": "soon"}, 422)):
        response = await site.form(DRAFT, f"{MAPPINGS_PAGE}/apply", **({"why": "agreed", "seen": seen} | wrong))
        assert response.status_code == status
    assert len(site.posted) == post_count


async def test_an_error_stays_on_the_preview_and_at_its_own_field(site: ConsoleRig) -> None:
    site.responses["competency/mappings/check"] = {"version": 4, "errors": 0, "findings": []}
    site.responses["POST competency/mappings/apply"] = (
        "DECISION: the levels differ, so confirm that you have checked it"
    )
    for why, field in (("", "apply-why"), ("agreed", "confirm")):
        response = await site.form(DRAFT, f"{MAPPINGS_PAGE}/apply", why=why, seen=CHECKSUM)
        assert "<title>Error: Preview" in response.text
        assert f'id="{field}-error"' in response.text


async def test_undo_needs_a_reason_and_can_cancel_a_scheduled_version(site: ConsoleRig) -> None:
    assert (await site.form(MAPPINGS_PAGE, f"{MAPPINGS_PAGE}/undo", why="wrong", seen="3")).headers[
        "location"
    ] == MAPPINGS_PAGE
    assert (await site.form(MAPPINGS_PAGE, f"{MAPPINGS_PAGE}/undo", why="", seen="3")).status_code == 422
    assert site.posted == [
        ("competency/mappings/undo", {"who": "person-1", "why": "wrong", "checksum": "3", "version": None})
    ]
    site.responses["competency/mappings"] = OVERVIEW | {"scheduled": [{"version": 4, "from": "2026-04-01"}]}
    body = await get_page(site, MAPPINGS_PAGE)
    assert ("Cancel version 4" in body, "will become active on 1 April 2026" in body) == (True, True)
    assert (await site.form(MAPPINGS_PAGE, f"{MAPPINGS_PAGE}/undo", why="not ready", seen="4")).status_code == 303


async def test_refusals_show_the_message_from_the_service(site: ConsoleRig) -> None:
    for action in ("draft", "apply", "discard", "undo"):
        site.responses[f"POST competency/mappings/{action}"] = "DECISION: the draft has 1 errors"
    seen = await seen_hash(site, DRAFT)
    submissions: tuple[tuple[str, dict[str, str]], ...] = (
        (f"{MAPPINGS_PAGE}/apply", {}),
        (f"{MAPPINGS_PAGE}/discard", {}),
        (f"{MAPPINGS_PAGE}/undo", {"seen": "3"}),
        (LINE, FORM),
        (f"{LINE}/remove", {}),
    )
    for path, overrides in submissions:
        response = await site.form(DRAFT, path, **({"why": "a test", "seen": seen} | overrides))
        assert (path, response.status_code, "The draft has 1 errors" in response.text) == (path, 409, True)
        assert "DECISION" not in response.text


async def test_drafting_and_applying_need_different_roles(site: ConsoleRig) -> None:
    site.responses["competency/mappings/check"] = {"version": 4, "errors": 0, "findings": []}
    site.browser.cookies.clear()
    await site.sign_in("learning manager")
    body = await get_page(site, DRAFT) + await get_page(site, f"{MAPPINGS_PAGE}/preview")
    assert ('id="apply-why"' in body, 'id="discard-why"' in body) == (False, True)
    assert (await site.form(MAPPINGS_PAGE, f"{MAPPINGS_PAGE}/apply", why="a test")).status_code == 403
    site.browser.cookies.clear()
    await site.sign_in("approver")
    body = await get_page(site, DRAFT) + await get_page(site, f"{MAPPINGS_PAGE}/preview")
    assert ('id="apply-why"' in body, 'id="discard-why"' in body) == (True, False)
    assert (await site.form(MAPPINGS_PAGE, LINE, **FORM, why="a test")).status_code == 403
    assert site.posted == []


# --- against the real service -----------------------------------------------------------------------------------


async def test_draft_lifecycle_against_the_real_service(serve: Serve, site: ConsoleRig) -> None:
    async with serve("competency") as competency:
        use_real_services(site, competency=competency.relayed)
        assert "There are no mappings." in await get_page(site, MAPPINGS_PAGE)
        await site.form(MAPPINGS_PAGE, DRAFT, why="a first draft")
        seen = await seen_hash(site, f"{DRAFT}/lines/new")
        await site.form(MAPPINGS_PAGE, f"{DRAFT}/lines/new", **FORM, why="one mapping", seen=seen)
        assert "wait for its first full file" in await get_page(site, DRAFT)
        await site.form(MAPPINGS_PAGE, f"{DRAFT}/lines/new", **FORM, why="a slip", seen=await seen_hash(site, DRAFT))
        assert "ME02, error:" in await get_page(site, DRAFT)
        assert "Nothing changes in the LMS or in ESR today." in await get_page(site, f"{MAPPINGS_PAGE}/preview")
        seen = await seen_hash(site, DRAFT)
        refused = await site.form(DRAFT, f"{MAPPINGS_PAGE}/apply", why="agreed", seen=seen)
        assert (refused.status_code, "The draft has errors (1)" in refused.text) == (409, True)
        await site.form(DRAFT, f"{LINE}/remove", why="it is there twice", seen=seen)
        applied = await site.form(DRAFT, f"{MAPPINGS_PAGE}/apply", why="agreed", seen=await seen_hash(site, DRAFT))
        assert applied.headers["location"] == MAPPINGS_PAGE
        body = await get_page(site, MAPPINGS_PAGE)
        assert ("person-1 applied" in body, "Active mappings: version 1" in body) == (True, True)
        await get_page(site, f"{MAPPINGS_PAGE}/versions/1")
        undone = await site.form(
            MAPPINGS_PAGE,
            f"{MAPPINGS_PAGE}/undo",
            why="a test",
            seen=await seen_hash(site, f"{MAPPINGS_PAGE}/preview?undo=yes"),
        )
        assert undone.headers["location"] == MAPPINGS_PAGE
        assert "person-1 rolled back" in await get_page(site, MAPPINGS_PAGE)


# --- rules ------------------------------------------------------------------------------------------------------

names = st.text(st.characters(min_codepoint=32, max_codepoint=126), min_size=1, max_size=20).map(str.strip).filter(bool)
rows = st.builds(
    MappingRow,
    competence_id=names,
    certification=names,
    direction=st.sampled_from(["both", "to-lms", "to-esr"]),
    starts=st.none() | st.dates(),
    accept=st.none() | st.just(Acceptance(max_age_months=3)),
    expiry=st.sampled_from(["lms", "esr", "never"]),
)


@given(rows)
def test_mapping_round_trips_through_the_form_with_hidden_rules(row: MappingRow) -> None:
    assert read_form(form_values(row), row) == row


@given(st.lists(rows, max_size=4), rows)
def test_a_change_of_one_mapping_leaves_the_others_as_they_were(held: list[MappingRow], new: MappingRow) -> None:
    content = mappings_from_json(ACTIVE).model_copy(update={"mappings": tuple(held)})
    assert with_row(content, 0, new).mappings == (*held, new)
    for number in range(1, len(held) + 1):
        changed = with_row(content, number, new).mappings
        assert changed == (*held[: number - 1], new, *held[number:])
        assert len(with_row(content, number, None).mappings) == len(held) - 1


def receive_form(content_type: str, body: bytes) -> Request:
    async def receive() -> dict[str, object]:
        return {"type": "http.request", "body": body}

    return Request({"type": "http", "headers": [(b"content-type", content_type.encode())]}, receive)


TEXTS = st.text(st.characters(exclude_categories=["Cs"], exclude_characters="\0"))


@example({"period": "\ufeff2 years"}, "utf-8")
@given(st.dictionaries(st.sampled_from(FIELDS), TEXTS, min_size=1), st.sampled_from(["utf-8", "utf-16"]))
def test_multipart_form_round_trips(said: dict[str, str], encoding: str) -> None:
    files = {name: ("f", text.encode(encoding)) for name, text in said.items()}
    request = httpx2.Request("POST", "http://x", files=files)
    fields, _ = asyncio.run(parse_form(receive_form(request.headers["content-type"], request.read())))
    bom = "" if encoding == "utf-16" else "\ufeff"
    assert fields == {name: text.removeprefix(bom) for name, text in said.items()}


@pytest.mark.parametrize("body", [b"", b"nothing", b"--x\r\n\r\nno name\r\n--x--\r\n"])
async def test_malformed_form_is_rejected(body: bytes) -> None:
    with pytest.raises(ValueError, match="form"):
        await parse_form(receive_form("multipart/form-data; boundary=x", body))


async def test_a_large_upload_is_not_written_to_disk(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tempfile.SpooledTemporaryFile, "rollover", lambda _: pytest.fail("written to disk"))
    content = bytes(range(256)) * 10_000
    request = httpx2.Request("POST", "http://x", data={"why": "café"}, files={"file": ("C:\\in\\a.csv", content)})
    fields, files = await parse_form(receive_form(request.headers["content-type"], request.read()), decode_files=False)
    assert (fields, files["file"].name) == ({"why": "café", "file": ""}, "a.csv")
    assert b"".join([chunk async for chunk in files["file"].stream()]) == content
    await files["file"].file.close()


async def test_change_of_the_catalogue_is_settled_in_one_form(site: ConsoleRig) -> None:
    entry = {"name": "<b>Fire", "text": "<b>Fire is not mapped.", "mapped": ["FIRE"], "competence_ids": ["3100001"]}
    entry |= {"passed": 1, "repeating": 0, "answers": ["replaces", "not-for-esr"]}
    change = {"text": "It was split", "entries": [entry | {"key": key} for key in ("A 1", "B", "C")]}
    site.responses["competency/mappings"] = OVERVIEW | {"changes": [change]}
    site.responses["POST competency/mappings/settle"] = {"version": 4, "mappings": 3}
    body = await get_page(site, MAPPINGS_PAGE)
    assert ("<b>Fire" in body, "To settle: &lt;b&gt;Fire and 2 others" in body) == (False, True)
    answers = {"answer A 1": "replaces", "answer B": "not-for-esr", "answer C": "later", "change": "1"}
    unexplained = await site.form(MAPPINGS_PAGE, f"{MAPPINGS_PAGE}/settle", why="", **answers)
    assert (unexplained.status_code, 'value="replaces" checked' in unexplained.text) == (422, True)
    assert (await site.form(MAPPINGS_PAGE, f"{MAPPINGS_PAGE}/settle", why="new year", change="1")).status_code == 422
    response = await site.form(MAPPINGS_PAGE, f"{MAPPINGS_PAGE}/settle", why="new year", **answers)
    assert response.headers["location"] == f"{MAPPINGS_PAGE}/preview"
    assert [(sent["entry"], sent["answer"]) for _, sent in site.posted] == [("A 1", "replaces"), ("B", "not-for-esr")]
