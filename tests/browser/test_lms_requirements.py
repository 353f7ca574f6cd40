"""A trust chooses the LMS as its source, exempts a person and compares the figures, in a real Chromium."""

from contextlib import AsyncExitStack
from datetime import date
from pathlib import Path

import pytest
from playwright.sync_api import expect

from tests.browser.page_checks import open_console_page, sign_in
from tests.service.competency.compliance_rig import FIRE, VPD, achieved, person
from tests.service.competency.requirements_api import serve_requirements
from tests.support.lms_assignments import make_account, make_assignment

TRUST = f"/trusts/{VPD}"


@pytest.fixture
def served(console, database, passwords):
    stack = AsyncExitStack()
    api = console.run(stack.enter_async_context(serve_requirements(database, passwords)))
    console.site.services["competency"] = api.client
    profile = {"person_id": "1", "person_ids": ["1"], "name": "Fern Mockford1", "state": "employee"}
    console.site.responses |= {"people/people/1/profile": profile}
    assigned = make_assignment("FIRE"), make_assignment("SGA2", due_on=date(2026, 9, 1)), make_assignment("LIFT")
    console.run(api.rig.deliver_people(person("1"), person("2")))
    console.run(api.rig.deliver_records(achieved("1", FIRE, "2026-01-01")))
    console.run(api.read_lms(make_account(1, "1", *assigned), make_account(2, "", *assigned, name="Una Mockford")))
    yield console
    console.run(stack.aclose())


def download_csv(page):
    with page.expect_download() as download:
        page.get_by_role("link", name="Download all as CSV").click()
    return Path(download.value.path()).read_text("utf-8")


def test_from_assumed_requirements_to_an_explained_figure(browser, axe, served):
    with open_console_page(browser, axe, served) as checker:
        page = checker.page
        main = page.locator("main")
        sign_in(served, page.context, "learning manager", "approver")
        page.goto(f"{TRUST}/compliance")
        page.get_by_role("link", name="Choose the source").click()
        page.get_by_label("The LMS's assignments", exact=True).check()
        page.get_by_role("button", name="Save source").click()
        page.get_by_role("link", name="Preview changes").click()
        expect(main).to_contain_text("Afterwards: 1 of 3")
        page.get_by_label("Reason for applying").fill("Totara has them")
        page.get_by_role("button", name="Apply").click()
        expect(main).to_contain_text("No rules apply.")

        page.goto(f"{TRUST}/people/1/exemptions")
        page.get_by_label("Subject or level").select_option(index=1)
        page.get_by_label("Reason").fill("Slipped <b>disc")
        page.get_by_role("button", name="Add exemption").click()
        expect(main).to_contain_text("There is a problem")
        page.get_by_label("Last day").fill("30/06/2026")
        page.get_by_role("button", name="Add exemption").click()
        expect(main).to_contain_text("Slipped <b>disc")
        checker.check("exemptions")
        page.get_by_role("link", name="Back to the person").click()
        expect(main).to_contain_text("until 30 June 2026")
        expect(main).to_contain_text("Due in the LMS 1 September 2026")

        page.goto(f"{TRUST}/compliance/differences")
        page.get_by_role("link", name="Account without a person").click()
        expect(main).to_contain_text("Una Mockford")
        checker.check("differences")
        assert "Exempt,Fern Mockford1" in download_csv(page)
        page.goto(f"{TRUST}/requirements/exemptions")
        page.get_by_role("button", name="End exemption").click()
        expect(main).to_contain_text("Cancelled")
        assert "disc" not in str(served.run(served.site.audit_events()))

        sign_in(served, page.context, "viewer")
        page.goto(f"{TRUST}/compliance/differences?cause=no_person")
        assert "Mockford" not in page.content() + download_csv(page)
