"""A trust on an established LMS goes from its first file to live in the browser."""

import json
import re

import pytest
import yaml
from playwright.sync_api import expect

from esrbridge.local.processes import free_ports
from esrbridge.setup.sample import COMPLETED, TOTARA_STATE
from sandbox.products import create_totara_site
from tests.browser.page_checks import open_page
from tests.browser.servers import poll, run_server
from tests.support.cli import run_cli, run_cli_process
from tests.support.embedded import keep_database_running
from tests.support.waiting import TIMEOUT_SECONDS, eventually_sync

TASKS = "/trusts/999/go-live"


@pytest.fixture
def sample_trust(tmp_path):
    """The folder of the sample trust without mappings, the full file that it has not received, and its LMS's port."""
    folder, [lms_port] = tmp_path / "trust", free_ports(1)
    run_cli("init", folder, "--sample", "--sample-port", lms_port)
    settings = yaml.safe_load((folder / "bridge.yaml").read_text("utf-8"))
    del settings["trusts"][0]["mappings"]
    (folder / "bridge.yaml").write_text(yaml.safe_dump(settings), "utf-8")
    [full_file] = (folder / "999/from-esr").glob("*.DAT")
    with keep_database_running(folder):
        yield folder, full_file.rename(tmp_path / full_file.name), lms_port


def wait_for_task(page, title, state):
    def read_task():
        page.goto(TASKS)
        return page.locator(".nhsuk-task-list__item", has_text=title).inner_text()

    poll(page, read_task, lambda text: state in text)


def start_task(page, title, state="Not started"):
    wait_for_task(page, title, state)
    page.get_by_role("main").get_by_role("link", name=title).click()


def load_and_map(checker, full_file):
    page = checker.page
    start_task(page, "Test the connections")
    page.get_by_role("button", name="Test the connections").click()
    expect(page.get_by_text("Every connection works.")).to_be_visible()
    checker.check("go-live-connections")
    wait_for_task(page, "Test the connections", "Completed")

    start_task(page, "Load a full file")
    page.set_input_files("#file", full_file)
    page.get_by_role("radio", name="From ESR").check()
    page.fill("#why", "sent by the service desk")
    page.get_by_role("button", name="Upload").click()
    wait_for_task(page, "Load a full file", "Completed")

    start_task(page, "Map competences")
    page.locator("main a[href$='/mappings/proposal']").first.click()
    poll(page, lambda: page.reload() and page.locator("input[type=checkbox]:checked").count())
    page.fill("#why", "as proposed")
    page.keyboard.press("Enter")
    page.wait_for_url("**/preview")
    page.get_by_role("link", name="Home", exact=True).click()
    page.get_by_role("link", name="everything on hold").click()
    checker.check("inbox-draft")
    page.get_by_role("link", name=re.compile("Review and decide.*Draft mappings")).click()
    page.fill("#apply-why", "agreed by the learning team")
    page.keyboard.press("Enter")
    expect(page.get_by_text("The draft has been applied")).to_be_visible()
    wait_for_task(page, "Map competences", "Completed")


def review(checker):
    """Make the plan and answer its questions. Return the ward of a linked person."""
    page = checker.page
    start_task(page, "Make and review a plan")
    page.get_by_role("button", name="Make a new plan").click()
    expect(page.locator("#announcer")).to_contain_text("result. Nothing is written", timeout=1000 * TIMEOUT_SECONDS)
    wait_for_task(page, "Answer the questions", "3 people")
    start_task(page, "Make and review a plan", "Completed")
    page.get_by_role("link", name="Links to existing accounts").click()
    checker.check("plan-links")
    first = page.locator("tbody tr").first
    expect(first).to_contain_text("Agrees: ")
    expect(first.locator("strong")).not_to_contain_text("Person ")
    ward = first.locator(".app-aside").inner_text().rpartition(", person ")[0]

    start_task(page, "Answer the questions")
    checker.check("questions-go-live")
    page.get_by_role("radio", name="Link account 4 ").check()
    page.locator(".app-row", has_text="person 9000003").get_by_role("radio", name="Create a new account").check()
    page.get_by_role("radio", name="Link account 6 ").check()
    page.fill("#decide-why", "confirmed by the wards")
    page.get_by_role("button", name="Confirm decisions").click()
    wait_for_task(page, "Answer the questions", "Completed")
    return ward


def apply_stage(page, stage, ward="Everyone"):
    """Apply a stage at the first attempt, and see its result without reloading the page."""
    page.goto(f"/trusts/999/plan?apply={stage}")
    wait_until_settled(page)
    option = page.locator("#apply-organisation option", has_text=re.compile(f"^{re.escape(ward)}")).first
    page.select_option("#apply-organisation", option.get_attribute("value"))
    page.fill("#apply-why", "agreed by the project board")
    page.get_by_role("button", name="Apply stage").click()
    page.wait_for_url("**check=*")
    wait_until_settled(page)
    expect(page.locator("[data-result]")).to_contain_text(re.compile("Approved: |Every stage is approved"))
    expect(page.locator(f"section[aria-labelledby=stage-{stage}]")).to_contain_text(f"for {ward}", ignore_case=True)


def wait_until_settled(page):
    expect(page.locator("[data-progress]")).to_have_count(0, timeout=1000 * TIMEOUT_SECONDS)


def test_a_trust_goes_from_its_first_file_to_live_without_a_terminal(browser, axe, sample_trust, tmp_path):
    folder, full_file, lms_port = sample_trust
    [port] = free_ports(1)
    log, totara = tmp_path / "console.txt", create_totara_site(folder / TOTARA_STATE)
    existing = len(totara.users())
    with (
        run_server(tmp_path / "totara.txt", lms_port, "sandbox", "totara", "--state", folder / TOTARA_STATE),
        run_server(log, port, "esrbridge.cli", "console", folder),
        open_page(browser, axe, f"http://127.0.0.1:{port}") as checker,
    ):
        page = checker.page
        page.goto(eventually_sync(lambda: re.findall(r"http://\S+code=\S+", log.read_text("utf-8")))[0])
        page.get_by_role("navigation", name="Menu").get_by_role("link", name="Go live").click()
        checker.check("go-live-tasks")
        load_and_map(checker, full_file)
        ward = review(checker)
        assert len(totara.users()) == existing

        apply_stage(page, "accounts", ward)
        wait_for_task(page, "Apply the accounts stage", "In progress")
        after_pilot = len(totara.users())
        for stage in ("accounts", "training", "completions"):
            apply_stage(page, stage)
        assert len(totara.users()) > after_pilot

        start_task(page, "Go live")
        checker.check("go-live-confirm")
        expect(page.locator("#pending")).to_contain_text(f"{len(COMPLETED)} to be sent at the next cut-off")
        page.fill("#why", "agreed by the project board")
        page.get_by_role("button", name="Go live").click()
        expect(page.get_by_role("alert")).to_contain_text("or else keep leavers")
        page.fill("#leavers-days", "2190")
        page.fill("#why", "agreed by the project board")
        page.get_by_role("button", name="Go live").click()
        expect(page.get_by_text("This trust went live on")).to_be_visible()
        checker.check("go-live-done")
        poll(page, lambda: page.reload() and not page.get_by_role("link", name="Go live", exact=True).count())
        page.goto("/trusts/999/retention")
        checker.check("retention")
        expect(page.locator("#period")).to_contain_text("erased 2,190 days after")
        page.goto("/trusts/999/audit?deed=go+live")
        expect(page.get_by_role("cell", name="agreed by the project board")).to_have_count(1)

    report = json.loads(run_cli_process("once", folder, "--json", code=None).stdout)["trusts"]["999"]
    assert report["mode"] == "live"
    assert len(list((folder / "999/to-esr").glob("*_CMP_*"))) == 1
