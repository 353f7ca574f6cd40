"""A poll of a simulated Totara publishes everything under the certifications' keys."""

from datetime import timedelta

import pytest
from sqlalchemy import select, update

from sandbox.totara.plugin import feed
from services.ingest.lms.assignment_store import DatabaseAssignmentStore
from services.ingest.lms.reader_store import save_mapped
from services.ingest.schema import TOTARA_READS
from shared import events
from shared.events.terms import NO_CAUSE
from tests.support.ingest.report_rig import ingest
from tests.support.ingest.totara_rig import TotaraRig

__all__ = ["ingest"]


class CatalogueRig(TotaraRig):
    async def read(self, **options):
        """Poll, and return the user, certification and status of each row that is news."""
        self.rig.broker.events = []
        await self.poll(**options)
        return {(row["user_idnumber"], row["certification_idnumber"], row["status"]) for row in self.records}

    def list_events(self, kind):
        received = [events.decode(it.type, it.body) for it in self.rig.broker.events if it.type in events.TYPES]
        return [event for event in received if isinstance(event, kind)]

    def get_names(self):
        (listing,) = self.list_events(events.CertificationsListed)
        return {item.idnumber: item.renamed_to for item in listing.certifications}

    def change(self, *pairs):
        """Change ID numbers. The plugin compares after each, as it does when ``outbound`` lists training."""
        for old, new in pairs:
            self.totara.change_idnumber(old, new)
            self.totara.plugin.resolvers["local_esrbridge_training_list"](input={"prefix": "999-"})


SWAP = (("FIRE", "SPARE"), ("IG", "FIRE"), ("SPARE", "IG"))


@pytest.fixture
async def site(ingest, tmp_path):
    """Both people are certified in FIRE, and the first is assigned to IG."""
    rig = CatalogueRig(ingest, tmp_path)
    rig.totara.add_certification("IG")
    rig.totara.assign("u1", "IG")
    for user in ("u1", "u2"):
        rig.totara.learner_completes(user, "FIRE")
    rig.totara.add_completion("u1", "FIRE", int((rig.clock.now() - timedelta(days=400)).timestamp()), history=True)
    await rig.read()
    return rig


async def test_renames_are_no_news_about_anybody(site):
    site.change(("FIRE", "F1"), ("F1", "F2"))
    assert (await site.read(), site.get_names()) == (set(), {"FIRE": "F2", "IG": ""})
    site.change(("F2", "FIRE"))
    assert (await site.read(), site.get_names()) == (set(), {"FIRE": "", "IG": ""})
    site.change(*SWAP)
    assert await site.read() == set()
    site.totara.plugin.reinstall()
    assert {status for _, key, status in await site.read() if key == "FIRE"} <= {"certified", "history"}


@pytest.mark.parametrize("pairs", [(("FIRE", "F1"), ("IG", "IG1")), SWAP])
async def test_changes_on_the_day_of_a_rename_are_news(site, pairs):
    site.totara.unassign("u2", "FIRE")
    site.totara.learner_completes("u1", "IG")
    for old, new in pairs:
        site.totara.change_idnumber(old, new)
    news = {("999-1", "IG", "certified"), ("999-2", "FIRE", "gone"), ("999-2", "FIRE", "history")}
    assert await site.read() == news


async def test_rename_during_a_poll_makes_it_begin_again(site, monkeypatch):
    site.totara.learner_completes("u1", "IG")
    read_page, swaps = feed.read_page, [1]

    def swap_afterwards(comparison, params, **options):
        page = read_page(comparison, params, **options)
        if swaps and swaps.pop():
            comparison.db.execute("update certif set idnumber = iif(idnumber = 'IG', 'FIRE', 'IG')")
        return page

    monkeypatch.setattr(feed, "read_page", swap_afterwards)
    site.totara._engine._resolvers.update(site.totara.plugin.resolvers)
    assert await site.read() == {("999-1", "IG", "certified")}
    assert not swaps


async def test_copy_has_the_key_only_if_the_original_is_no_longer_listed(site):
    site.totara.copy_certification("FIRE", "", "Fire 2027")
    site.totara.assign("u1", "Fire 2027")
    site.change(("FIRE", "FIRE-2026"), ("Fire 2027", "FIRE"))
    assert await site.read() == {("999-1", "FIRE#3", "assigned")}
    assert site.get_names() == {"FIRE": "FIRE-2026", "FIRE#3": "FIRE", "IG": ""}
    site.totara.delete("IG")
    site.totara.add_certification("IG")
    site.totara.learner_completes("u1", "IG")
    assert await site.read() == {("999-1", "IG", "certified")}
    site.totara.delete("FIRE-2026")
    assert await site.read() == {("999-1", "FIRE", "gone"), ("999-2", "FIRE", "gone")}


async def test_duplicates_are_read_again_once_they_are_parted(site):
    site.totara.add_certification("FIRE", shortname="Fire 2027")
    await site.read()
    site.totara.change_idnumber("FIRE", "FIRE-2026")
    site.totara.assign("u2", "FIRE")
    assert await site.read() - {("999-1", "FIRE#3", "gone")} == {("999-2", "FIRE#3", "assigned")}


async def test_restored_bridge_follows_the_renames_since_its_backup(site):
    async with site.rig.work.engine.begin() as connection:
        backup = (await connection.execute(select(TOTARA_READS))).one()._asdict()
    site.change(("FIRE", "F1"))
    await site.read()
    site.change(("F1", "F2"))
    async with site.rig.work.engine.begin() as connection:
        await connection.execute(update(TOTARA_READS).values(backup))
    assert (await site.read(), site.get_names()) == (set(), {"FIRE": "F2", "IG": ""})


async def test_assignments_and_the_list_to_renew_follow_a_swap(site, monkeypatch):
    stores = {"999": DatabaseAssignmentStore(site.rig.work, "999", ())}
    async with site.rig.work.engine.begin() as connection:
        await save_mapped(
            connection, events.CertificationsMapped(vpd="999", cause=NO_CAUSE, number=1, certifications=("FIRE",))
        )
    await site.read(assignment_stores=stores)
    assert len(site.list_events(events.AssignmentsChanged)) == 2
    renewed = []
    monkeypatch.setattr(feed, "_renew", lambda _comparison, _prefix, idnumbers: renewed.extend(idnumbers))
    site.change(*SWAP)
    site.clock.set(site.clock.now() + timedelta(days=1))
    await site.read(assignment_stores=stores)
    assert (site.list_events(events.AssignmentsChanged), len(site.list_events(events.AssignmentsRead))) == ([], 1)
    assert renewed == ["IG"]


async def test_unmappable_entries_are_listed(site):
    site.totara.add_learning("programme", "Induction\0")
    await site.read()
    (listing,) = site.list_events(events.CertificationsListed)
    assert listing.unmappable == (events.UnmappableEntry("programme", 1, "Induction"),)
