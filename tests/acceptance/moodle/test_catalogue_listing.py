"""What the driver reads of Moodle's catalogue, and of learners' work in the courses that cannot be mapped."""

from datetime import timedelta

from shared.events import UnmappableWork
from shared.lms.products.moodle.plugin.reader import StatusReader
from shared.lms.requirement_feed import fetch_page
from shared.lms.writer_port import Certification
from tests.acceptance.moodle.driver_rig import KEY


class Store:
    cursor, changes = "", None

    async def load_cursor(self):
        return self.cursor

    async def save_changes(self, changes):
        self.cursor, self.changes = changes.cursor, changes


async def read_feed(rig):
    store = Store()
    await StatusReader(rig.client, KEY.partition("-")[0], store).read()
    return store.changes


async def read_accounts(rig):
    page = await fetch_page(lambda params: rig.client.request("list_requirements", dict, **params), 0, None)
    return {account.key: account for account in page.accounts}


async def test_course_keeps_its_id_through_every_change(rig):
    site = rig.site
    (fire,) = (await read_feed(rig)).certifications
    assert (fire.id > 0, fire.created > 0, fire.is_hidden) == (True, True, False)
    site.add_certification("UNTRACKED")
    site.stop_tracking("UNTRACKED")
    site.add_certification("DELETED")
    site.delete("DELETED")
    site.copy_certification("FIRE", "", "Fire & smoke 2027")
    site.rename("FIRE", "Fire 2026")
    site.change_idnumber("FIRE", "FIRE-2026")
    site.hide("FIRE-2026")

    changes = await read_feed(rig)
    (old,) = changes.certifications
    assert (old.id, old.created, old.active_period) == (fire.id, fire.created, "12 month")
    assert (old.idnumber, old.name, old.is_hidden) == ("FIRE-2026", "Fire 2026", True)
    assert [(entry.kind, entry.name, entry.idnumber, entry.is_hidden) for entry in changes.unmappable] == [
        ("course", "Fire & smoke 2027", "", False),
        ("course", "UNTRACKED training", "UNTRACKED", False),
    ]

    for course in ("FIRE-2026", "UNTRACKED"):
        site.delete(course)
    changes = await read_feed(rig)
    assert (changes.certifications, [entry.name for entry in changes.unmappable]) == ([], ["Fire & smoke 2027"])


async def test_recent_work_is_listed_unless_the_feed_has_reported_it(rig):
    site = rig.site
    keys = enrolled, passed, long_ago, reported, copied, hidden = [f"999-{number}" for number in range(2, 8)]
    for key in keys:
        site.add_account(key)
    site.add_certification("", name="Ward induction")
    site.add_certification("HIDDEN")
    site.assign(long_ago, "Ward induction")
    rig.clock.set(rig.clock.now() + timedelta(days=401))
    day = rig.day(390)
    site.assign(enrolled, "Ward induction")
    site.complete(passed, "Ward induction", day)
    site.unassign(passed, "Ward induction")
    site.complete(KEY, "Ward induction", rig.day(0))
    site.complete(reported, "FIRE", day)
    await rig.plugin.record_completion([Certification(copied, "FIRE", str(day), "")])
    site.assign(hidden, "HIDDEN")
    site.hide("HIDDEN")
    await read_feed(rig)
    site.change_idnumber("FIRE", "")

    ids = {entry.name: entry.id for entry in (await read_feed(rig)).unmappable}
    accounts = await read_accounts(rig)

    assert {key: account.unmappable for key, account in accounts.items() if account.unmappable} == {
        enrolled: (UnmappableWork("course", ids["Ward induction"]),),
        passed: (UnmappableWork("course", ids["Ward induction"], day),),
    }
    assert {key for key, account in accounts.items() if account.sees_training} == {KEY, enrolled, long_ago, reported}
