"""The basis that the feed reports."""

import pytest

from tests.acceptance.totara_plugin.conftest import LEARNER, days_ago

DAY, LATER = days_ago(350), days_ago(2)


async def read_bases(rig):
    page = await rig.client.request("changes", {"cursor": rig.cursor, "with_basis": True})
    rig.cursor = page["cursor"]
    assert "medical" not in str(page)
    return {(item["completed_at"][:10], item["basis"]) for item in page["items"] if item["status"] != "removed"}


@pytest.mark.parametrize(("route", "is_read_in_time"), [("activity-rpl", True), ("rpl", False)])
async def test_rpl_outlasts_the_archiving_of_its_course_and_does_not_reach_the_renewal(rig, route, is_read_in_time):
    rig.site.complete_course(LEARNER, "FIRE", DAY, route)
    if is_read_in_time:
        await read_bases(rig)
    rig.site.run_cron()
    rig.site.complete_course(LEARNER, "FIRE", LATER, "activity")
    assert await read_bases(rig) == {(str(DAY), "prior-learning"), (str(LATER), "attempt")}


@pytest.mark.parametrize("is_read_before", [True, False])
async def test_backdating_does_not_turn_rpl_into_a_sign_off(rig, is_read_before):
    rig.site.complete_course(LEARNER, "FIRE", LATER, "rpl")
    if is_read_before:
        await read_bases(rig)
    rig.site.redate(LEARNER, "FIRE", LATER, DAY)
    assert await read_bases(rig) == {(str(DAY), "prior-learning")}
