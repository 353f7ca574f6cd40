"""The compliance pages in a real Chromium: accessibility, chart text alternatives and keyboard use."""

import re
from pathlib import Path
from typing import Any

from playwright.sync_api import Browser, expect

from shared.formats.parsing.workbooks import read_sheets
from tests.browser.conftest import RunningConsole
from tests.browser.page_checks import open_console_page, sign_in
from tests.support.console.compliance import FIGURES, HISTORY, NAME, ROW, people_list
from tests.support.keyboard import press, tab_to, type_in

PAGE = "/trusts/991/compliance"
SUBJECTS = ("Fire safety", "Resuscitation", "Infection prevention and control", "Moving and handling")
COUNTS = ((10, 0, 0, 0, 0, 0), (0, 0, 0, 0, 4, 6), (5, 1, 1, 1, 1, 1), (0, 5, 5, 0, 0, 0))
COUNT_KEYS = ("compliant", "due_30", "due_60", "due_90", "expired", "never")
NOTES = [
    "Month-end figures, stored on 31 March 2026. They do not change.",
    "People on a long absence, such as maternity leave or a career break, are left out: 41 people.",
    "Starters are left out for their first 30 days: 12 people.",
    "Required training follows ESR's requirements, or the trust's rules for people who have none.",
    "Each person counts once, in the organisation and staff group of their main assignment.",
]


def stub_compliance(console: RunningConsole) -> None:
    rows: list[dict[str, Any]] = [
        ROW | {"key": name.lower().replace(" ", "_"), "name": name} | dict(zip(COUNT_KEYS, counts, strict=True))
        for name, counts in zip(SUBJECTS, COUNTS, strict=True)
    ]
    for row, percent in zip(rows, (100.0, 0.0, 90.0, 100.0), strict=True):
        row["percent"] = percent
    console.site.responses["competency/compliance"] = FIGURES | {"rows": rows}
    console.site.responses["competency/compliance/history"] = HISTORY
    console.site.responses["competency/compliance/people"] = people_list(120) | {"rows": people_list(50)["rows"]}
    console.site.responses["competency/compliance/people?reveal=true"] = people_list(50, name=NAME) | {"total": 120}


def test_drill_down_from_chart_to_names_by_keyboard(
    browser: Browser, axe: str, console: RunningConsole, tmp_path: Path
) -> None:
    stub_compliance(console)
    with open_console_page(browser, axe, console) as checker:
        sign_in(console, checker.page.context, "learning manager")
        page = checker.page
        page.goto(PAGE)
        expect(page.get_by_role("img", name="90.0% valid").first).to_be_visible()
        expect(page.get_by_role("img", name="Chart of Valid training by month")).to_be_visible()
        checker.check("compliance")
        type_in(page, "#day", "soon")
        page.keyboard.press("Enter")
        expect(page.locator(".nhsuk-error-summary")).to_be_focused()
        checker.check("compliance-problem")
        press(page, "a[href='#day']")
        expect(page.locator("#day")).to_be_focused()
        page.goto(PAGE)
        tab_to(page, "a[download]")
        with page.expect_download() as download:
            page.keyboard.press("Enter")
        download.value.save_as(tmp_path / "figures.xlsx")
        press(page, "main a[href$='subject=resuscitation']")
        page.wait_for_url("**/compliance/people**")
        expect(page.get_by_text(NAME).first).to_be_visible()
        checker.check("compliance-people-named")
    with (tmp_path / "figures.xlsx").open("rb") as file:
        assert "Resuscitation" in [cell for row in read_sheets(file)[0].rows() for cell in row.cells]


def test_the_page_prints_on_one_sheet_and_says_what_it_omits(
    browser: Browser, axe: str, console: RunningConsole
) -> None:
    stub_compliance(console)
    row = console.site.responses["competency/compliance"]["rows"][1]
    wards = [row | {"key": str(n), "name": f"Ward {n} of the North Wing, Surgical Division"} for n in range(60)]
    console.site.responses["competency/compliance"] = FIGURES | {"rows": wards, "notes": NOTES}
    with open_console_page(browser, axe, console) as checker:
        sign_in(console, checker.page.context, "viewer")
        checker.page.goto(f"{PAGE}?by=organisation")
        checker.page.emulate_media(media="print")
        for words in ("Showing the 15 lowest of 60 organisations", NOTES[1]):
            expect(checker.page.get_by_text(words)).to_be_visible()
        printed = checker.page.pdf(format="A4", prefer_css_page_size=True, print_background=True)
        assert len(re.findall(rb"/Type\s*/Page\b", printed)) == 1


def test_pages_without_requirements_and_with_service_unavailable(
    browser: Browser, axe: str, console: RunningConsole
) -> None:
    with open_console_page(browser, axe, console) as checker:
        sign_in(console, checker.page.context, "learning manager")
        checker.page.goto(PAGE)
        checker.check("compliance-none")
        checker.page.goto(f"{PAGE}/people")
        checker.check("compliance-people-none")
        console.site.responses["competency/compliance"] = 503
        checker.page.goto(PAGE)
        checker.check("compliance-away")


def test_figures_and_names_without_javascript(browser: Browser, axe: str, console: RunningConsole) -> None:
    stub_compliance(console)
    with open_console_page(browser, axe, console, java_script_enabled=False) as checker:
        sign_in(console, checker.page.context, "learning manager")
        page = checker.page
        page.goto(PAGE)
        page.get_by_role("link", name="By organisation").click()
        page.get_by_role("link", name="people lack training").first.click()
        page.get_by_role("link", name="page 2 of 3").click()
        expect(page.get_by_text(NAME).first).to_be_visible()
