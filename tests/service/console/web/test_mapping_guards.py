"""A real ``competency`` refuses stale changes and unconfirmed subjects, over HTTP and so on the console's pages."""

import asyncio
import html

import httpx2
import pytest
from fastapi import APIRouter, FastAPI

from services.competency.reporting.requirement_editing.api import add_requirement_routes
from services.competency.training.decisions.api import add_draft_routes, add_mapping_routes
from services.competency.training.store.mapping_versions import save_configured
from services.competency.versioning.store import MAPPINGS
from shared.config.mappings import mappings_from_json
from tests.service.console.web.rig import open_console_rig
from tests.support.competency.mapping_rig import (
    CONFIGURED,
    COOKING,
    FIRE,
    INITIAL_DECISIONS,
    NAMES,
    SAFE,
    VPD,
    running_rig,
)
from tests.support.console.completions import get_page
from tests.support.console.mappings import DRAFT, FORM, LINE, MAPPINGS_PAGE, seen_hash
from tests.support.features import find_issues
from tests.support.trust_settings import build_trust_config

REASON = {"who": "sam", "why": "a test"}
FIRE_AS_GOVERNANCE = {"competence_id": FIRE, "certification": "IG-1Y"}
SAFEGUARDING = {"competence_id": SAFE, "certification": "SGA"}
CONTENTS = {
    "mappings": [{"mappings": CONFIGURED}, {"mappings": [*CONFIGURED, SAFEGUARDING]}],
    "requirements": [{"esr_requirements": "added"}, {"esr_requirements": "ignored"}],
}


@pytest.fixture
async def rig(database, passwords):
    async with running_rig(database, passwords) as running:
        yield running


@pytest.fixture
async def api(rig):
    app, router = FastAPI(), APIRouter()
    add_mapping_routes(router, rig.reader, rig.competency.mapping_commands)
    add_draft_routes(router, rig.competency.mapping_commands, rig.build_previewer())
    add_requirement_routes(router, rig.reader, rig.competency.requirement_commands)
    app.include_router(router)
    async with httpx2.AsyncClient(transport=httpx2.ASGITransport(app), base_url="http://competency") as client:
        yield client


@pytest.fixture
async def site(module_database, passwords, api):
    async with open_console_rig(module_database, passwords["console"]) as console:
        console.services["competency"] = api
        await console.sign_in("learning manager", "approver")
        yield console


async def get(api, path):
    return (await api.get(f"/v1/trusts/{VPD}/{path}")).json()


async def post(api, path, **fields):
    return await api.post(f"/v1/trusts/{VPD}/{path}", json=REASON | fields)


async def save_mappings(api, *rows):
    assert (await post(api, "mappings/draft", content={"mappings": rows})).is_success


@pytest.mark.parametrize("kind", CONTENTS)
async def test_every_change_is_refused_with_an_old_checksum_and_made_with_the_current_one(api, kind):
    first, second = CONTENTS[kind]
    await post(api, f"{kind}/draft", content=first)
    old = (await get(api, f"{kind}/preview"))["checksum"]
    assert old == (await get(api, kind))["checksum"]
    await post(api, f"{kind}/draft", content=second)
    steps = [("discard", {}), ("draft", {"content": second}), ("apply", {}), ("undo", {})]
    for action, fields in steps:
        before = await get(api, kind)
        refused = await post(api, f"{kind}/{action}", checksum=old, **fields)
        assert (action, refused.status_code, await get(api, kind)) == (action, 409, before)
        assert f"someone else has changed the {kind}" in refused.text
        assert (await post(api, f"{kind}/{action}", checksum=before["checksum"], **fields)).is_success


@pytest.mark.parametrize("kind", CONTENTS)
async def test_of_two_edits_from_the_same_state_only_one_is_saved(api, kind):
    checksum = (await get(api, kind))["checksum"]
    edits = (post(api, f"{kind}/draft", content=content, checksum=checksum) for content in CONTENTS[kind])
    statuses = [response.status_code for response in await asyncio.gather(*edits)]
    assert sorted(statuses) == [200, 409]
    assert (await get(api, kind))["draft"]["content"] == CONTENTS[kind][statuses.index(200)]


@pytest.mark.parametrize("seen", ["stale", ""])
async def test_every_form_shows_the_conflict_and_changes_nothing(site, api, seen):
    await save_mappings(api, *CONFIGURED)
    before = await get(api, "mappings")
    forms = {
        LINE: FORM,
        f"{LINE}/remove": {},
        f"{MAPPINGS_PAGE}/yaml": {"content": "mappings: []"},
        f"{MAPPINGS_PAGE}/proposal": {f"take-{SAFE}": "on", f"as-{SAFE}": "SGA"},
        **{f"{MAPPINGS_PAGE}/{action}": {} for action in ("apply", "discard", "undo")},
    }
    for path, fields in forms.items():
        response = await site.form(DRAFT, path, why="a test", seen=seen, **fields)
        assert (path, response.status_code) == (path, 409)
        assert "Someone else has changed" in response.text or "This form is out of date" in response.text
    assert await get(api, "mappings") == before


async def test_different_subjects_are_named_and_applied_only_with_confirmation(api, rig):
    await save_mappings(api, *CONFIGURED, FIRE_AS_GOVERNANCE)
    before, check = await get(api, "mappings"), await get(api, "mappings/check")
    sentence = "the subjects differ: 'Fire Safety - 2 Years' is fire safety, but 'IG-1Y' is information governance"
    finding = check["findings"][0]
    assert (check["errors"], finding["mappings"], finding["needs_confirmation"]) == (0, [2], True)
    assert finding["sentence"].startswith(sentence)

    for day in (None, "2026-04-01"):
        refused = await post(api, "mappings/apply", day=day)
        assert (refused.status_code, sentence in refused.text) == (409, True)
    await rig.run_until_idle()
    assert (await get(api, "mappings"), await rig.decisions()) == (before, INITIAL_DECISIONS)

    assert (await post(api, "mappings/apply", confirmed=True)).is_success
    await rig.run_until_idle()
    assert "1 certification IG-1Y" in await rig.decisions()


async def test_the_page_asks_for_confirmation_to_apply_or_restore_different_subjects(site, api, rig):
    async def submit(page, action, **fields):
        seen = await seen_hash(site, page)
        return await site.form(page, f"{MAPPINGS_PAGE}/{action}", why="a test", seen=seen, **fields)

    preview = f"{MAPPINGS_PAGE}/preview"
    await save_mappings(api, FIRE_AS_GOVERNANCE)
    text = html.unescape((await site.browser.get(preview)).text)
    assert ('id="confirm"' in text, "'IG-1Y' is information governance" in text) == (True, True)
    assert (await submit(preview, "apply")).status_code == 409
    assert (await submit(preview, "apply", confirm="subjects")).status_code == 303
    confirmed = await get(api, "mappings")

    await save_mappings(api, *CONFIGURED)
    assert 'id="confirm"' not in (await site.browser.get(preview)).text
    assert (await submit(preview, "apply")).status_code == 303
    async with rig.work.unit() as uow:  # as if its names had come to differ since
        await MAPPINGS.update_version(
            uow.connection, VPD, confirmed["version"], content={"mappings": [FIRE_AS_GOVERNANCE]}
        )
    refused = await submit(f"{preview}?undo=yes", "undo", undo="yes")
    assert (refused.status_code, 'id="confirm"' in refused.text) == (409, True)
    assert (await submit(f"{preview}?undo=yes", "undo", undo="yes", confirm="subjects")).status_code == 303
    assert (await get(api, "mappings"))["in_force"] == {"mappings": [FIRE_AS_GOVERNANCE | {"confirmed": True}]}


async def test_a_drafter_sees_that_subjects_differ_but_cannot_confirm_it(site, api):
    await save_mappings(api, FIRE_AS_GOVERNANCE)
    await site.sign_in("learning manager")
    page = (await site.browser.get(f"{MAPPINGS_PAGE}/preview")).text
    assert "The subjects, levels or topics differ" in page
    assert 'id="confirm"' not in page


async def test_a_mismatch_in_the_settings_needs_attention_but_does_not_block_an_unrelated_edit(api, rig):
    async def list_kinds():
        async with rig.work.reading() as connection:
            trust = build_trust_config(vpd=VPD, mappings=CONFIGURED)
            return [issue.what for issue in await find_issues("competency", connection, [trust], rig.clock.now())]

    assert await list_kinds() == []
    async with rig.work.unit() as uow:
        await save_configured(uow.connection, VPD, mappings_from_json({"mappings": [FIRE_AS_GOVERNANCE]}))
    assert await list_kinds() == ["subjects-differ"]

    await save_mappings(api, FIRE_AS_GOVERNANCE, SAFEGUARDING)
    finding = (await get(api, "mappings/check"))["findings"][0]
    assert (finding["code"], finding["needs_confirmation"]) == ("MW10", True)
    assert (await post(api, "mappings/apply")).is_success
    assert "subjects-differ" in await list_kinds()


async def test_the_page_asks_whether_a_removed_mapping_ended_or_was_wrong(site, api):
    await save_mappings(api, SAFEGUARDING)
    (question,) = (await post(api, "mappings/apply")).json()["questions"]
    assert "3 records for the LMS" in (await site.browser.get(MAPPINGS_PAGE)).text

    for answer, status in (("", 422), ("wrong", 303), ("ended", 409)):
        fields = {"number": str(question["number"]), "answer": answer, "why": "a test"}
        assert (await site.form(MAPPINGS_PAGE, f"{MAPPINGS_PAGE}/answer", **fields)).status_code == status
    page = (await site.browser.get(MAPPINGS_PAGE)).text
    assert ("Save answer" in page, "marked as wrong" in page) == (False, True)


async def test_a_form_that_was_open_edits_its_own_mapping_after_a_colleague_removed_another(site, api):
    await save_mappings(api, *CONFIGURED, SAFEGUARDING)
    second = f"{DRAFT}/lines/2"
    seen = await seen_hash(site, second)
    await save_mappings(api, SAFEGUARDING)
    await site.form(DRAFT, second, **FORM | SAFEGUARDING | {"direction": "to-lms"}, why="a test", seen=seen)
    assert (await get(api, "mappings"))["draft"]["content"] == {"mappings": [SAFEGUARDING | {"direction": "to-lms"}]}


async def test_the_box_and_the_table_show_whether_a_local_competence_is_sent(site, api):
    cooking = {"competence_id": COOKING, "certification": "COOK"}
    await post(api, "mappings/draft", content={"mappings": [cooking], "for_esr": [NAMES[COOKING]]})
    for was_sent, box in ((True, {}), (False, {"for_esr": "yes"}), (True, {"for_esr": "yes"})):
        assert ('value="yes" checked' in await get_page(site, LINE)) == was_sent
        assert ("this local competence is not sent to ESR" in await get_page(site, DRAFT)) != was_sent
        await site.form(LINE, LINE, **FORM | cooking | box, why="a test", seen=await seen_hash(site, LINE))
