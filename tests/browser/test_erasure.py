"""Erasing a person in the browser."""

from pathlib import Path

from playwright.sync_api import Browser, expect

from services.console.peers import SERVICES
from tests.browser.conftest import RunningConsole
from tests.browser.page_checks import open_console_page, open_page, sign_in
from tests.e2e.help_desk_trust import PASSWORD, load_help_desk_trust, serve_help_desk_trust
from tests.support.personal_data import search_tables

ERASED = ["Leftwich", "person10@trust.example", "20000010", "QQ000010A"]
KEPT = ["Sentwell"]


def test_leaver_is_erased_from_every_service_and_readmitted(
    browser: Browser, axe: str, copy_loaded_trust, tmp_path: Path
) -> None:
    copy_loaded_trust(load_help_desk_trust, tmp_path)
    with serve_help_desk_trust(tmp_path) as trust, open_page(browser, axe, trust.url) as checker:
        database = trust.bridge.database.url.set(drivername="postgresql").render_as_string(hide_password=False)
        page, urls = checker.page, list[str]()
        page.on("request", lambda request: urls.append(request.url))
        page.goto("/")
        page.fill("#account", "operator")
        page.fill("#password", PASSWORD)
        page.get_by_role("button", name="Sign in").click()

        page.goto("/trusts/991/people/7")
        page.get_by_role("button", name="Review erasure").click()
        expect(page.get_by_role("heading", level=1)).to_contain_text("You cannot erase Sam Sentwell")
        expect(page.get_by_role("button", name="Erase this person")).to_have_count(0)

        urls.clear()
        page.get_by_role("link", name="Other pages").click()
        page.get_by_role("link", name="Erase a person").click()
        page.get_by_label("Name, email address or number").fill("leftwich")
        page.get_by_role("button", name="Search").click()
        checker.check("erasure-search")
        page.get_by_role("button", name="Review Lee Leftwich").click()
        expect(page.locator("#erased")).to_contain_text("Training records")
        page.get_by_label("Full name of the person to erase").fill("Sam Sentwell")
        page.get_by_label("Reason").fill("request 17")
        page.get_by_role("button", name="Erase this person").click()
        expect(page.locator(".nhsuk-error-summary")).to_contain_text("Check that you have the right person")
        checker.check("erasure-preview")
        assert {"people.facts", "competency.staff"} & trust.run(search_tables(database, ERASED)).keys()

        page.get_by_label("Full name of the person to erase").fill("lee leftwich")
        page.get_by_role("button", name="Erase this person").click()
        expect(page.get_by_text("Waiting for the people service")).to_be_visible()
        trust.run(trust.bridge.until_idle())
        expect(page.get_by_role("heading", level=1)).to_contain_text("The person has been erased")
        assert trust.run(search_tables(database, ERASED)) == {}
        assert "people.facts" in trust.run(search_tables(database, KEPT))
        assert trust.run(search_tables(database, ["request 17"])).keys() == {"settings.audit"}

        page.get_by_role("link", name="Find another person").click()
        page.get_by_label("Name, email address or number").fill("10")
        page.get_by_role("button", name="Search").click()
        page.get_by_role("link", name="View the erasure").click()
        page.get_by_text("Readmit this person").click()
        checker.check("erasure-done")
        erasure_url = page.url
        page.get_by_label("Reason for readmitting").fill("erased in error")
        page.get_by_role("button", name="Readmit").click()
        expect(page.get_by_text("The person has been readmitted")).to_be_visible()
        assert page.request.get(erasure_url).status == 404
        assert [url for url in urls if "leftwich" in url.casefold() or "10" in url.split("/")] == []


def test_form_for_a_nameless_person_who_should_wait_is_accessible(
    browser: Browser, axe: str, console: RunningConsole
) -> None:
    check = {"rows": {"facts": 1}, "waits": {"7": "a completion of theirs is still on its way to ESR"}}
    console.site.responses |= {f"{service}/erasure/check": check for service in SERVICES}
    console.site.responses |= {
        "POST people/people/search": {},
        "people/erasure/records": {"file_numbers": {"7": 1}, "status": "other"},
    }
    with open_console_page(browser, axe, console) as checker:
        page = checker.page
        sign_in(console, page.context, "operator")
        page.goto("/trusts/991/erasure")
        page.get_by_label("Name, email address or number").fill("7")
        page.get_by_role("button", name="Search").click()
        page.get_by_role("button", name="Review").click()
        page.get_by_label("Their employee number").fill("7")
        page.get_by_role("button", name="Erase this person").click()
        expect(page.locator("#force-error")).to_be_visible()
        checker.check("erasure-waits")
