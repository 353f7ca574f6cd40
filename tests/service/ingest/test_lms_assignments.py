"""Assignments go from a simulated Totara, through ``ingest``'s events, into ``competency``'s history."""

from datetime import timedelta

import pytest
from sqlalchemy import delete, select, update

from sandbox import database as sandbox_database
from sandbox import plugin_requirements
from services.competency.reporting.lms_assignments import store
from services.competency.schema import LMS_ASSIGNMENTS
from services.ingest.event_handler import on_events
from services.ingest.lms.assignment_store import DatabaseAssignmentStore, republish_assignments
from services.ingest.lms.read_requests import LINKS_DELAY, ReadRequestWatcher
from services.ingest.schema import LMS_ASSIGNMENT_READS as READS
from shared import events
from shared.db.engine import make_engine
from shared.events.terms import NO_CAUSE
from shared.lms.requirement_feed import AccountPage, ListedAccount
from shared.messaging.message import Message
from shared.platform.features.declaration import load_service
from shared.platform.subject_access import DataSubject
from tests.support.ingest.report_rig import ingest
from tests.support.ingest.totara_rig import TODAY, TotaraRig, change_link

__all__ = ["ingest"]


class AssignmentRig(TotaraRig):
    def __init__(self, rig, folder, engine):
        super().__init__(rig, folder)
        self.engine, self.calls, self.broken_call = engine, 0, 0
        for user in ("u1", "u2"):
            self.totara.assign(user, "FIRE")

    def wait(self, days):
        self.clock.set(self.clock.now() + timedelta(days=days))

    async def read(self, neighbours=()):
        await self.poll(assignment_stores={"999": DatabaseAssignmentStore(self.rig.work, "999", neighbours)})
        return self.take_events()

    async def list_accounts(self, *accounts):
        """Do the next day's read without an LMS."""
        self.wait(1)
        reader = DatabaseAssignmentStore(self.rig.work, "999", ())
        await reader.save_page(await reader.begin_read(), AccountPage(list(accounts), 0, None))
        return self.take_events()

    def take_events(self):
        messages, self.rig.broker.events = self.rig.broker.events, []
        return [events.decode(message.type, message.body) for message in messages if "Assignments" in message.type]

    async def deliver(self, received):
        async with self.engine.begin() as connection:
            await store.save_events(connection, received)
            await store.mark_arrived(connection, received)

    async def list_people(self, day=None):
        async with self.engine.connect() as connection:
            rows = await store.load_assignments(connection, "999", day or self.clock.today())
        return [row.person_id or row.name for row in rows]

    async def load_stored_text(self):
        async with self.engine.connect() as connection:
            return str(list(await connection.scalars(select(LMS_ASSIGNMENTS.c.content))))

    def add_unlinked(self):
        user = self.totara.add_user(idnumber="", username="agency", firstname="Fern", lastname="Ash")
        self.totara.assign("agency", "FIRE")
        return user


@pytest.fixture
async def site(ingest, tmp_path, database, monkeypatch):
    rig = AssignmentRig(ingest, tmp_path, make_engine(database, name="test"))
    list_page = plugin_requirements.list_page

    def count_call(*arguments):
        rig.calls += 1
        return list_page(*arguments) | ({"records": "[{"} if rig.calls == rig.broken_call else {})

    monkeypatch.setattr(plugin_requirements, "list_page", count_call)
    yield rig
    await rig.engine.dispose()


async def test_quiet_day_takes_one_read_and_one_event(site):
    await site.deliver(await site.read())
    assert (await site.read(), site.calls) == ([], 1)
    site.wait(1)
    (end,) = await site.read()
    await site.deliver([end])
    async with site.engine.connect() as connection:
        assert await store.load_read_at(connection, "999") == site.clock.now()
    assert await site.list_people() == ["1", "2"]


async def test_20000_people_take_21_calls(site, tmp_path):
    with sandbox_database.transaction(tmp_path / "totara.sqlite") as db:
        user = dict(db.execute("select * from user where username = 'other'").fetchone())
        copies = (user | {"id": None, "username": f"n{number}", "idnumber": ""} for number in range(20_000))
        db.executemany(f"insert into user values (:{', :'.join(user)})", copies)
    await site.read()
    assert site.calls == 21


@pytest.mark.parametrize("days_until_retry", [0, 1])
async def test_read_that_is_cut_off_removes_nothing(site, monkeypatch, days_until_retry):
    await site.deliver(await site.read())
    site.wait(1)
    site.totara.unassign("u1", "FIRE")
    monkeypatch.setattr(plugin_requirements, "USERS_PER_PAGE", 4)
    site.broken_call = 3
    (removal,) = await site.read()
    await site.deliver([removal])
    assert await site.list_people() == ["1", "2"]
    site.wait(days_until_retry)
    await site.deliver(await site.read())
    assert await site.list_people(TODAY + timedelta(days=1)) == ["2"]
    assert site.calls == 4 + days_until_retry


async def test_days_of_an_outage_are_answered_whatever_the_order_of_events(site):
    received = await site.read()
    site.wait(1)
    site.add_unlinked()
    site.wait(1)
    site.totara.unassign("u1", "FIRE")
    site.wait(5)
    received += await site.read()
    for event in reversed(received):
        assert await site.list_people() in ([], ["2", "Fern Ash"])  # never a part of a read
        await site.deliver([event, event])
    days = [await site.list_people(TODAY + timedelta(days=days)) for days in (-1, 0, 1, 2)]
    assert days == [[], ["1", "2"], ["1", "2", "Fern Ash"], ["2", "Fern Ash"]]


async def test_resync_replaces_lost_events_and_reads_again(site):
    await site.read()
    async with site.rig.work.unit() as uow:
        after = ""
        while after := await republish_assignments(uow, "999", after, 1):
            pass
    await site.deliver(site.take_events())
    assert await site.list_people() == ["1", "2"]
    site.totara.unassign("u1", "FIRE")
    await site.deliver(await site.read())
    assert await site.list_people() == ["2"]


async def test_shared_site_shows_nobody_who_may_be_another_trusts(site):
    site.totara.assign("other", "FIRE")
    site.add_unlinked()
    await site.deliver(await site.read(neighbours={"998"}))
    assert await site.list_people() == ["1", "2", ""]


async def test_erasure_reaches_the_name_from_before_a_link(site):
    user = site.add_unlinked()
    await site.deliver(await site.read())
    change_link(site, "link", user)
    site.wait(1)
    await site.deliver(await site.read())
    assert await site.list_people() == await site.list_people(TODAY) == ["1", "2", "7"]
    async with site.engine.begin() as connection:
        for source in (*load_service("ingest").personal_data, *load_service("competency").personal_data):
            await connection.execute(delete(source.table).where(source.matches(DataSubject("999", ("7",)))))
    assert "Fern" not in await site.load_stored_text()
    assert await site.list_people() == ["1", "2"]


async def test_replaced_versions_are_deleted_after_two_years(site):
    site.add_unlinked()
    await site.deliver(await site.read())
    site.wait(1)
    site.totara.unassign("agency", "FIRE")
    await site.deliver(await site.read())
    for days, is_stored in ((store.HISTORY_DAYS, True), (1, False)):
        site.wait(days)
        async with site.engine.begin() as connection:
            await store.prune_history(connection, "999", site.clock.today())
        assert ("Fern" in await site.load_stored_text()) == is_stored
        assert await site.list_people() == ["1", "2"]


FIRE = events.ListedAssignment(1, "FIRE", "Fire safety")
INDUCTION = events.UnmappableWork("programme", 2)


def make_account(user_id, *assignments, key=None, **values):
    key = f"999-{user_id}" if key is None else key
    return ListedAccount(user_id, key, "Fern Ash", False, assignments, {}, None, **values)


async def test_work_that_cannot_be_mapped_is_published_and_is_no_requirement(site):
    unlinked = make_account(2, FIRE, key="", unmappable=(INDUCTION,))
    received = await site.list_accounts(make_account(1, unmappable=(INDUCTION,)), unlinked)
    assert [event.unmappable for event in received[:-1]] == [(INDUCTION,), ()]
    await site.deliver(received)
    assert await site.list_people() == ["Fern Ash"]
    async with site.engine.connect() as connection:
        assert not await store.has_linked_accounts(connection, "999")
        assert await store.list_unread(connection, ["999"], site.clock.now())
    passed = events.UnmappableWork("programme", 2, TODAY)
    for work, changes in (((INDUCTION,), []), ((passed,), [(passed,)]), ((), [()]), ((), [])):
        *changed, _ = await site.list_accounts(make_account(1, unmappable=work), unlinked)
        assert [event.unmappable for event in changed] == changes


async def test_people_count_as_assigned_if_they_see_training(site):
    *_, end = await site.list_accounts(
        make_account(1, FIRE),
        make_account(2, FIRE, sees_training=True),
        make_account(3, FIRE, sees_training=False),
        make_account(4, sees_training=True),
        make_account(5, unmappable=(INDUCTION,), sees_training=False),
        make_account(6, key="", sees_training=True),
    )
    assert end.assigned == (1, 2, 4)
    *_, end = await site.list_accounts(make_account(3, FIRE, sees_training=True), make_account(4, sees_training=False))
    assert end.assigned == (3,)


async def test_batches_of_links_lead_to_one_read_after_the_last(site):
    await site.read()
    work, due = site.rig.work, []
    watcher = ReadRequestWatcher(work, [due.append])
    links = events.LinksChanged(vpd="999", cause=NO_CAUSE)
    message = Message(exchange="", type=events.NAMES[type(links)], message_id="1", vpd="999", body=events.encode(links))

    async def let_seconds_pass(seconds):
        async with work.engine.begin() as connection:
            await connection.execute(update(READS).values(not_before=READS.c.not_before - timedelta(seconds=seconds)))
        await watcher.run()

    for _ in range(3):
        await on_events(work, [message], is_embedded=False)
        await let_seconds_pass(LINKS_DELAY.seconds / 2)
    assert due == []
    await let_seconds_pass(LINKS_DELAY.seconds / 2)
    assert due == ["999"]
