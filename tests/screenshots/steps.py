"""Steps that give a page something to show. Those in the browser use the labels that the guides give."""

from pathlib import Path

from esrbridge.demo.scenario import VPD
from esrbridge.demo_folder import FIRST_DAY, LMS_STATE
from sandbox.totara.site import SandboxTotara
from tests.browser.servers import poll
from tests.screenshots.trusts import OpenTrust


def open_first_person(trust: OpenTrust) -> None:
    trust.page.locator("tbody a[href*='/people/']").first.click()


def check_connections(trust: OpenTrust) -> None:
    trust.page.get_by_role("link", name="Test the connections").click()
    trust.page.get_by_role("button", name="Test the connections").click()
    trust.page.get_by_text("Every connection works.").wait_for()
    trust.visit("go-live")


def preview_new_rule(trust: OpenTrust) -> None:
    page = trust.page
    page.get_by_role("link", name="Change requirements").click()
    page.get_by_role("link", name="Add a rule").click()
    option = page.locator("#training option", has_text="Safeguarding adults, level 2").first
    page.get_by_label("Required training").select_option(option.get_attribute("value"))
    page.get_by_label("Every employee").check()
    page.get_by_role("button", name="Save to draft").click()
    page.get_by_text("Preview changes").click()


def open_recall(trust: OpenTrust) -> None:
    page = trust.page
    page.get_by_label("First day of arrival").fill(f"{FIRST_DAY:%d/%m/%Y}")
    page.get_by_label("In the LMS", exact=True).check()
    page.get_by_label("Reason").fill("The wrong registers were marked")
    page.get_by_role("button", name="Open recall").click()


def cause_surge(trust: OpenTrust) -> None:
    """Renew one course for everyone, and open the hold in which those completions wait."""
    page = trust.page
    _export_false_renewals(trust.folder)

    def is_held() -> bool:
        trust.visit("completions")
        page.get_by_label("Reason for sending now").fill("The ward needs them today")
        page.get_by_role("button", name="Send now").click()
        trust.visit("approvals")
        return page.get_by_role("heading", name="Completions for ESR").count() > 0

    poll(page, is_held)
    trust.visit("approvals/holds/esr-completions")


def _export_false_renewals(folder: Path) -> None:
    lines = ["reference,user_idnumber,certification_idnumber,completed_at"]
    for number, account in enumerate(SandboxTotara(folder / LMS_STATE).users()):
        lines.append(f"false-{number},{account['idnumber']},FIRE-2Y,2026-03-03T20:00:00+00:00")
    (folder / VPD / "from-lms").mkdir(exist_ok=True)
    (folder / VPD / "from-lms" / "renewals.csv").write_text("\n".join(lines) + "\n", "utf-8")
