"""The subject access export in a real Chromium: accessibility, and search and download by keyboard."""

import json
from pathlib import Path
from typing import Any

from playwright.sync_api import Browser, expect

from services.console.subject_access import SERVICES
from tests.browser.conftest import RunningConsole
from tests.browser.page_checks import open_console_page, sign_in
from tests.service.console.web.rig import FIELDS
from tests.support.keyboard import press, type_in

PERSON = "/trusts/991/person"
ID = FIELDS["person_id"]
FACTS = {
    "name": "facts", "about": "what ESR said", "kept": "until the owner of the database deletes it",
    "rows": [{"entity": "person", "key": ID, "data": {"last_name": "Placeholder", "employee_number": "E77"}}],
}  # fmt: skip
LEARNING = {
    "name": "holdings", "about": "what was achieved", "kept": "while it is so",
    "rows": [{"competence_id": "3190001", "achieved_on": f"20{year}-03-01"} for year in range(10, 26)],
}  # fmt: skip


def stub_personal_data(console: RunningConsole) -> None:
    sections: dict[str, list[dict[str, Any]]] = {"people": [FACTS], "competency": [LEARNING]}
    for service in SERVICES:
        response = {"service": service, "sections": sections.get(service, [])}
        console.site.responses[f"{service}/people/{ID}/file"] = response
    console.site.responses["people/erasure/records"] = {"file_numbers": {}, "numbers": {"person_ids": [ID]}}
    console.site.responses["lookup E77"] = [ID]
    console.run(console.site.add_dead_letter())


def test_personal_data_is_found_viewed_and_downloaded_by_keyboard(
    browser: Browser, axe: str, console: RunningConsole, tmp_path: Path
) -> None:
    stub_personal_data(console)
    with open_console_page(browser, axe, console) as checker:
        sign_in(console, checker.page.context, "learning manager")
        page = checker.page
        page.goto(PERSON)
        checker.check("person")
        press(page, "main form button")
        expect(page.locator(".nhsuk-error-summary")).to_be_focused()
        checker.check("person-problem")
        press(page, "a[href='#number']")
        expect(page.locator("#number")).to_be_focused()
        page.keyboard.type("E77")
        page.keyboard.press("Enter")
        expect(page.get_by_text("Values are hidden until you give a reason for viewing them.")).to_be_visible()
        expect(page.get_by_text("Placeholder")).to_have_count(0)
        press(page, "main summary")
        checker.check("person-masked")
        press(page, "button[name=as][value=page]")
        expect(page.locator(".nhsuk-error-summary")).to_be_focused()
        checker.check("person-why")
        type_in(page, "#why", "request 12")
        page.keyboard.press("Enter")
        expect(page.get_by_text("Your access and your reason have been recorded in the audit trail.")).to_be_visible()
        expect(page.get_by_text("Placeholder").first).to_be_visible()
        checker.check("person-revealed")
        assert ID not in page.url
        page.goto(PERSON)
        type_in(page, "#number", "E77")
        page.keyboard.press("Enter")
        expect(page.get_by_role("heading", name="View the values")).to_be_visible()
        type_in(page, "#why", "request 12")
        with page.expect_download() as download:
            press(page, "button[name=as][value=json]")
        download.value.save_as(tmp_path / "file.json")
        page.goto(PERSON)
        type_in(page, "#number", "E77")
        page.keyboard.press("Enter")
        expect(page.get_by_role("heading", name="View the values")).to_be_visible()
        type_in(page, "#why", "request 12")
        with page.expect_download() as download:
            press(page, "button[name=as][value=html]")
        download.value.save_as(tmp_path / "file.html")
        checker.page = page.context.new_page()
        checker.page.set_content((tmp_path / "file.html").read_text(encoding="utf-8"))
        checker.check("person-download")
    assert json.loads((tmp_path / "file.json").read_text(encoding="utf-8"))["person_id"] == ID
    assert "Placeholder" in (tmp_path / "file.html").read_text(encoding="utf-8")


def test_user_chooses_between_matches_and_unavailable_service_is_named(
    browser: Browser, axe: str, console: RunningConsole
) -> None:
    stub_personal_data(console)
    console.site.responses["lookup E77"] = [ID, "9"]
    with open_console_page(browser, axe, console, java_script_enabled=False) as checker:
        sign_in(console, checker.page.context, "operator")
        page = checker.page
        page.goto(PERSON)
        page.fill("#number", "E77")
        page.get_by_role("button", name="Find").click()
        page.get_by_role("button", name=f"Choose person {ID}").click()
        expect(page.get_by_text("Values are hidden until you give a reason for viewing them.")).to_be_visible()
        console.site.responses[f"ingest/people/{ID}/file"] = 503
        page.fill("#why", "request 12")
        page.get_by_role("button", name="Show data").click()
        expect(page.get_by_text("The ingest service did not respond")).to_be_visible()


def test_choice_and_unavailable_service_pages_are_accessible(
    browser: Browser, axe: str, console: RunningConsole
) -> None:
    stub_personal_data(console)
    console.site.responses["lookup E77"] = [ID, "9"]
    with open_console_page(browser, axe, console) as checker:
        sign_in(console, checker.page.context, "operator")
        page = checker.page
        page.goto(PERSON)
        page.fill("#number", "E77")
        page.get_by_role("button", name="Find").click()
        checker.check("person-choose")
        console.site.responses[f"ingest/people/{ID}/file"] = 503
        page.get_by_role("button", name=f"Choose person {ID}").click()
        checker.check("person-away")
