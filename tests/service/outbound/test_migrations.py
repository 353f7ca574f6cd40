"""Rows as the releases up to 0.6.0 stored them are converted once. Each test is a transaction that is rolled back."""

import json
from datetime import UTC, date, datetime
from importlib import import_module

import msgspec
import pytest
from alembic import command
from alembic.migration import MigrationContext
from alembic.operations import Operations
from alembic.script import ScriptDirectory
from sqlalchemy import text

from services.outbound.model.drift import Drift
from services.outbound.model.holds import HoldKind
from services.outbound.store import retention_store
from services.outbound.store.holds import hold_store, withdrawal_store
from services.outbound.store.reconciliation import difference_store
from services.outbound.store.reports import entry_store
from shared.contracts.lms.reconciliation import DifferenceQuery
from shared.db.migrate import build_alembic_config
from tests.support.databases import copied_database
from tests.support.tables import engine_of

LAST_OF_0_6 = "outbound_0056"
MARK_SUSPECTS = import_module("services.outbound.migrations.versions.0025_suspected_echoes").MARK_SUSPECTS

VPD = "999"
FIRE = {"certification": "FIRE", "competence_name": "Fire", "achieved_on": "2026-01-05"}
COPY = {"certification": "FIRE", "completed_on": "2026-01-05"}
MIDNIGHT = FIRE | {"completed_at": "2026-01-05T00:00:00+00:00"}
CORRECTED = FIRE | {"achieved_on": "2025-01-05"}
RECORD = {"person_id": "1", "key": "a", "revision": 1, "file_no": 1}
WHEN = "2026-03-01T06:00:00+00:00"


class OldDatabase:
    def __init__(self, connection):
        self.connection = connection

    async def insert(self, table, **row):
        row = {"vpd": VPD} | row
        source = f"jsonb_populate_record(CAST(NULL AS outbound.{table}), CAST(:row AS jsonb))"
        names = ", ".join(row)
        statement = text(f"INSERT INTO outbound.{table} ({names}) SELECT {names} FROM {source}")
        await self.connection.execute(statement, {"row": json.dumps(row)})

    async def select(self, query):
        return [tuple(row) for row in await self.connection.execute(text(query))]

    async def migrate(self):
        scripts = ScriptDirectory.from_config(build_alembic_config("outbound"))

        def run(connection):
            with Operations.context(MigrationContext.configure(connection)):
                for script in reversed(list(scripts.iterate_revisions("head", LAST_OF_0_6))):
                    script.module.upgrade()

        await self.connection.run_sync(run)

    async def list_entries(self, view="attention"):
        return await entry_store.list_entries(self.connection, VPD, date(2026, 3, 3), DifferenceQuery(view=view))


@pytest.fixture(scope="module")
def database_of_0_6(postgres_url):
    with copied_database(postgres_url, "template1") as url:
        yield url


@pytest.fixture
async def old(database_of_0_6):
    async with engine_of(database_of_0_6) as engine, engine.connect() as connection:
        async with connection.begin():
            await connection.execute(text("CREATE SCHEMA IF NOT EXISTS outbound"))
        await connection.run_sync(lambda sync: command.upgrade(build_alembic_config("outbound", sync), LAST_OF_0_6))
        yield OldDatabase(connection)


async def test_surges_keep_their_decisions_and_a_list_that_was_shown_its_checksum(old):
    change = {"person_id": "1", "fingerprint": "f", "subject": "s", "before": "b", "after": "a", "since": WHEN}
    for state in ("approved", "held", "rejected"):
        await old.insert("held_surges", kind="account-updates", key=state, state=state, **change)
    await old.insert("held_changes", kind="repairs", key="held", state="held", **change)
    for checksum, shown_at in (("shown", WHEN), ("counted", None)):
        await old.insert(
            "hold_lists", hold="repairs", checksum=checksum, digests=[], created_at=WHEN, shown_at=shown_at
        )
    before = await old.select("TABLE outbound.held_surges UNION TABLE outbound.held_changes ORDER BY 2, 3")

    await old.migrate()

    assert await old.select("TABLE outbound.held_changes ORDER BY 2, 3") == before
    assert await old.select("SELECT checksum FROM outbound.hold_lists") == [("shown",)]


@pytest.mark.parametrize(("has_0_2_written_last", "approved"), [(True, "approved by 0.2"), (False, "approved later")])
async def test_advance_approvals_are_those_of_the_release_that_wrote_last(old, has_0_2_written_last, approved):
    await old.insert("suspension_approvals", person_id="approved by 0.2", last_day="2026-03-09", day="2026-03-10")
    await old.insert(
        "held_changes", kind="suspensions", key="approved later", fingerprint="2026-03-09", state="scheduled"
    )
    if has_0_2_written_last:
        await old.insert("counters", vpd="", name="last written by 0.2", value=1)

    await old.migrate()

    scheduled = await old.select("SELECT key, fingerprint FROM outbound.held_changes WHERE state = 'scheduled'")
    assert (scheduled, await old.select("TABLE outbound.counters")) == ([(approved, "2026-03-09")], [])


async def add_suspect(old, completion=(), delivery=(), item=()):
    await old.insert("completions", **RECORD, **{"state": "confirmed", "content": MIDNIGHT} | dict(completion))
    delivered = {"state": "delivered", "kind": "certification", "content": FIRE}
    await old.insert("deliveries", **RECORD, **delivered | dict(delivery))
    sent = {"sent_file": "f", "position": 1, "file_number": 1, "reference": "r", "content": FIRE, "written_at": WHEN}
    await old.insert("items", person_id="1", key="a", change="new", state="confirmed", **sent | dict(item))
    await old.connection.execute(text(MARK_SUSPECTS))


@pytest.mark.parametrize(
    ("rows", "is_listed"),
    [
        ({}, True),
        ({"delivery": {"there": True, "content": CORRECTED}}, True),
        ({"delivery": {"there": True, "content": {"competence_name": "Fire", "achieved_on": "2025-01-05"}}}, True),
        ({"completion": {"content": FIRE | {"completed_at": "2026-01-05T10:17:00+00:00"}}}, False),
        ({"completion": {"state": "held_by_esr"}}, False),
        ({"item": {"code": "B208"}}, False),
        ({"delivery": {"content": CORRECTED}}, False),
        ({"delivery": {"content": FIRE | {"certification": "HAND"}}}, False),
    ],
)
async def test_suspected_echo_becomes_a_difference(old, rows, is_listed):
    await add_suspect(old, **rows)
    await old.migrate()
    entries = [(entry.code, entry.completed_on, entry_store.can_repair(entry)) for entry in await old.list_entries()]
    assert entries == [("echoed-to-esr", "2026-01-05", False)] * is_listed


async def test_accepted_echo_stays_accepted_and_no_check_ends_it(old):
    await add_suspect(old)
    ((entry_id,),) = await old.select("SELECT left(md5('1/echo/a'), 16)")
    await old.insert("accepted_differences", person_id="1", id=entry_id, facts="")

    await old.migrate()

    ((change,),) = await old.select("SELECT change FROM outbound.differences")
    drift = msgspec.convert(change, Drift)
    assert [(entry.id, entry.facts) for entry in await old.list_entries("accepted")] == [(drift.id, drift.facts)]
    assert await difference_store.lock_for_people(old.connection, VPD, ["1"]) == {}


@pytest.mark.parametrize(
    ("change", "left"),
    [
        ("revision = 2", 1),
        ("withdrawn = true", 0),
        ("barred = true", 0),
        ("content = jsonb_set(content, '{achieved_on}', '\"2026-01-06\"')", 0),
    ],
)
async def test_echo_ends_with_its_completion(old, change, left):
    await add_suspect(old)
    await old.migrate()
    await old.connection.execute(text(f"UPDATE outbound.completions SET {change}"))
    assert len(await old.list_entries()) == left
    await retention_store.purge_expired(old.connection, VPD, datetime(2026, 1, 1, tzinfo=UTC))
    assert len(await old.select("TABLE outbound.differences")) == left


EVIDENCE = COPY | {"certification": ""}
RETIRED = COPY | {"completed_on": "2025-01-05"}


@pytest.mark.parametrize(
    ("stored", "ended", "written", "retired", "withdrawals"),
    [
        ({"state": "wanted"}, "", [], [], []),
        ({"state": "wanted", "ended": "withdrawn"}, "", [], [], []),
        ({"state": "delivered"}, "", [COPY], [], []),
        ({"state": "delivered", "kind": "evidence", "code": "sandbox"}, "", [EVIDENCE], [], []),
        ({"state": "withdrawn", "there": True}, "", [COPY], [], []),
        ({"state": "withdrawn", "content": {}}, "", [], [], []),
        ({"state": "withdrawing"}, "withdrawn", [COPY], [COPY], [COPY]),
        ({"state": "held", "there": True}, "withdrawn", [COPY], [COPY], [COPY]),
        ({"state": "delivered", "code": "cannot-withdraw"}, "withdrawn", [COPY], [COPY], []),
        (
            {"state": "delivered", "code": "cannot-withdraw", "written": [RETIRED, COPY], "retired": [RETIRED]},
            *("", [RETIRED, COPY], [RETIRED], []),
        ),
    ],
)
async def test_delivery_lists_its_copies(old, stored, ended, written, retired, withdrawals):
    await old.insert("deliveries", **RECORD, **{"kind": "certification", "content": FIRE} | stored)
    await old.migrate()
    converted = await old.select("SELECT state, ended, written, retired, withdrawals FROM outbound.deliveries")
    assert converted == [(stored["state"], ended, written, retired, withdrawals)]


async def test_withdrawal_without_listed_copies_meets_the_gate(old):
    await old.insert("deliveries", **RECORD, kind="certification", content=FIRE, state="withdrawing")
    await old.migrate()
    assert [change.key for change in await withdrawal_store.load_lms_withdrawals(old.connection, VPD)] == ["1/a"]


async def test_accounts_and_unsendable_completions_are_judged_again_and_stages_stay(old):
    await old.insert("policies", fingerprint="f", link_rules=1)
    await old.insert("policies", vpd="998", fingerprint="f")
    await old.insert("counters", name="assigned before 0.4", value=1)
    await old.insert("stages", stage="accounts", state="approved", changed_at=WHEN)
    unsendable = RECORD | {"content": FIRE, "state": "unsendable", "approved_revision": 1}
    for column in ("source_course", "date_from"):
        await old.insert("completions", **unsendable | {"key": column, "fault_column": column})

    await old.migrate()

    policies = await old.select("SELECT vpd, fingerprint, has_unchecked_links FROM outbound.policies ORDER BY 1")
    assert policies == [("998", "", True), ("999", "", False)]
    completions = await old.select("SELECT key, approved_revision FROM outbound.completions ORDER BY 1")
    assert completions == [("date_from", 1), ("source_course", -1)]
    assert await old.select("SELECT state FROM outbound.stages") == [("approved",)]
    assert await old.select("TABLE outbound.counters") == []


async def test_changes_admitted_on_the_day_of_the_upgrade_still_count(old):
    day = date(2026, 3, 2)
    counters = {"job_updates": 3, "job_updates end changed": 2, "job_updates_day": day.toordinal(), "reference": 7}
    for name, value in counters.items():
        await old.insert("counters", name=name, value=value)

    await old.migrate()

    admitted = await hold_store.count_by_day(old.connection, VPD, HoldKind.JOB_UPDATES, day)
    assert admitted == {day: {"": 3, "end changed": 2}}
    assert await old.select("SELECT name FROM outbound.counters WHERE name NOT LIKE 'week %'") == [("reference",)]
