"""The plugin lists the rows of Totara's own report, and says how each came about."""

from tests.acceptance.totara_plugin.conftest import LEARNER, days_ago


async def test_assignment_is_followed_from_its_start_to_its_end(rig):
    site = rig.site
    site.add_account("agency", suspended=True)
    site.set_audience("Ward", [LEARNER, "agency"])
    site.assign_group("FIRE", "audience", "Ward", due=days_ago(-30))
    site.run_cron()
    site.complete(LEARNER, "FIRE", days_ago(10))
    site.extend(LEARNER, "FIRE", days_ago(-2000))
    accounts = await rig.read_accounts()
    (due,), (done,) = accounts["agency"].assignments, accounts[LEARNER].assignments
    assert (due.certification, due.status, due.assigned_on, due.due_on) == (
        "FIRE",
        "assigned",
        days_ago(0),
        days_ago(-30),
    )
    assert (done.status, done.completed_on, done.expires_on) == ("certified", days_ago(10), days_ago(-2000))
    assert accounts["agency"].is_suspended

    site.set_audience("Ward", ["agency"])
    site.run_cron()
    moved = (await rig.read_accounts())[LEARNER]
    assert (moved.assignments, moved.ended_on) == ((), {done.id: days_ago(0)})


async def test_expired_certification_keeps_its_expiry(rig):
    rig.site.complete(LEARNER, "FIRE", days_ago(2000))
    (before,) = (await rig.read_accounts())[LEARNER].assignments
    rig.site.run_cron()
    (after,) = (await rig.read_accounts())[LEARNER].assignments
    assert (before.status, after.status, after.expires_on) == ("certified", "expired", before.expires_on)


async def test_assignment_is_the_bridges_until_the_trust_makes_it_too(rig):
    rig.site.import_as_plugin_2(LEARNER, "FIRE", days_ago(10))
    assert [row.is_bridge_made for row in (await rig.read_accounts())[LEARNER].assignments] == [True]
    rig.site.assign_group("FIRE")
    rig.site.run_cron()
    assert [row.is_bridge_made for row in (await rig.read_accounts())[LEARNER].assignments] == [False]


async def test_exception_counts_until_it_is_dismissed(rig):
    rig.site.add_certification("WARDEN")
    rig.site.share_course("FIRE", "WARDEN")
    for certification in ("FIRE", "WARDEN"):
        rig.site.assign(LEARNER, certification)
    assert [row.is_dismissed for row in (await rig.read_accounts())[LEARNER].assignments] == [False, False]
    rig.site.dismiss_exception(LEARNER, "WARDEN")
    account = (await rig.read_accounts())[LEARNER]
    assert [row.is_dismissed for row in account.assignments] == [False, True]
    assert account.ended_on == {account.assignments[1].id: days_ago(0)}
