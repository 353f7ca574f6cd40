"""The starters page: who sees names, of which organisations, and what is audited."""

from collections.abc import AsyncIterator, Mapping
from datetime import date

import pytest

from services.console.web.pages.starters.report import list_periods
from tests.service.console.web.rig import ConsoleRig, open_console_rig

PAGE = "/trusts/991/starters"
STARTER = {"person_id": "7", "name": "<b>Ada</b> Invented", "starts_on": "2026-04-01", "account": "ready"}
STARTER |= {"kind": "employee"}
REPORT = {"today": "2026-03-04", "first": "2026-04-01", "last": "2026-04-30", "figures": {"starters": 1}}


@pytest.fixture
async def site(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[ConsoleRig]:
    async with open_console_rig(module_database, passwords["console"]) as rig:
        rig.responses |= {"people/starters": [], "POST competency/starters/report": REPORT | {"starters": [STARTER]}}
        yield rig


def list_requests(site: ConsoleRig) -> list[tuple[bool, list[str]]]:
    return [(body["reveal"], body["within"]) for _, body in site.posted]


@pytest.mark.parametrize("path", [PAGE, f"{PAGE}/download?format=csv"])
async def test_manager_gets_names_of_their_organisations_and_it_is_audited(site: ConsoleRig, path: str) -> None:
    await site.sign_in("manager", who=path, organisations=("10", "12"))

    assert "Invented" in (await site.browser.get(path)).text
    assert list_requests(site) == [(True, ["10", "12"])]
    action = "revealed names of starters" if path == PAGE else "downloaded names of starters"
    assert [event[2] for event in await site.audit_events() if event[1] == path] == ["signed in", action]


@pytest.mark.parametrize("path", [PAGE, f"{PAGE}/download?format=csv"])
async def test_viewer_gets_totals_only(site: ConsoleRig, path: str) -> None:
    await site.sign_in("viewer")

    response = await site.browser.get(path)

    assert (response.status_code, "Invented" in response.text) == (200, False)
    assert list_requests(site) == [(False, [])]


async def test_manager_who_is_also_a_viewer_gets_no_other_names(site: ConsoleRig) -> None:
    await site.sign_in("viewer", "manager", organisations=("10",))

    page = (await site.browser.get(PAGE)).text

    assert list_requests(site) == [(True, ["10"]), (False, [])]
    assert "&lt;b&gt;Ada" in page


async def test_page_lists_ten_with_blocked_accounts_first_and_the_download_keeps_its_order(site: ConsoleRig) -> None:
    figures = {"starters": 25, "accounts": {"ready": 22, "refused": 1, "needs_decision": 2}}
    site.responses["POST competency/starters/report"] = REPORT | {"figures": figures, "starters": [STARTER] * 15}
    await site.sign_in("learning manager")

    page = (await site.browser.get(f"{PAGE}?page=2")).text
    await site.browser.get(f"{PAGE}/download?format=csv")

    assert (page.count('class="app-starter"'), "Page 2 of 3" in page) == (10, True)
    assert "3 starters cannot sign in" in page
    assert [(body["offset"], body["attention_first"]) for _, body in site.posted] == [(10, True), (0, False)]


async def test_page_works_without_outbound_but_not_without_people(site: ConsoleRig) -> None:
    await site.sign_in("learning manager")
    site.responses["outbound/starters/accounts"] = 500
    assert (await site.browser.get(PAGE)).status_code == 200
    assert site.posted[0][1]["accounts"] is None
    site.responses["people/starters"] = 500
    assert (await site.browser.get(PAGE)).status_code == 503


@pytest.mark.parametrize(
    ("query", "message"),
    [
        ("first=31/02/2026", "Enter the date in the format"),
        ("last=1/1/9999", "Enter the date in the format"),
        ("first=2/4/2026&last=1/4/2026", "The last day must be"),
    ],
)
async def test_wrong_dates_are_explained(site: ConsoleRig, query: str, message: str) -> None:
    await site.sign_in("viewer")
    for path in (PAGE, f"{PAGE}/download"):
        response = await site.browser.get(f"{path}?{query}")
        assert (response.status_code, message in response.text) == (422, True)


def test_periods_are_whole_months_across_a_new_year() -> None:
    periods = list_periods(date(2026, 12, 31))

    assert periods["next-month"][1] == (date(2027, 1, 1), date(2027, 1, 31))
    assert periods["last-12-months"][1] == (date(2025, 12, 1), date(2026, 11, 30))
