"""A withdrawal followed by a record leaves Totara as if only the right date had been recorded."""

from dataclasses import replace

import pytest

from shared.lms.writer_port import Evidence, ObservedTraining
from tests.acceptance.sites import Renewal, SiteEvidence
from tests.acceptance.totara_plugin.conftest import LEARNER, PluginRig, days_ago

PREVIOUS_DAYS_AGO = {"none": None, "certified": 200, "window open": 355, "expired": 380, "unassigned": 355}


@pytest.mark.parametrize("renewal", ["completion", "expiry", "fixed"])
async def test_corrected_record_equals_one_that_was_always_right(rig: PluginRig, renewal: Renewal) -> None:
    site = rig.site
    site.add_certification("IG", renewal=renewal)
    for number, (before, age) in enumerate(PREVIOUS_DAYS_AGO.items()):
        for wrong, right in ((3, 18), (18, 3)):
            corrected, control = people = f"999-{number}{wrong}1", f"999-{number}{wrong}2"
            for person in people:
                site.add_account(person)
                if age:
                    site.complete(person, "IG", days_ago(age))
            site.run_cron()
            assert await rig.record(days_ago(wrong), "IG", corrected) == "applied"
            for person in people if before == "unassigned" else ():
                site.unassign(person, "IG")
            assert await rig.withdraw(days_ago(wrong), "IG", corrected) == "applied"
            if age:
                assert site.record(corrected, "IG") == site.record(control, "IG"), before
            for person in people:
                assert await rig.record(days_ago(right), "IG", person) == "applied"
                site.assign(person, "IG")
            assert site.certified_on(corrected, "IG") == days_ago(right)
            assert site.record(corrected, "IG") == site.record(control, "IG"), before
            assert site.completions(corrected, "IG") == site.completions(control, "IG"), before


async def test_wrong_date_that_has_expired_leaves_no_due_date_behind(rig: PluginRig) -> None:
    rig.site.assign(LEARNER, "FIRE")
    await rig.record(days_ago(360))
    rig.site.run_cron(days_ahead=30)
    assert rig.site.record(LEARNER, "FIRE").state == "expired"
    await rig.withdraw(days_ago(360))
    record = rig.site.record(LEARNER, "FIRE")
    assert (record.state, record.due_on, rig.site.completions(LEARNER, "FIRE")) == ("assigned", None, set())


async def test_evidence_follows_a_change_of_date_or_expiry_alone(rig: PluginRig) -> None:
    name = "Moving & Handling <Level 2> 'Siân'"
    item = Evidence(LEARNER, "77", name, str(days_ago(9)), "2040-01-01")
    for evidence in (item, item, replace(item, completed_on=str(days_ago(5)))):
        await rig.driver.add_evidence([evidence])
    assert rig.site.evidence(LEARNER) == [
        SiteEvidence(f"Completed certification : {name} (until 2040-01-01)", days_ago(5))
    ]
    assert await rig.list_training() == [
        ObservedTraining(LEARNER, "evidence", "77", str(days_ago(5)), "2040-01-01", "bridge")
    ]
    await rig.driver.add_evidence([replace(item, completed_on=str(days_ago(5)), expires_on="")])
    assert rig.site.evidence(LEARNER) == [SiteEvidence(f"Completed certification : {name}", days_ago(5))]


async def test_evidence_has_a_marker_only_if_a_person_removed_it(rig: PluginRig) -> None:
    items = [Evidence(LEARNER, reference, "Blood", str(days_ago(9)), "") for reference in ("1", "2")]
    await rig.driver.add_evidence(items)
    rig.site.remove_evidence(LEARNER, "1")
    await rig.driver.withdraw_evidence(items[1:])
    assert [(item.reference, item.is_removed) for item in await rig.list_training()] == [("1", True)]
    await rig.driver.add_evidence(items[:1])
    assert [(item.reference, item.is_removed) for item in await rig.list_training()] == [("1", False)]
