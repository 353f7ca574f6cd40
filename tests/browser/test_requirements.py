"""A learning manager changes the requirements with pick lists and an approver applies them, in a real Chromium."""

from contextlib import AsyncExitStack

import pytest
from playwright.sync_api import expect

from tests.browser.page_checks import open_console_page, sign_in
from tests.service.competency.compliance_rig import FIRE, LIFTING, NAMES, definition
from tests.service.console.web.requirements_rig import PAGE, attach_competency


@pytest.fixture
def served(console, database, passwords):
    stack = AsyncExitStack()
    rig = console.run(stack.enter_async_context(attach_competency(console.site, database, passwords)))
    console.run(
        rig.deliver_records(*(definition(f"9{number:02}1", f"991|LOCAL|Course {number}|") for number in range(15)))
    )
    yield console
    console.run(stack.aclose())


def test_subject_in_two_parts_is_required_of_a_division(browser, axe, served):
    with open_console_page(browser, axe, served) as checker:
        page = checker.page
        sign_in(served, page.context, "learning manager")
        page.goto(PAGE)
        page.get_by_role("link", name="Change requirements").click()
        page.get_by_label("The rules are added to what ESR requires").check()
        page.get_by_role("button", name="Save options").click()

        page.get_by_role("link", name="Add a subject or level").click()
        page.get_by_label("Subject", exact=True).fill("Evacuation")
        page.get_by_role("checkbox", name=NAMES[FIRE]).check()
        page.get_by_role("searchbox").fill("bariatric")
        expect(page.get_by_role("checkbox")).to_have_count(2)
        page.get_by_role("checkbox", name=NAMES[LIFTING]).check()
        checker.check("requirement-level")
        page.get_by_role("button", name="Save to draft").click()

        page.get_by_role("link", name="Add a rule").click()
        page.get_by_label("Required training").select_option(label="Evacuation, any level")
        page.get_by_label("Anyone who matches a tick below").check()
        page.locator("summary", has_text="Organisations").click()
        page.get_by_role("checkbox", name="Medicine (2 people)").check()
        checker.check("requirement-rule")
        page.get_by_role("button", name="Save to draft").click()
        expect(page.get_by_text("Rule 12 applies to 2 people.")).to_be_visible()
        checker.check("requirements-draft")

        sign_in(served, page.context, "approver", who="person-2")
        page.get_by_role("link", name="Preview changes").click()
        expect(page.get_by_role("row", name="Evacuation")).to_contain_text("2, of whom 1 lack it")
        checker.check("requirements-preview")
        page.get_by_label("Reason for applying").fill("Agreed by the committee")
        page.get_by_role("button", name="Apply").click()
        expect(page.get_by_role("heading", name="Active rules: version 1")).to_be_visible()
        checker.check("requirements")
