"""A failed record's page: whose it is, what it was for, which value is wrong, and who may see each."""

import html
import re
from collections.abc import AsyncIterator, Mapping

import pytest

from services.console.audit_trail import AuditFilter, list_entries
from shared.audit.hashes import get_staff_key, hash_person_id
from shared.config.console import RoleName
from tests.service.console.web.rig import ConsoleRig, open_console_rig

PAGE = "/trusts/991/dead-letters/letter-1"
TRAINING = {
    "person_id": "7", "competency_element_id": "1", "competency_type": "PERSONAL", "date_from": "20260231",
    "competency_name": "NHS|CSTF|Fire Safety - 2 Years|", "date_to": "2028-03-03",
}  # fmt: skip
NEW_PERSON = {
    "person_id": "8", "effective_start": "2026-03-01", "first_name": "<b>Ada</b>", "last_name": "Invented",
    "system_person_type": "EMP", "user_person_type": "Employee", "date_of_birth": "19710231",
}  # fmt: skip
VIEWED = "viewed a person's failed record"


@pytest.fixture
async def site(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[ConsoleRig]:
    async with open_console_rig(module_database, passwords["console"]) as rig:
        rig.responses["people/people/7/profile"] = {"person_id": "7", "name": "Fay Failedrow"}
        yield rig


async def read_page(site: ConsoleRig, *roles: RoleName, who: str = "person-1") -> str:
    await site.sign_in(*roles, who=who)
    response = await site.browser.get(PAGE)
    assert response.status_code == 200
    return html.unescape(re.sub(r"<[^>]+>", "", response.text))


async def count_views(site: ConsoleRig, who: str) -> int:
    return sum(event[1:3] == (who, VIEWED) for event in await site.audit_events())


async def test_start_date_is_not_advised_to_be_left_empty(site: ConsoleRig) -> None:
    await site.add_dead_letter(kind="competency_element.upsert", fields=TRAINING)
    for text in (await read_page(site, "operator"), (await site.browser.get("/trusts/991/dead-letters")).text):
        assert not re.search("leave (it empty|blank to remove the column)", text, re.IGNORECASE)


async def test_operator_sees_name_subject_and_wrong_value_and_it_is_audited_once(site: ConsoleRig) -> None:
    await site.add_dead_letter(kind="competency_element.upsert", fields=TRAINING)

    text = await read_page(site, "operator", who="sees")
    await site.form(
        "/trusts/991/full-file", f"{PAGE}/edit", column="date_from", value="28/02/2026", then="replay", why="typo"
    )
    await site.browser.get(PAGE, headers={"HX-Request": "true"})

    for expected in (
        "Fay Failedrow",
        "Training from ESR: Fire Safety (2 years)",
        "Start date (date achieved): 20260231",
    ):
        assert expected in text
    assert ("2028-03-03" in text, await count_views(site, "sees")) == (False, 1)


@pytest.mark.parametrize("roles", [("viewer",), ("approver",), ("viewer", "manager")])
async def test_other_roles_see_the_subject_but_no_name_or_value(site: ConsoleRig, roles: tuple[RoleName, ...]) -> None:
    site.responses["people/people/7/profile?within=1"] = 404
    await site.add_dead_letter(kind="competency_element.upsert", fields=TRAINING)

    text = await read_page(site, *roles, who="masked")

    assert ("Fire Safety (2 years)" in text, "Failedrow" in text, "20260231" in text) == (True, False, False)
    assert await count_views(site, "masked") == 0


async def test_new_person_is_named_from_the_record_and_their_birth_date_stays_hidden(site: ConsoleRig) -> None:
    await site.add_dead_letter(kind="person.upsert", fields=NEW_PERSON)

    text = await read_page(site, "operator", who="new")

    assert ("<b>Ada</b> Invented" in text, "Date of birth" in text, "19710231" in text) == (True, True, False)
    assert await count_views(site, "new") == 1
    assert "Invented" not in await read_page(site, "viewer", "manager")


async def test_page_opens_without_the_people_service(site: ConsoleRig) -> None:
    site.responses["people/people/7/profile"] = 503
    await site.add_dead_letter(kind="competency_element.upsert", fields=TRAINING)
    assert "The people service did not respond" in await read_page(site, "operator")


async def test_each_request_leaves_one_entry_with_its_result_that_finds_the_person(site: ConsoleRig) -> None:
    await site.add_dead_letter(kind="competency_element.upsert", fields=TRAINING)
    await site.sign_in("operator", who="corrects")
    csrf = {"csrf": await site.csrf("/trusts/991/dead-letters")}
    requests = (
        ("edit", {"column": "date_to", "value": "never", "why": "a guess"}, "edit (refused)"),
        ("edit", {"column": "date_to", "value": "2028-03-04"}, "edit (refused)"),
        ("reveal", {"column": "date_to"}, "revealed (refused)"),
        ("reveal", {"column": "date_to", "why": "a call"}, "revealed"),
        ("replay", {"why": "try"}, "replay"),
        ("discard", {"why": "too late"}, "discard (refused)"),
    )
    for action, form, _ in requests:
        await site.browser.post(f"{PAGE}/{action}", data=form | csrf, follow_redirects=False)
    async with site.site.reader.trust("991") as connection:
        hers = AuditFilter(who="corrects", hashes=[hash_person_id(await get_staff_key(connection, "991"), "991", "7")])
        page = await list_entries(connection, "991", hers)
    assert [entry.action for entry in reversed(page.entries)] == [expected for _, _, expected in requests]
    history = await read_page(site, "operator")
    assert ("corrects: edit (refused). a guess" in history, "viewed" in history) == (True, False)
