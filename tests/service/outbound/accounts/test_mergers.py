"""Handing accounts over in a merger, with three trusts on one simulated Totara."""

from functools import partial

import pytest
from sqlalchemy import text

from services.outbound.decisions.merger_table import import_table
from services.outbound.handlers import OutboundHandlers
from services.outbound.lms.drivers import create_drivers
from services.outbound.model.mergers import find_partners
from services.outbound.modes.all_trusts import SyncScheduler
from services.outbound.modes.night import TrustSync
from services.outbound.store.reconciliation import run_store
from services.outbound.store.to_lms.site_store import DriverStore
from shared import events
from shared.contracts.lms.mergers import NumberTable
from shared.errors import DecisionError, LmsUnavailableError
from shared.events import Job
from shared.lms.products.totara.plugin_accounts import PluginAccountOperations
from shared.messaging.message import Message
from shared.messaging.topology import EVENTS
from tests.acceptance.simulated_totara import open_simulated_site
from tests.service.outbound.bench import FEED, AccountCommands, make_person, outbound_bench
from tests.support.audit import read_entries
from tests.support.trust_settings import build_bridge_config

OLD, OTHER, NEW = "901", "902", "903"
LEFT = {"state": "leaver", "termination_date": "2026-03-01", "revision": 2}
STRANGER = {"first_name": "Basil", "last_name": "Mockford", "birth_date": "1961-07-08"}


class Merger:
    """``outbound`` for two old trusts and a new one."""

    def __init__(self, outbound, site, folder):
        self.outbound, self.site, self.work, self._folder = outbound, site, outbound.work, folder
        self.commands = AccountCommands(self.work, "a.nother", {})

    async def start(self, *, is_agreed=True, **accounts):
        old_halves = [{"trust": NEW, "purpose": "merger", "role": "old"}] * is_agreed
        new_halves = [{"trust": vpd, "purpose": "merger", "role": "new"} for vpd in (OLD, OTHER)]
        shared = {"lms": self.site.lms_settings, "accounts": accounts}
        halves = {OLD: old_halves, OTHER: old_halves, NEW: new_halves}
        config = build_bridge_config(
            {"trusts": [shared | {"vpd": vpd, "agreements": agreements} for vpd, agreements in halves.items()]}
        )
        await self.outbound.reconciler.stop()
        self.outbound.handlers = OutboundHandlers(self.work, {trust.vpd: trust.accounts for trust in config.trusts})
        self.outbound.reconciler = SyncScheduler(self.work, [self._build(config, trust) for trust in config.trusts])

    def _build(self, config, trust):
        records = DriverStore(self.work.engine, trust.vpd)
        drivers = partial(create_drivers, trust, self._folder, self.work.clock, records)
        return TrustSync(self.work, trust, drivers, partners=find_partners(config, trust.vpd))

    async def send(self, vpd, *people):
        received = [events.EmployeeChanged(vpd=vpd, cause=FEED, person=person) for person in people]
        for event in (*received, events.FileCompleted(vpd=vpd, cause=FEED, status="completed", records=len(people))):
            kind, body = events.NAMES[type(event)], events.encode(event)
            message = Message(exchange=EVENTS, type=kind, message_id="1", vpd=vpd, body=body)
            await self.outbound.handlers.on_events([message])

    async def sync(self, vpd, *people):
        await self.send(vpd, *people)
        await self.outbound.reconcile()

    async def import_rows(self, *rows, replace=False):
        table = NumberTable(who="a.nother", why="agreed", rows=rows, replace=replace)
        return (await import_table(self.work, NEW, (OLD, OTHER), table, {})).to_json()

    async def list_questions(self):
        async with self.work.reading() as connection:
            query = text("SELECT person_id, reason FROM outbound.matches WHERE state = 'asked'")
            return dict((await connection.execute(query)).all())

    async def list_linked(self, *person_ids):
        """Return the user IDs of the new trust's people."""
        async with self.work.reading() as connection:
            query = text("SELECT person_id, seen->>'lms_id' FROM outbound.accounts WHERE vpd = :vpd")
            users = dict((await connection.execute(query, {"vpd": NEW})).all())
        return [int(users[person_id]) for person_id in person_ids]

    def list_open(self):
        return sorted(item.idnumber for item in self.site.accounts() if item.idnumber and not item.suspended)


@pytest.fixture
async def merger(database, passwords, tmp_path):
    async with outbound_bench(database, passwords, tmp_path) as outbound:
        with open_simulated_site(tmp_path, outbound.clock) as site:
            try:
                yield Merger(outbound, site, tmp_path)
            finally:
                await outbound.reconciler.stop()


def make_job(assignment_id, title):
    return Job(assignment_id=assignment_id, assignment_number=assignment_id, position_name=title, start="2020-01-01")


@pytest.mark.parametrize("step", ["unlink_accounts", "link_accounts", "adopt_jobs", "set_idnumbers"])
async def test_interrupted_handover_is_finished_and_audited_once_on_each_side(merger, monkeypatch, step):
    await merger.start(jobs=True, owners={"idnumber": "bridge"})
    await merger.sync(OLD, make_person("1", jobs=(make_job("11", "Porter"), make_job("12", "Nurse"))))
    user, original = merger.site.account("901-1").id, getattr(PluginAccountOperations, step)

    async def lose_response(*arguments, **options):
        monkeypatch.setattr(PluginAccountOperations, step, original)
        await original(*arguments, **options)
        raise LmsUnavailableError("no response")

    monkeypatch.setattr(PluginAccountOperations, step, lose_response)
    await merger.sync(NEW, make_person("7", jobs=(make_job("72", "Nurse"),)))
    assert getattr(PluginAccountOperations, step) is original
    await merger.outbound.advance_backoff(3600)
    await merger.outbound.reconcile()

    assert (merger.list_open(), merger.site.account("903-7").id) == (["903-7"], user)
    jobs = merger.site._find("job", userid=user)
    assert {job["idnumber"]: bool(job["enddate"]) for job in jobs} == {"901-11": True, "903-72": False}
    audited = [entry for entry in await read_entries(merger.work.engine) if entry.action.startswith("merger")]
    assert [(entry.vpd, entry.action, (entry.key,)) for entry in audited] == [
        (OLD, "merger: hand over", ("1",)),
        (NEW, "merger: hand over", ("7",)),
    ]
    with pytest.raises(DecisionError, match="Undo the link in the new trust"):
        await merger.commands.decide_match(OLD, "1", "link", "hers", str(user))


async def test_late_handover_reopens_only_what_the_old_trust_suspended(merger):
    await merger.start(merger_wait_days=1)
    await merger.sync(OLD, make_person("1"), make_person("2", **STRANGER))
    merger.site.edit_account("901-2", suspended=True)
    await merger.sync(OLD, make_person("1", **LEFT))
    assert merger.list_open() == ["901-1"]
    merger.outbound.advance_clock(days=1)
    await merger.outbound.reconcile()
    assert merger.list_open() == []
    await merger.sync(NEW, make_person("7"), make_person("8", **STRANGER))
    assert (merger.list_open(), merger.site.account("901-2").suspended) == (["901-1"], True)


async def test_leaver_waits_for_a_question_but_not_after_the_agreement_has_ended(merger):
    await merger.start(merger_wait_days=0)
    await merger.sync(OLD, make_person("1"))
    await merger.sync(OTHER, make_person("2"))
    await merger.sync(NEW, make_person("7"))
    assert await merger.list_questions() == {"7": "several-candidates"}
    await merger.sync(OLD, make_person("1", **LEFT))
    assert merger.list_open() == ["901-1", "902-2"]

    await merger.start(is_agreed=False)
    merger.outbound.advance_clock(days=1)
    await merger.commands.decide_match(NEW, "7", "link", "hers", str(merger.site.account("902-2").id))
    await merger.outbound.reconcile()
    assert (merger.list_open(), await merger.list_questions()) == (["902-2"], {"7": "belongs-to-another"})


async def test_site_that_cannot_store_links_asks_instead_of_creating_a_second_account(merger, monkeypatch):
    async def cannot_link(_):
        return False

    await merger.start()
    await merger.sync(OLD, make_person("1"))
    monkeypatch.setattr(PluginAccountOperations, "can_link", cannot_link)
    await merger.sync(NEW, make_person("7"))
    assert (merger.list_open(), await merger.list_questions()) == (["901-1"], {"7": "cannot-hand-over"})


async def test_table_is_imported_whole_or_not_at_all(merger):
    await merger.start(username="person_id")
    await merger.sync(OLD, make_person("1"), make_person("2", employee_number="0042"), make_person("3", **LEFT))
    await merger.sync(OTHER, make_person("1", email="other@trust.example"))
    await merger.sync(NEW, make_person("6", **STRANGER))
    async with merger.work.engine.begin() as connection:  # as after a driver that returns no ID for a new account
        await connection.execute(text("UPDATE outbound.accounts SET seen = seen - 'lms_id'"))
    with pytest.raises(DecisionError, match=r"row 1: .* Run 'esrbridge reconciliation run --trust 901'"):
        await merger.import_rows({"old_person_id": "2", "new_person_id": "6"})
    async with merger.work.engine.begin() as connection:
        for vpd in (OLD, OTHER):
            await run_store.request(connection, vpd, merger.work.clock.now())
    await merger.outbound.reconcile()
    unlike_anyone = STRANGER | {"first_name": "Ivy", "last_name": "Draftley"}
    await merger.send(NEW, *(make_person(person_id, **unlike_anyone) for person_id in "789"))
    good = {"old_employee_number": "42", "new_employee_number": "27", "confirmed": True}
    with pytest.raises(DecisionError) as refusal:
        await merger.import_rows(
            good,
            {"old_person_id": "1", "new_person_id": "8"},
            {"old_person_id": "5", "new_person_id": "8"},
            {"old_person_id": "2", "new_person_id": "8"},
            {"old_person_id": "1", "old_vpd": OLD, "new_person_id": "6", "confirmed": True},
            {"old_person_id": "1", "old_vpd": "904", "new_person_id": "8"},
            {"old_person_id": "3", "new_person_id": "8", "new_employee_number": "29"},
            {"old_person_id": "3", "row": 30},
        )
    assert refusal.value.sentence.removeprefix("nothing was linked: ").split("; ") == [
        "row 2: several people have the old number. Add the old VPD",
        "row 3: the old person ID is not known. Correct it",
        "row 4: row 1 pairs one of these people with someone else. Keep one of the rows",
        "row 5: the person has another account already. To give that up for the old one, import with --replace",
        "row 6: the old VPD must be 901 or 902",
        "row 7: the new employee number and person ID are different people's",
        "row 30: give the new employee number or the new person ID",
    ]

    users = [merger.site.account(key).id for key in ("902-1", "901-2")]
    rows = [good, good, {"old_person_id": "3", "new_person_id": "9"}]
    rows += [{"old_person_id": "1", "old_vpd": OTHER, "new_person_id": "6"}]
    with pytest.raises(DecisionError, match=r"linked: row 4: .*birth date, first name, last name.* slipped by a row"):
        await merger.import_rows(*rows, replace=True)
    rows[-1]["confirmed"] = True
    assert await merger.import_rows(*rows, replace=True) == {"linked": 2, "already_linked": 0, "without_account": 1}
    await merger.outbound.reconcile()
    assert await merger.list_linked("6", "7") == users
    assert merger.list_open() == ["901-1", "901-2", "902-1", "903-8", "903-9"]  # linked accounts keep their ID numbers
    assert await merger.import_rows(*rows) == {"linked": 0, "already_linked": 2, "without_account": 1}
