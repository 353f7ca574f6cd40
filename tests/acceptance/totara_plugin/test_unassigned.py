"""Recording training creates no requirement, and counts as soon as Totara makes one."""

from datetime import timedelta

from shared.lms.products.totara.plugin_writer import TotaraPlugin
from tests.acceptance.sites import SiteRecord
from tests.acceptance.totara_plugin.conftest import LEARNER, days_ago
from tests.acceptance.trust import add_years
from tests.support.lms.links import load_no_links


def certified(day):
    return SiteRecord("certified", day, add_years(day, 1), add_years(day, 1))


async def test_newest_training_waits_for_an_assignment(rig):
    site = rig.site
    days = [days_ago(100), days_ago(20), days_ago(200), days_ago(20), days_ago(5)]
    assert [await rig.record(day) for day in days] == ["applied"] * 5
    await rig.withdraw(days_ago(5))
    site.run_cron()
    assert (site.requirements(), site.emails()) == ({}, [])
    assert site.certified_on(LEARNER, "FIRE") == days_ago(20)

    site.assign_group("FIRE", due=days_ago(-30))
    site.run_cron()
    assert site.record(LEARNER, "FIRE") == certified(days_ago(20))
    assert await rig.list_days() == dict.fromkeys(days[:3], "bridge")


async def test_withdrawal_after_the_assignment_leaves_its_due_date(rig):
    await rig.record(days_ago(20))
    rig.site.assign_group("FIRE", due=days_ago(-30))
    rig.site.run_cron()
    await rig.withdraw(days_ago(20))
    rig.site.run_cron(days_ahead=40)
    assert rig.site.record(LEARNER, "FIRE") == SiteRecord("assigned", None, None, days_ago(-30))
    assert rig.site.required_of(LEARNER) == {"FIRE"}


async def test_training_that_expires_before_the_assignment_is_only_history(rig):
    site = rig.site
    site.add_account("999-2")
    await rig.record(days_ago(350))
    site.assign_group("FIRE", due=days_ago(-90))
    site.run_cron(days_ahead=60)
    assert site.record(LEARNER, "FIRE") == site.record("999-2", "FIRE")
    assert await rig.list_days() == {days_ago(350): "bridge"}


async def test_someone_who_was_assigned_once_gets_their_newest_record_back(rig):
    site = rig.site
    site.add_account("999-2")
    for idnumber in (LEARNER, "999-2"):
        site.complete(idnumber, "FIRE", days_ago(400))
    site.run_cron()
    expired = site.record("999-2", "FIRE")
    for idnumber in (LEARNER, "999-2"):
        site.unassign(idnumber, "FIRE")
        await rig.record(days_ago(10), idnumber=idnumber)
    await rig.withdraw(days_ago(10), idnumber="999-2")
    for idnumber in (LEARNER, "999-2"):
        site.assign(idnumber, "FIRE")
    assert (site.record(LEARNER, "FIRE"), site.record("999-2", "FIRE")) == (certified(days_ago(10)), expired)


async def test_renewal_before_the_window_counts_from_its_own_day(rig):
    site = rig.site
    site.add_certification("IG", renewal="expiry")
    ages = {"999-2": 300, "999-3": 350, "999-4": 380}  # the window is to come, open or over
    for idnumber, age in ages.items():
        site.add_account(idnumber)
        site.complete(idnumber, "IG", days_ago(age))
    site.run_cron()
    for idnumber, age in ages.items():
        day = days_ago(age) + timedelta(days=295)
        await rig.record(day, "IG", idnumber)
        assert site.record(idnumber, "IG") == certified(day)


async def test_lower_level_raises_no_exception_and_any_other_is_reported(rig):
    site = rig.site
    site.add_certification("FIRE-2")
    site.share_course("FIRE", "FIRE-2")
    await rig.record(days_ago(20))
    site.assign_group("FIRE-2")
    site.run_cron()
    assert site.required_of(LEARNER) == {"FIRE-2"}
    assert not (await rig.driver.describe_plugin()).problems

    site.assign(LEARNER, "FIRE")
    own, other = (TotaraPlugin(rig.client, "Europe/London", load_no_links, vpd=vpd) for vpd in ("999", "998"))
    (problem,) = (await own.describe_plugin()).problems
    assert (problem.code, problem.certification) == ("exception-unresolved", "FIRE")
    assert not (await other.describe_plugin()).problems
