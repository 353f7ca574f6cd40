"""Importing completions can be previewed, sends no e-mails, and can be taken back."""

import json

import pytest

from shared.lms.products.totara.plugin_writer import TotaraPlugin
from shared.lms.writer_port import Certification
from tests.acceptance.sites import Renewal
from tests.acceptance.totara_plugin.conftest import LEARNER, PluginRig, days_ago
from tests.support.lms.links import load_no_links


@pytest.mark.parametrize(("renewal", "assigns"), [("completion", True), ("expiry", False)])
async def test_preview_says_what_recording_does(rig: PluginRig, renewal: Renewal, assigns: bool) -> None:
    rig.driver = TotaraPlugin(rig.client, "Europe/London", load_no_links, assigns=assigns)
    site = rig.site
    site.add_certification("IG", renewal=renewal)
    for number, age in ((2, 100), (3, 380), (4, 100)):
        site.add_account(f"999-{number}")
        site.complete(f"999-{number}", "IG", days_ago(age))
    site.run_cron()
    site.unassign("999-4", "IG")
    ages = {1: (10, 500, 200, 10), 2: (100, 600, 600, 5), 3: (380, 370, 5), 4: (200, 5), 5: (5, -5)}
    items = [Certification(f"999-{number}", "IG", str(days_ago(age)), "") for number in ages for age in ages[number]]
    items.append(Certification(LEARNER, "NONE", str(days_ago(5)), ""))
    before = site.checksum()
    previews = await rig.driver.preview_completions(items)
    assert site.checksum() == before
    site.add_account("999-5")
    rows = [
        {"user": item.idnumber, "certification": item.certification, "completed_on": item.completed_on}
        for item in items
    ]
    outcomes = (await rig.client.request("record_completions", {"rows": rows, "assign": assigns}))["outcomes"]
    assert [(item.outcome, item.code) for item in previews] == [(item["outcome"], item["code"]) for item in outcomes]
    assert {item.outcome for item in previews} == {"certified", "history", "held", "refused"}
    assert [item.idnumber for item, preview in zip(items, previews, strict=True) if preview.assigns] == [
        LEARNER, "999-4", "999-5",
    ] * assigns  # fmt: skip


async def test_import_and_withdrawal_send_no_emails_and_leave_no_assignment(rig: PluginRig) -> None:
    rig.driver = TotaraPlugin(rig.client, "Europe/London", load_no_links, assigns=True)
    site = rig.site
    for idnumber in ("999-2", "999-3"):
        site.add_account(idnumber)
    site.assign("999-2", "FIRE")
    people = (LEARNER, "999-2", "999-3")
    for idnumber in people:
        await rig.record(days_ago(20), idnumber=idnumber)
    await rig.record(days_ago(10))
    assert {email.address for email in site.emails()} == {"user-999-2@trust.example"}
    site.complete("999-3", "FIRE", days_ago(2))
    for idnumber in people:
        await rig.withdraw(days_ago(20), idnumber=idnumber)
    assert [site.record(idnumber, "FIRE").state for idnumber in people] == ["certified", "assigned", "certified"]
    await rig.withdraw(days_ago(10))
    assert (site.record(LEARNER, "FIRE"), site.completions(LEARNER, "FIRE")) == (None, set())
    assert "user-999-1@trust.example" not in {email.address for email in site.emails()}


async def test_names_are_plain_text(rig: PluginRig) -> None:
    rig.site.add_certification("Moving & Handling")
    catalogue = json.loads((await rig.client.request("catalogue"))["records"])
    names = [item["name"] for item in catalogue["certifications"]]
    assert names == ["FIRE", "Moving & Handling"]
