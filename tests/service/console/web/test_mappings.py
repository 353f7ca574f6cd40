"""Mapping pages: viewing the active version, and editing, checking, previewing, applying and undoing a draft."""

import asyncio
import tempfile
from collections.abc import AsyncIterator, Mapping
from typing import Any

import httpx2
import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from services.console.web.pages.mappings.effects import describe_effects
from services.console.web.pages.mappings.lines import FIELDS, content_hash, form_values, read_form, with_row
from services.console.web.uploads import Upload, parse_form
from shared.config.mappings import Acceptance, MappingRow, mappings_from_json, mappings_from_yaml, mappings_to_json
from shared.contracts.mappings import PreviewTotals
from tests.service.conftest import Serve
from tests.service.console.web.rig import Web, web
from tests.service.console.web.test_completions import text_of, with_services
from tests.support.responses import build_model

WAYS = ("to-lms", "to-esr", "evidence")
HERE = "/trusts/991/mappings"
DRAFT = f"{HERE}/draft"
LINE = f"{DRAFT}/lines/1"
FIRE = {"competence": "NHS|CSTF|Fire Safety - 2 Years|", "certification": "FIRE"}
SGA = {"competence_id": "3100002", "certification": "SGA1", "direction": "to-lms"}
IN_FORCE = {"mappings": [FIRE], "for_esr": ["3100900"]}
CONTENT = {"mappings": [FIRE, SGA], "for_esr": ["3100900"]}
MADE = {"version": 4, "who": "sam", "why": "safeguarding", "at": "2026-03-03T10:00:00+00:00", "content": CONTENT}
SHOWN = {"version": 3, "in_force": IN_FORCE, "later": None, "draft": MADE}
FINDING = {"code": "ME02", "level": "error", "mappings": [2], "sentence": "Mapped twice. Remove one."}
CHANGE = {
    "direction": "to-lms", "competence_id": "3100002", "competence": "Safeguarding", "certification": "SGA1",
    "gain": {"people": 1214, "person_ids": ["9000001", "9000002"]}, "lose": {"people": 0, "person_ids": []},
}  # fmt: skip
NOBODY = {"gain": 0, "lose": 0}
SAFE2 = {
    "competence_id": "3100003", "competence": "Safeguarding 2", "subject": "Safeguarding adults, level 2",
    "period": "3 years", "people": 87, "direction": "both", "certification": "SGA2", "sure": True,
    "reason": "The same subject, level and period", "others": [], "ended": False,
}  # fmt: skip
CONFLICT = SAFE2 | {
    "competence_id": "3100004", "competence": "Conflict", "subject": "Conflict resolution", "people": 0,
    "certification": "", "sure": False, "reason": "2 certifications fit: choose one", "others": ["CR1", "CR2"],
}  # fmt: skip
MAPPINGS: dict[str, Any] = {
    "competency/mappings": SHOWN,
    "competency/mappings/missing": [
        {"kind": "competence", "name": "Safeguarding", "competence_id": "3100002", "records": 1214, "people": 1200},
        {"kind": "certification", "name": "MOVE1", "competence_id": "", "records": 3, "people": 3},
    ],
    "competency/mappings/history": [
        {"at": "2026-03-03T10:00:00+00:00", "action": "draft", "version": 4, "who": "sam", "why": "safeguarding"}
    ],
    "competency/mappings/check": {"version": 4, "errors": 1, "findings": [FINDING]},
    "competency/mappings/preview": {
        "version": 4, "in_place_of": 3, "people_looked_at": 1214, "changes": [CHANGE],
        "people": {"to-lms": {"gain": 1214, "lose": 0}, "to-esr": NOBODY, "evidence": {"gain": 0, "lose": 1214}},
    },
    "competency/mappings/definitions": [
        {"competence_id": "3100001", "competence": "NHS|CSTF|Fire Safety - 2 Years|"},
        {"competence_id": "3100002", "competence": "Safeguarding"},
        {"competence_id": "3100003", "competence": "Safeguarding 2"},
        {"competence_id": "3100004", "competence": "Conflict"},
    ],
    "competency/mappings/proposal": {
        "version": 4, "listed": True,
        "certifications": [
            {"idnumber": "FIRE", "name": "Fire safety", "period": "2 year"},
            {"idnumber": "SGA1", "name": "Safeguarding adults, level 1", "period": "3 year"},
            {"idnumber": "SGA2", "name": "Safeguarding adults, level 2", "period": "3 year"},
            {"idnumber": "CR1", "name": "Conflict resolution", "period": ""},
            {"idnumber": "CR2", "name": "Conflict resolution", "period": ""},
        ],
        "competences": [SAFE2, CONFLICT],
    },
    "competency/mappings/versions/3": IN_FORCE,
    "competency/mappings/versions/9": "there is no version 9",
    "POST competency/mappings/draft": {"version": 4, "mappings": 2},
    "POST competency/mappings/apply": {"version": 4, "from": "2026-03-04", "people": 1214},
    "POST competency/mappings/discard": {"discarded": 4},
    "POST competency/mappings/undo": {"undone": 3, "version": 2, "people": 0},
}  # fmt: skip
FORM = {
    "competence_id": "3100003", "competence": "", "certification": "SGA2", "direction": "both", "from": "", "until": "",
    "expiry": "lms", "period": "",
}  # fmt: skip


@pytest.fixture
async def site(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[Web]:
    async with web(module_database, passwords["console"]) as made:
        made.said |= MAPPINGS
        await made.sign_in("learning manager", "approver")
        yield made


def drafted(site: Web) -> Any:
    path, said = site.posted[-1]
    assert (path, said["who"]) == ("competency/mappings/draft", "person-1")
    return said["content"]


# --- viewing ----------------------------------------------------------------------------------------------------


async def test_what_is_in_force_the_draft_what_is_not_mapped_and_what_was_done_are_told(site: Web) -> None:
    body = await text_of(site, HERE)
    for said in (
        "Active mappings: version 3",
        "Version 4",
        "By sam",
        "1,214",
        "MOVE1",
        "sam changed the draft,",
        "for_esr",
    ):
        assert said in body
    assert (f'href="{DRAFT}/lines/new?certification=MOVE1"' in body, "In the draft" in body) == (True, True)
    assert f"{DRAFT}/lines/new?competence_id=3100002" not in body  # already mapped in the draft
    site.said["competency/mappings"] = SHOWN | {"draft": MADE | {"who": "the bridge"}, "version": 0}
    body = await text_of(site, HERE)
    assert ("Suggested by ESR Bridge" in body, "from the settings" in body) == (True, True)


async def test_what_was_just_mapped_is_not_told_as_missing_while_people_are_decided_for(site: Web) -> None:
    assert "MOVE1" in await text_of(site, HERE)
    ended = {"competence_id": "3100002", "certification": "X", "until": "2024-04-01"}
    content = {"mappings": [ended, {"competence": "Moving", "certification": "MOVE1"}]}
    site.said["competency/mappings"] = SHOWN | {"in_force": content, "draft": None}
    body = (await text_of(site, HERE)).partition("Not mapped yet")[2]
    assert ("MOVE1" in body, "Safeguarding" in body, "Add mapping" in body) == (False, True, True)


async def test_where_there_is_nothing_the_pages_say_so(site: Web) -> None:
    site.said["competency/mappings"] = {"version": 0, "in_force": {}, "later": None, "draft": None}
    site.said |= {"competency/mappings/missing": [], "competency/mappings/history": []}
    body = await text_of(site, HERE)
    for said in (
        "There are no mappings.",
        "There are no training records yet.",
        "There is no activity yet.",
        "Create a draft",
    ):
        assert said in body
    assert "There are no draft mappings" in await text_of(site, DRAFT, 404)
    site.said["competency/mappings/preview"] = "there are no draft mappings"
    assert "There are no draft mappings" in await text_of(site, f"{HERE}/preview", 404)
    assert "There is no version 9" in await text_of(site, f"{HERE}/versions/9", 404)
    site.said["competency/mappings"] = 503
    assert "The competency service did not respond." in await text_of(site, HERE, 503)


async def test_a_draft_shows_its_faults_and_where_they_are(site: Web) -> None:
    body = await text_of(site, DRAFT)
    assert ("1 error" in body, "This draft cannot be applied." in body, "ME02, error:" in body) == (True, True, True)
    assert 'href="#line-2"' in body
    assert 'id="line-2"' in body
    site.said["competency/mappings/check"] = {"version": 4, "errors": 0, "findings": [FINDING | {"level": "warning"}]}
    assert "This draft can be applied." in await text_of(site, DRAFT)
    site.said["competency/mappings/check"] = {"version": 4, "errors": 0, "findings": []}
    assert "No errors" in await text_of(site, DRAFT)
    site.said["competency/mappings/check"] = 503
    assert "Unknown" in await text_of(site, DRAFT)


async def test_a_preview_begins_with_what_changes_for_people_and_tells_how_many_with_samples(site: Web) -> None:
    body = await text_of(site, f"{HERE}/preview")
    for said in ("1,214 people were checked", "would replace version 3", "9000001, 9000002 and others", "In the LMS"):
        assert said in body
    first = body.index("1,214 people get an LMS certification for training recorded in ESR.")
    assert first < body.index("9000001")
    assert ("It cannot be applied" in body, 'id="apply-why"' in body) == (True, False)
    site.said["competency/mappings/check"] = {"version": 4, "errors": 0, "findings": []}
    assert 'id="apply-why"' in await text_of(site, f"{HERE}/preview")
    nothing = {"changes": [], "people": dict.fromkeys(("to-lms", "to-esr", "evidence"), NOBODY)}
    site.said["competency/mappings/preview"] = MAPPINGS["competency/mappings/preview"] | nothing
    assert "No one is affected today." in await text_of(site, f"{HERE}/preview")


@pytest.mark.parametrize(
    ("people", "said"),
    [
        ({"to-lms": (1, 0)}, "1 person gets an LMS certification for training recorded in ESR."),
        (
            {"to-lms": (2000, 3), "to-esr": (1, 0)},
            (
                "2,000 people get an LMS certification for training recorded in ESR; training that 1 person has "
                "completed in the LMS is sent to ESR, and training for 3 people no longer counts towards its current "
                "certification."
            ),
        ),
        ({"evidence": (2, 1)}, "Only LMS evidence changes, for 2 people."),
    ],
)
def test_what_changes_for_people_is_one_sentence(people: dict[str, tuple[int, int]], said: str) -> None:
    named = {way: dict(zip(("gain", "lose"), people.get(way, (0, 0)), strict=True)) for way in WAYS}
    assert describe_effects(build_model(dict[str, PreviewTotals], named)) == said


async def test_a_version_is_downloaded_as_yaml_that_is_read_again(site: Web) -> None:
    draft = await site.browser.get(f"{HERE}/download")
    assert (draft.status_code, mappings_from_yaml(draft.text)) == (200, mappings_from_json(CONTENT))
    assert draft.headers["content-disposition"] == 'attachment; filename="mappings-991.yaml"'
    version = await site.browser.get(f"{HERE}/download?version=3")
    assert mappings_from_yaml(version.text) == mappings_from_json(IN_FORCE)
    await text_of(site, f"{HERE}/download?version=9", 404)


# --- editing ----------------------------------------------------------------------------------------------------


async def sealed(site: Web, page: str) -> str:
    return (await text_of(site, page)).partition('name="seen" value="')[2].partition('"')[0]


async def test_a_mapping_is_added_changed_and_taken_out_and_the_rest_stays(site: Web) -> None:
    seen = await sealed(site, f"{DRAFT}/lines/new")
    answer = await site.form(LINE, f"{DRAFT}/lines/new", **FORM, why="agreed", seen=seen)
    assert (answer.status_code, answer.headers["location"]) == (303, f"{DRAFT}?done=draft")
    added = {"competence_id": "3100003", "certification": "SGA2"}
    assert drafted(site) == CONTENT | {"mappings": [FIRE, SGA, added]}
    await site.form(LINE, LINE, **FORM, why="agreed", seen=seen)
    assert drafted(site) == CONTENT | {"mappings": [added, SGA]}
    await site.form(LINE, f"{LINE}/remove", why="twice", seen=seen)
    assert drafted(site) == CONTENT | {"mappings": [SGA]}
    assert [one[2] for one in (await site.deeds())[-3:]] == ["mappings: draft"] * 3
    assert "3100002" in await text_of(site, f"{DRAFT}/lines/new?competence_id=3100002")
    for odd in ("0", "3", "x", "²"):
        await text_of(site, f"{DRAFT}/lines/{odd}", 404)


@pytest.mark.parametrize(
    ("wrong", "place"),
    [
        ({"competence_id": ""}, "competence_id"),
        ({"certification": ""}, "certification"),
        ({"from": "yesterday"}, "from"),
        ({"from": "2026-03-04", "until": "03/03/2026"}, "until"),
        ({"period": "2 years"}, "period"),
        ({"expiry": "local", "period": "two years"}, "period"),
        ({"direction": "up"}, "direction"),
        ({"certification": "a\u0085b"}, "certification"),
        ({"why": " "}, "line-why"),
        ({"seen": "of another draft"}, "line-why"),
    ],
)
async def test_what_is_wrong_with_a_mapping_is_told_beside_its_field_and_what_was_entered_stays(
    site: Web, wrong: dict[str, str], place: str
) -> None:
    said = FORM | {"why": "agreed", "seen": await sealed(site, LINE)} | wrong
    answer = await site.form(LINE, LINE, **said)
    assert (answer.status_code, f'href="#{place}"' in answer.text) == (422, True)
    assert 'value="SGA2" selected' in answer.text or "certification" in wrong
    assert site.posted == []


async def test_a_whole_file_becomes_the_draft_and_what_is_wrong_with_it_is_told(site: Web) -> None:
    page = f"{HERE}/yaml"
    csrf, seen = await site.csrf(page), await sealed(site, page)

    async def put(file: bytes, content: str = "", **more: str) -> httpx2.Response:
        data = {"csrf": csrf, "seen": seen, "why": "a new year", "content": content} | more
        return await site.browser.post(page, data=data, files={"file": ("mappings.yaml", file)})

    written = (
        b"\xef\xbb\xbfmappings:\r\n- competence: NHS|CSTF|Fire Safety - 2 Years|\r\n  certification: F\xc3\xa9\r\n"
    )
    assert (await put(written)).headers["location"] == f"{DRAFT}?done=draft"
    assert drafted(site) == {"mappings": [FIRE | {"certification": "Fé"}]}
    assert (await put(b"", "mappings:\r\n- {competence_id: '1', certification: X}\r\n")).status_code == 303
    assert drafted(site) == {"mappings": [{"competence_id": "1", "certification": "X"}]}
    for encoding in ("windows-1252", "utf-16"):
        assert (await put("mappings: [{competence: Séance, certification: X}]\r\n".encode(encoding))).status_code == 303
        assert drafted(site) == {"mappings": [{"competence": "Séance", "certification": "X"}]}
    done = len(site.posted)
    assert "check line" in (await put(b"mappings: [")).text
    assert "is set twice, on lines 1 and 2" in (await put(b"mappings: []\nmappings: []")).text
    wrong = await put(b"mappings: [{certification: X}]")
    assert (wrong.status_code, "mappings.0" in wrong.text) == (422, True)
    for odd in (b"PK\x03\x04\x14\0", b"\0\1"):
        refused = await put(odd)
        assert (refused.status_code, "must be a text file or an Excel workbook" in refused.text) == (400, True)
    assert (await put(b"{}", why=" ")).status_code == 422
    assert (await put(b"{}", seen="of another draft")).status_code == 409
    assert (await put(b"#" * 1_100_000)).status_code == 413
    assert (await put(b"{}", csrf="made up")).status_code == 403
    assert len(site.posted) == done


async def test_a_draft_is_begun_as_what_is_in_force_and_an_old_one_is_left_as_it_is(site: Web) -> None:
    assert (await site.form(HERE, DRAFT)).headers["location"] == DRAFT
    assert site.posted == []
    site.said["competency/mappings"] = SHOWN | {"draft": None}
    assert (await site.form(HERE, DRAFT, why=" ")).status_code == 422
    await site.form(HERE, DRAFT, why="a new year")
    assert drafted(site) == IN_FORCE


async def test_competences_and_certifications_are_chosen_by_name_and_what_fits_is_chosen_already(site: Web) -> None:
    body = await text_of(site, f"{DRAFT}/lines/new?competence_id=3100003")
    assert '<option value="3100003" selected>Safeguarding 2</option>' in body
    assert '<option value="SGA2" selected>Safeguarding adults, level 2 (SGA2), 3 years</option>' in body
    by_name = await text_of(site, LINE)
    assert '<option value="3100001" selected>NHS|CSTF|Fire Safety - 2 Years|</option>' in by_name
    seen = await sealed(site, LINE)
    await site.form(LINE, LINE, **FORM | {"competence_id": "3100001", "certification": "CR1"}, why="x", seen=seen)
    assert drafted(site)["mappings"][0] == FIRE | {"certification": "CR1"}  # still identified by name
    site.said["competency/mappings"] = SHOWN | {
        "draft": MADE | {"content": {"mappings": [FIRE | {"certification": "OLD"}]}}
    }
    assert '<option value="OLD" selected>OLD (not in the list)</option>' in await text_of(site, LINE)


# --- proposing a whole set --------------------------------------------------------------------------------------

PROPOSAL = f"{HERE}/proposal"


async def test_the_whole_set_is_proposed_with_reasons_and_what_is_ticked_becomes_the_draft(site: Web) -> None:
    body = await text_of(site, PROPOSAL)
    for said in (
        "2 competences are not mapped yet. 1 has a certification with a matching",
        "The same subject, level and period",
        "87 people have this competence",
    ):
        assert said in body
    assert body.index("2 certifications fit: choose one") < body.index("The same subject, level and period")
    assert body.count(" checked>") == 1
    seen = await sealed(site, PROPOSAL)
    form = {"seen": seen, "why": "a new trust", "take-3100003": "on", "as-3100003": "SGA2", "offered-3100003": "SGA2",
            "as-3100004": "", "offered-3100004": ""}  # fmt: skip
    answer = await site.form(PROPOSAL, PROPOSAL, **form)
    assert (answer.status_code, answer.headers["location"]) == (303, f"{HERE}/preview")
    new = {"competence_id": "3100003", "certification": "SGA2"}
    assert drafted(site) == CONTENT | {"mappings": [FIRE, SGA, new]}
    await site.form(PROPOSAL, PROPOSAL, **form | {"as-3100004": "CR2"})  # chosen without a tick, as without JavaScript
    assert drafted(site)["mappings"][2:] == [{"competence_id": "3100004", "certification": "CR2"}, new]
    done = len(site.posted)
    for wrong, place in (
        ({"take-3100004": "on"}, "as-1"), ({"why": ""}, "why"), ({"seen": "another"}, "why"),
    ):  # fmt: skip
        answer = await site.form(PROPOSAL, PROPOSAL, **form | wrong)
        assert (answer.status_code, f'href="#{place}"' in answer.text) == (422, True)
    nothing = await site.form(
        PROPOSAL, PROPOSAL, seen=seen, why="x", **{"as-3100003": "SGA2", "offered-3100003": "SGA2"}
    )
    assert (nothing.status_code, "Select at least 1 competence" in nothing.text) == (422, True)
    site.said["POST competency/mappings/draft"] = "the mappings are not as they should be"
    assert (await site.form(PROPOSAL, PROPOSAL, **form)).status_code == 409
    assert len(site.posted) == done + 1


async def test_where_everything_is_mapped_or_no_certification_is_known_the_page_says_so(site: Web) -> None:
    proposal = site.said["competency/mappings/proposal"]
    site.said["competency/mappings/proposal"] = proposal | {"competences": []}
    assert "All the competences that ESR currently uses are mapped." in await text_of(site, PROPOSAL)
    site.said["competency/mappings/proposal"] = proposal | {"certifications": [], "listed": False}
    assert "there is no list of LMS certifications to choose from" in await text_of(site, PROPOSAL)


# --- applying and undoing ---------------------------------------------------------------------------------------


async def test_the_draft_that_was_seen_is_applied_today_or_on_its_day(site: Web) -> None:
    seen = await sealed(site, DRAFT)
    for day, meant in (("", None), ("2026-04-01", "2026-04-01"), ("1/4/2026", "2026-04-01")):
        answer = await site.form(DRAFT, f"{HERE}/apply", why="agreed", seen=seen, day=day)
        assert answer.headers["location"] == f"{HERE}?done=apply"
        said = {"who": "person-1", "why": "agreed", "day": meant}
        assert site.posted[-1] == ("competency/mappings/apply", said)
    assert (await site.deeds())[-1] == ("991", "person-1", "mappings: apply", "", "agreed")
    done = len(site.posted)
    for wrong, status in (({"why": ""}, 422), ({"day": "soon"}, 422), ({"seen": "another"}, 409)):
        answer = await site.form(DRAFT, f"{HERE}/apply", **({"why": "agreed", "seen": seen} | wrong))
        assert answer.status_code == status
    assert len(site.posted) == done


async def test_going_back_goes_back_from_the_version_that_was_seen(site: Web) -> None:
    assert (await site.form(HERE, f"{HERE}/undo", why="wrong", seen="3")).headers["location"] == f"{HERE}?done=undo"
    assert (await site.form(HERE, f"{HERE}/undo", why="wrong", seen="2")).status_code == 409
    assert (await site.form(HERE, f"{HERE}/undo", why="", seen="3")).status_code == 422
    assert site.posted == [("competency/mappings/undo", {"who": "person-1", "why": "wrong"})]
    site.said["competency/mappings"] = SHOWN | {"later": {"version": 4, "from": "2026-04-01"}}
    body = await text_of(site, HERE)
    assert ("Cancel version 4" in body, "will become active on 1 April 2026" in body) == (True, True)
    assert (await site.form(HERE, f"{HERE}/undo", why="not ready", seen="4")).status_code == 303


async def test_refusals_are_told_in_the_services_own_sentence(site: Web) -> None:
    for action in ("draft", "apply", "discard", "undo"):
        site.said[f"POST competency/mappings/{action}"] = "DECISION: the draft has 1 errors"
    seen = await sealed(site, DRAFT)
    asked: tuple[tuple[str, dict[str, str]], ...] = (
        (f"{HERE}/apply", {}), (f"{HERE}/discard", {}), (f"{HERE}/undo", {"seen": "3"}), (LINE, FORM),
        (f"{LINE}/remove", {}),
    )  # fmt: skip
    for to, more in asked:
        answer = await site.form(DRAFT, to, **({"why": "a test", "seen": seen} | more))
        assert (to, answer.status_code, "The draft has 1 errors" in answer.text) == (to, 409, True)
        assert "DECISION" not in answer.text


async def test_who_drafts_does_not_apply_and_who_applies_does_not_draft(site: Web) -> None:
    site.browser.cookies.clear()
    await site.sign_in("learning manager")
    body = await text_of(site, DRAFT)
    assert ('id="apply-why"' in body, 'id="discard-why"' in body) == (False, True)
    assert (await site.form(HERE, f"{HERE}/apply", why="a test")).status_code == 403
    site.browser.cookies.clear()
    await site.sign_in("approver")
    body = await text_of(site, DRAFT)
    assert ('id="apply-why"' in body, 'id="discard-why"' in body) == (True, False)
    assert (await site.form(HERE, LINE, **FORM, why="a test")).status_code == 403
    assert site.posted == []


# --- against the real service -----------------------------------------------------------------------------------


async def test_a_draft_goes_its_whole_way_at_the_service_itself(serve: Serve, site: Web) -> None:
    async with serve("competency") as competency:
        with_services(site, competency=competency.client)
        assert "There are no mappings." in await text_of(site, HERE)
        await site.form(HERE, DRAFT, why="a first draft")
        seen = await sealed(site, f"{DRAFT}/lines/new")
        await site.form(HERE, f"{DRAFT}/lines/new", **FORM, why="one mapping", seen=seen)
        assert "ME01, error:" in await text_of(site, DRAFT)
        assert "No one is affected today." in await text_of(site, f"{HERE}/preview")
        seen = await sealed(site, DRAFT)
        refused = await site.form(DRAFT, f"{HERE}/apply", why="agreed", seen=seen)
        assert (refused.status_code, "The draft has errors (1)" in refused.text) == (409, True)
        await site.form(DRAFT, f"{LINE}/remove", why="ESR does not know it", seen=seen)
        applied = await site.form(DRAFT, f"{HERE}/apply", why="agreed", seen=await sealed(site, DRAFT))
        assert applied.headers["location"] == f"{HERE}?done=apply"
        body = await text_of(site, HERE)
        assert ("person-1 applied" in body, "Active mappings: version 1" in body) == (True, True)
        await text_of(site, f"{HERE}/versions/1")
        undone = await site.form(HERE, f"{HERE}/undo", why="a test", seen="1")
        assert undone.headers["location"] == f"{HERE}?done=undo"
        assert "person-1 rolled back" in await text_of(site, HERE)


# --- rules ------------------------------------------------------------------------------------------------------

names = st.text(st.characters(min_codepoint=32, max_codepoint=126), min_size=1, max_size=20).map(str.strip).filter(bool)
rows = st.builds(
    MappingRow,
    competence_id=names,
    certification=names,
    direction=st.sampled_from(["both", "to-lms", "to-esr"]),
    starts=st.none() | st.dates(),
    accept=st.none() | st.just(Acceptance(max_age_months=3)),
    expiry=st.sampled_from(["lms", "esr", "local"]),
)


@given(rows)
def test_what_a_form_shows_is_the_mapping_again_with_the_rules_it_does_not_show(row: MappingRow) -> None:
    assert read_form(form_values(row), row) == (row, None)


@given(st.lists(rows, max_size=4), rows)
def test_a_change_of_one_mapping_leaves_the_others_as_they_were(held: list[MappingRow], new: MappingRow) -> None:
    content = mappings_to_json(mappings_from_json(IN_FORCE).model_copy(update={"mappings": tuple(held)}))
    assert mappings_from_json(with_row(content, 0, new)).mappings == (*held, new)
    for number in range(1, len(held) + 1):
        changed = mappings_from_json(with_row(content, number, new)).mappings
        assert changed == (*held[: number - 1], new, *held[number:])
        assert len(mappings_from_json(with_row(content, number, None)).mappings) == len(held) - 1
    assert content_hash(content) == content_hash(dict(reversed(content.items())))


TEXTS = st.text(st.characters(exclude_categories=["Cs"], exclude_characters="\0"))


@example({"period": "\ufeff2 years"}, "utf-8")
@given(st.dictionaries(st.sampled_from(FIELDS), TEXTS, min_size=1), st.sampled_from(["utf-8", "utf-16"]))
def test_a_form_with_files_says_what_was_put_into_it(said: dict[str, str], encoding: str) -> None:
    files = {name: ("f", text.encode(encoding)) for name, text in said.items()}
    request = httpx2.Request("POST", "http://x", files=files)
    found, _ = asyncio.run(parse_form(request.headers["content-type"], request.read()))
    marked = "" if encoding == "utf-16" else "\ufeff"
    assert found == {name: text.removeprefix(marked) for name, text in said.items()}


@pytest.mark.parametrize("body", [b"", b"nothing", b"--x\r\n\r\nno name\r\n--x--\r\n"])
async def test_what_is_no_form_is_refused(body: bytes) -> None:
    with pytest.raises(ValueError, match="form"):
        await parse_form("multipart/form-data; boundary=x", body)


async def test_a_large_upload_is_not_written_to_disk(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tempfile.SpooledTemporaryFile, "rollover", lambda _: pytest.fail("written to disk"))
    content = bytes(range(256)) * 10_000
    request = httpx2.Request("POST", "http://x", data={"why": "café"}, files={"file": ("C:\\in\\a.csv", content)})
    fields, files = await parse_form(request.headers["content-type"], request.read(), decode_files=False)
    assert (fields, files) == ({"why": "café", "file": ""}, {"file": Upload("a.csv", content)})
