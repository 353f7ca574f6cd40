"""The plugin lists and removes only the bridge's own assignments, and Totara can restore each record."""

from dataclasses import replace

import pytest

from shared.lms.products.totara.plugin_writer import TotaraPlugin
from tests.acceptance.totara_plugin.conftest import LEARNER, days_ago
from tests.support.lms.links import load_no_links


@pytest.fixture(autouse=True)
def _assign(rig):
    rig.driver = TotaraPlugin(rig.client, "Europe/London", load_no_links, assigns=True)


async def remove(rig, *assignments):
    return [result.code or result.status for result in await rig.driver.remove_assignments(assignments)]


@pytest.mark.parametrize(("days_ahead", "state"), [(0, "certified"), (340, "window open"), (400, "expired")])
async def test_later_assignment_restores_the_record(rig, days_ahead, state):
    await rig.record(days_ago(10))
    rig.site.run_cron(days_ahead)
    before = rig.site.record(LEARNER, "FIRE")
    emails = sorted(rig.site.emails())
    (assignment,) = await rig.driver.list_own_assignments("999-")

    assert await remove(rig, assignment, assignment) == ["applied", "applied"]
    rig.site.run_cron(days_ahead)
    assert (rig.site.required_of(LEARNER), sorted(rig.site.emails())) == (set(), emails)
    assert await rig.list_days() == {days_ago(10): "bridge"}

    rig.site.assign_group("FIRE")
    rig.site.run_cron(days_ahead)
    assert (rig.site.record(LEARNER, "FIRE"), before.state) == (before, state)


async def test_another_trusts_assignment_is_neither_listed_nor_removed_by_its_id(rig):
    rig.site.add_account("998-1")
    await rig.record(days_ago(10), idnumber="998-1")
    assert await rig.driver.list_own_assignments("999-") == []
    (theirs,) = await rig.driver.list_own_assignments("998-")

    mistakes = ({"idnumber": LEARNER}, {"lms_id": "x"}, {"certification": "SGA"}, {"idnumber": "999-404"})
    results = await remove(rig, *(replace(theirs, **mistake) for mistake in mistakes))

    assert results == ["applied", "applied", "assignment-changed", "unknown-account"]
    assert rig.site.required_of("998-1") == {"FIRE"}


async def test_assignment_that_the_plugin_did_not_record_is_inferred_and_needs_approval(rig):
    rig.site.add_account("999-2")
    rig.site.assign("999-2", "FIRE")
    for idnumber in (LEARNER, "999-2"):
        rig.site.import_as_plugin_2(idnumber, "FIRE", days_ago(10))

    (assignment,) = await rig.driver.list_own_assignments("999-")
    assert (assignment.idnumber, assignment.is_inferred) == (LEARNER, True)
    await rig.withdraw(days_ago(10))
    assert rig.site.required_of(LEARNER) == {"FIRE"}
    await remove(rig, assignment)
    assert rig.site.required_of(LEARNER) == set()


async def test_removal_does_not_make_another_of_the_bridges_assignments_required(rig):
    rig.site.add_certification("FIRE2")
    rig.site.share_course("FIRE", "FIRE2")
    for certification in ("FIRE", "FIRE2"):
        await rig.record(days_ago(10), certification)
    first, _ = await rig.driver.list_own_assignments("999-")
    await remove(rig, first)
    assert rig.site.required_of(LEARNER) == set()


async def test_assignment_that_an_exception_blocks_is_no_other_way(rig):
    rig.site.add_certification("FIRE2")
    rig.site.share_course("FIRE", "FIRE2")
    rig.site.assign(LEARNER, "FIRE2")
    await rig.record(days_ago(10))
    rig.site.assign_group("FIRE")
    rig.site.run_cron()
    assert [assignment.effect for assignment in await rig.driver.list_own_assignments("999-")] == ["blocked"]
