"""Counting people absent from a full file looks each person up once, whatever the table statistics say."""

from collections.abc import AsyncIterator, Mapping

import pytest
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.checking import roster
from shared.db.engine import make_engine
from tests.service.query_plans import disable_autovacuum, max_rows_read

pytestmark = pytest.mark.fresh_sessions

PEOPLE_COUNT = 3_000
VPD = "999"

PEOPLE = "SELECT CAST(n AS text) AS person_id FROM generate_series(1, :many) n"
INSERT_ROSTER = (
    f"INSERT INTO ingest.roster (vpd, person_id, file, file_no) SELECT :vpd, person_id, 'A', 1 FROM ({PEOPLE}) p"
)
INSERT_MENTIONS = (
    f"INSERT INTO ingest.mentions (vpd, sha256, person_id, gone) SELECT :vpd, 'b', person_id, :gone FROM ({PEOPLE}) p"
)


@pytest.fixture
async def ingest(database: str) -> AsyncIterator[AsyncConnection]:
    """A connection whose tables have been emptied, as they are in production after each file is admitted."""
    engine = make_engine(database, name="test")
    async with engine.begin() as connection:
        await disable_autovacuum(connection, "ingest.mentions", "ingest.roster")
        await connection.execute(text(INSERT_MENTIONS), {"vpd": VPD, "many": PEOPLE_COUNT, "gone": False})
    async with engine.begin() as connection:
        await connection.execute(text("DELETE FROM ingest.mentions"))
    async with engine.begin() as connection:
        await connection.execute(text("ANALYZE ingest.mentions"))
    async with engine.connect() as connection:
        yield connection
    await engine.dispose()


@pytest.mark.parametrize("gone", [True, False])
async def test_each_person_is_looked_up_once(ingest: AsyncConnection, gone: bool) -> None:
    params: Mapping[str, object] = {"vpd": VPD, "many": PEOPLE_COUNT, "gone": gone}
    for statement in (INSERT_ROSTER, INSERT_MENTIONS):
        await ingest.execute(text(statement), params)
    absence = await roster.count_absent(ingest, VPD, "b")
    assert (absence.absent, absence.total) == (PEOPLE_COUNT * gone, PEOPLE_COUNT)
    params = {"vpd": VPD, "sha256": "b", "other_kinds": [], "file": "B", "number": 2}
    for statement in (roster._ABSENCE, roster._MERGE):
        assert await max_rows_read(ingest, statement, params) <= PEOPLE_COUNT
    assert (await roster.count_absent(ingest, VPD, "b")).total == PEOPLE_COUNT * (not gone)
