"""What both Moodle drivers read from the plugin, without the rest of the bridge."""

from dataclasses import replace
from datetime import timedelta

from shared.lms.linking_port import AccountLink
from shared.lms.requirement_feed import fetch_page
from shared.lms.reset_port import DueReset
from shared.lms.writer_port import Certification, Evidence
from tests.acceptance.moodle.driver_rig import KEY
from tests.unit.shared.lms.conformance.rigs import LEARNER


async def test_deleted_account_is_told_from_a_lost_one(rig):
    site = rig.site
    deleted, not_asked_about = site.add_account("999-2"), site.add_account("999-3")
    suspended = site.add_account("999-4", suspended=True)
    site.delete_account(deleted)
    site.delete_account(not_asked_about)
    backup = site.back_up()
    lost = site.add_account("999-5")
    site.restore(backup)

    unused = map(str, range(10_000, 10_500))  # fills a call
    lms_ids = [*unused, "", "x", "9" * 30, *map(str, (site.account(KEY).id, deleted, suspended, lost))]
    for driver in (rig.plugin, rig.rest):
        assert await driver.find_deleted_accounts(lms_ids) == {str(deleted)}


async def test_middle_names_change_only_if_they_are_known(rig):
    driver = rig.plugin
    await driver.describe_plugin()
    account = replace(LEARNER, idnumber="999-2", username="second", email="second@trust.example")
    steps = [
        (account, ""),
        (replace(account, middle_names="Ann"), "Ann"),
        (replace(account, last_name="Renamed"), "Ann"),
        (replace(account, cleared=("middle_names",)), ""),
    ]
    for written, middle_names in steps:
        await driver.ensure_account([written])
        stored = await driver.find_account(account.idnumber)
        assert (stored.middle_names, stored.last_name) == (middle_names, written.last_name)


async def test_only_the_named_resets_that_still_wait_are_approved(rig):
    site, driver, day = rig.site, rig.plugin, rig.day(-400)
    own, others = [f"999-{number}" for number in range(2, 12)], ["998-1"]  # together more than a night's limit
    users = {key: site.add_account(f"HR{key}") for key in own + others}
    for user in users.values():
        site.complete(user, "FIRE", day)
    await driver.link_accounts([AccountLink(key, str(user)) for key, user in users.items()])
    for prefix, keys in (("999-", own), ("998-", others)):
        await driver.set_managed_accounts(prefix, frozenset(keys), is_planned=False)
    site.run_cron()
    await driver.describe_plugin()

    waiting = [DueReset(key, "FIRE", str(day)) for key in own]
    assert set(await driver.list_waiting_resets("999-")) == set(waiting)
    wrong = [replace(waiting[1], completed_on=str(rig.day(-401))), replace(waiting[2], certification="IG")]
    for _ in range(2):
        await driver.approve_resets([waiting[0], *wrong, replace(waiting[3], idnumber="999-404")])
    assert set(await driver.list_waiting_resets("999-")) == set(waiting[1:])
    site.run_cron()
    assert [site.certified_on(user, "FIRE") for user in users.values()] == [None] + [day] * 10

    site.approve_resets()
    assert await driver.list_waiting_resets("99") == []


async def list_expiries(driver):
    records = [record async for page in driver.list_training("999-") for record in page]
    return {(record.reference, record.completed_on): record.expires_on for record in records}


async def test_expiry_is_listed_as_written_unless_the_period_gave_it(rig):
    site, driver = rig.site, rig.plugin
    site.add_certification("IG")
    fire = Certification(KEY, "FIRE", str(rig.day(-20)), str(rig.day(100)))
    earlier = replace(fire, completed_on=str(rig.day(-300)), expires_on=str(rig.day(-10)))
    shortened = replace(fire, certification="IG", expires_on=str(rig.day(700)))
    unlimited = replace(earlier, certification="IG", expires_on="")
    item = Evidence(KEY, "E1", "Induction", fire.completed_on, str(rig.day(50)))
    await driver.record_completion([fire, earlier, shortened, unlimited])
    await driver.add_evidence([item])
    written = {
        ("FIRE", fire.completed_on): fire.expires_on,
        ("FIRE", earlier.completed_on): earlier.expires_on,
        ("IG", shortened.completed_on): "",
        ("IG", unlimited.completed_on): "",
        ("E1", item.completed_on): item.expires_on,
    }
    assert await list_expiries(driver) == written

    site.edit_expiry(KEY, "FIRE", rig.day(30))
    site.edit_evidence_expiry(KEY, "E1", rig.day(30))
    edited = {(name, fire.completed_on): str(rig.day(30)) for name in ("FIRE", "E1")}
    assert await list_expiries(driver) == written | edited

    await driver.record_completion([replace(fire, is_repeat=True)])
    await driver.add_evidence([replace(item, replaces=(item.completed_on,))])
    assert await list_expiries(driver) == written
    rig.clock.set(rig.clock.now() + timedelta(days=102))
    site.run_cron()
    assert (site.certified_on(KEY, "FIRE"), await list_expiries(driver)) == (None, written)


async def test_enrolments_are_listed_with_who_made_them_and_when_they_ended(rig):
    async def read_accounts():
        yesterday = rig.clock.now() - timedelta(days=1)
        page = await fetch_page(lambda params: rig.client.request("list_requirements", dict, **params), 0, yesterday)
        return {account.key: account for account in page.accounts}

    rig.site.add_account("agency", suspended=True)
    rig.site.assign("agency", "FIRE")
    await rig.plugin.record_completion([Certification(KEY, "FIRE", str(rig.day(-10)), str(rig.day(300)))])
    accounts = await read_accounts()
    (required,), (copy,) = accounts["agency"].assignments, accounts[KEY].assignments
    assert (required.certification, required.status, required.assigned_on) == ("FIRE", "assigned", rig.day(0))
    assert (copy.status, copy.completed_on, copy.expires_on) == ("certified", rig.day(-10), rig.day(300))
    assert (required.is_bridge_made, copy.is_bridge_made, accounts["agency"].is_suspended) == (False, True, True)

    rig.site.unassign("agency", "FIRE")
    rig.clock.set(rig.clock.now() + timedelta(hours=1))
    rig.site.unassign(KEY, "FIRE")
    rig.site.assign(KEY, "FIRE")
    accounts = await read_accounts()
    assert (accounts["agency"].assignments, accounts["agency"].ended_on) == ((), {required.id: rig.day(0)})
    assert [row.is_bridge_made for row in accounts[KEY].assignments] == [False]
