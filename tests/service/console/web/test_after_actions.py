"""After an action, a page shows its result: once, truthfully, and without losing what was entered."""

from collections.abc import AsyncIterator, Mapping

import pytest

from services.console.web.app import PAGES
from services.console.web.templates import WEB_DIR
from tests.service.console.web.rig import FIELDS, FILE, ConsoleRig, open_console_rig

LETTERS = "/trusts/991/dead-letters"
LETTER = f"{LETTERS}/letter-1"


@pytest.fixture
async def site(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[ConsoleRig]:
    async with open_console_rig(module_database, passwords["console"]) as rig:
        await rig.sign_in("operator")
        await rig.add_dead_letter()
        yield rig


async def test_success_is_announced_once_on_its_own_page(site: ConsoleRig) -> None:
    response = await site.form(LETTER, f"{LETTER}/look-after", kind="note", why="asked HR")
    assert "has been added" not in (await site.browser.get(LETTERS)).text
    assert "has been added" not in (await site.browser.get(LETTER, headers={"HX-Request": "true"})).text
    assert [await site.read_done(response) for _ in range(2)] == ["The note has been added.", ""]


async def test_success_is_not_announced_in_another_session(site: ConsoleRig) -> None:
    response = await site.form(LETTER, f"{LETTER}/look-after", kind="note", why="asked HR")
    await site.sign_in("operator", who="person-2")
    assert await site.read_done(response) == ""


def test_only_the_frame_has_a_success_banner() -> None:
    templates = (WEB_DIR / "pages").rglob("*.html")
    assert [path.name for path in templates if "banner--success" in path.read_text()] == ["base.html"]


async def test_a_replay_that_fails_again_says_so_and_offers_its_forms(site: ConsoleRig) -> None:
    assert "failed again" not in (await site.browser.get(LETTER)).text
    response = await site.form(LETTER, f"{LETTER}/replay", why="fixed")
    await site.add_dead_letter(replay=1)
    body = (await site.browser.get(response.headers["location"])).text
    assert ("The replay failed again" in body, "Save and replay" in body, 'id="done"' in body) == (True, True, False)


async def test_a_rejected_form_keeps_its_values_and_has_a_readable_error(site: ConsoleRig) -> None:
    response = await site.form(LETTER, f"{LETTER}/look-after", kind="hold", value="soon", why="HR is away")
    for kept in ('<option value="hold" selected>', 'value="soon"', 'value="HR is away"'):
        assert response.text.count(kept) == 1
    await site.form(LETTER, f"{LETTER}/look-after", kind="hold", value="31/03/2026", why="HR is away")
    refused = await site.form(LETTER, f"{LETTER}/replay", why="fixed")
    assert "This record is on hold until 31 March 2026, 12:00am." in refused.text


async def test_a_search_has_an_address_that_only_its_session_can_read(site: ConsoleRig) -> None:
    results = await site.form(LETTERS, LETTERS, staff=FIELDS["person_id"])
    assert (results.request.method, FIELDS["person_id"] in str(results.url)) == ("GET", False)
    assert 'name="staff_hash" value="' in results.text
    assert (await site.browser.get(results.url)).text == results.text
    await site.sign_in("operator")
    for url in (results.url, f"{LETTERS}?search=", f"{LETTERS}?search=a.b.c.d.e", f"{LETTERS}?search=W10..é.A.A"):
        assert (await site.browser.get(url)).headers["location"] == LETTERS
    await site.sign_in("viewer")
    assert (await site.browser.get(results.url)).status_code == 403


def test_every_search_has_a_form_to_return_to() -> None:
    assert [path for (_, path), page in PAGES.items() if page.is_search and ("GET", path) not in PAGES] == []


async def test_a_held_full_file_lists_who_is_missing_from_it(site: ConsoleRig) -> None:
    (file,) = site.responses["ingest/files"]
    page = f"/trusts/991/files/{FILE}"
    site.responses[f"ingest/files/{FILE}"] = [file | {"status": "held", "code": "F018", "accounted": {}}]
    site.responses[f"ingest/files/{FILE}/missing"] = [{"person_id": str(number)} for number in range(101)]
    site.responses["POST outbound/labels"] = {"100": {"name": "Ada Invented", "employee_number": "E77", "ward": "Elm"}}
    assert f"{page}/missing?sha256=" in (await site.browser.get(page)).text
    assert "leaves out 101 people" in (await site.browser.get(f"{page}/missing")).text
    assert "Ada Invented" in (await site.browser.get(f"{page}/missing?start=100")).text
    assert "Ada Invented,E77,Elm,100" in (await site.browser.get(f"{page}/missing/download")).text
    await site.sign_in("viewer")
    assert (await site.browser.get(f"{page}/missing")).status_code == 403
