"""The rows that a batch reads do not grow with the table, even before the table has been analysed."""

from collections.abc import AsyncIterator, Mapping

import msgspec
import pytest
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from esrbridge.embedded import as_role
from services.people import store
from services.people.store import StoredPerson
from shared.db.engine import make_engine
from shared.db.facts import FactStore
from shared.events import Person
from shared.facts import Deletion, Fact, Version
from tests.service.query_plans import disable_autovacuum

FACTS = FactStore("people")
VPD = "999"
STORED = 15_000
BATCH = 500
MAX_ROWS_READ = 4 * BATCH
"""The rows a statement may read: those of the batch, each possibly by several access paths."""


@pytest.fixture
async def connection(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[AsyncConnection]:
    """A transaction with many unanalysed rows for one trust. It is rolled back afterwards.

    The tables must not be analysed meanwhile: only this transaction sees the rows, so the statistics would show many
    pages without rows. That does not happen when rows are committed or vacuumed.
    """
    owner = make_engine(module_database, name="test", pool=1)
    async with owner.begin() as opened:
        await disable_autovacuum(opened, "people.facts", "people.people")
    await owner.dispose()
    engine: AsyncEngine = make_engine(as_role(module_database, "people", passwords["people"]), name="test", pool=2)
    async with engine.connect() as opened:
        await opened.execute(text(_FACTS))
        await opened.execute(text(_PEOPLE))
        yield opened
        await opened.rollback()
    await engine.dispose()


async def test_saving_facts_reads_only_the_batch(connection: AsyncConnection) -> None:
    before = await _rows_read(connection, "facts")
    await FACTS.save(connection, [_fact(number, file_no=2) for number in range(BATCH)])
    assert await _rows_read(connection, "facts") - before <= MAX_ROWS_READ


async def test_deleting_replaced_facts_reads_only_the_batch(connection: AsyncConnection) -> None:
    before = await _rows_read(connection, "facts")
    stored = [Version("A.DAT", 1, int(_key(number)) + 1) for number in range(BATCH)]
    edited = [msgspec.structs.replace(_fact(number, 1), version=version) for number, version in enumerate(stored)]
    assert len(await FACTS.delete_replaced(connection, edited)) == BATCH
    assert await _rows_read(connection, "facts") - before <= MAX_ROWS_READ


async def test_loading_facts_reads_only_the_batch(connection: AsyncConnection) -> None:
    before = await _rows_read(connection, "facts")
    facts = await FACTS.load_live(connection, [(VPD, _key(number)) for number in range(BATCH)])
    assert sum(map(len, facts.values())) == BATCH
    assert await _rows_read(connection, "facts") - before <= MAX_ROWS_READ


async def test_finding_owners_reads_only_the_batch(connection: AsyncConnection) -> None:
    before = await _rows_read(connection, "facts")
    deletions = [Deletion(VPD, "person", _key(number), Version("B.DAT", 2, number)) for number in range(BATCH)]
    assert len(await FACTS.find_owners(connection, deletions)) == BATCH
    assert await _rows_read(connection, "facts") - before <= MAX_ROWS_READ


async def test_locking_and_saving_people_reads_only_the_batch(connection: AsyncConnection) -> None:
    before = await _rows_read(connection, "people")
    keys = [(VPD, _key(number)) for number in range(BATCH)]
    assert len(await store.lock_people(connection, keys)) == BATCH
    await store.save_people(connection, {key: StoredPerson(Person(key[1], "employee"), "", 2, None) for key in keys})
    assert await _rows_read(connection, "people") - before <= MAX_ROWS_READ


def _fact(number: int, file_no: int) -> Fact:
    return Fact(VPD, "person", _key(number), "", _key(number), Version("B.DAT", file_no, number + 1), {"a": "b"})


def _key(number: int) -> str:
    return f"{number * (STORED // BATCH):07d}"


async def _rows_read(connection: AsyncConnection, table: str) -> int:
    """Return how many rows of a table this transaction has read, by any access path."""
    return int((await connection.execute(text(_ROWS), {"table": table})).scalar_one())


_NUMBERED = f"(SELECT n, lpad(CAST(n AS text), 7, '0') AS key FROM generate_series(0, {STORED - 1}) n) numbered"

_FACTS = f"""
INSERT INTO people.facts (vpd, entity, key, slice, owner, file, file_no, line, data)
SELECT '{VPD}', 'person', key, '', key, 'A.DAT', 1, n + 1, jsonb_build_object('a', 'a') FROM {_NUMBERED}
"""

_PEOPLE = f"""
INSERT INTO people.people (vpd, person_id, state, revision, person, file_no)
SELECT '{VPD}', key, 'unknown', 0, jsonb_build_object('person_id', key, 'state', 'unknown'), 1 FROM {_NUMBERED}
"""

_ROWS = """
SELECT coalesce(seq_tup_read, 0) + coalesce(idx_tup_fetch, 0) FROM pg_stat_xact_user_tables
WHERE schemaname = 'people' AND relname = :table
"""
