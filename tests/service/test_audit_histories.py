"""What an import does to the entries that the services' rules read."""

from datetime import UTC, datetime

from sqlalchemy import select

from services.outbound.store.decision_store import AuditedDecision, list_decisions, record_decisions
from shared.audit.schema import AUDIT
from shared.db.export_trust import copy_rows, list_trust_tables
from shared.db.import_trust import replace_rows
from tests.support.audit import read_entries
from tests.support.tables import engine_of

NOW = datetime(2026, 3, 4, tzinfo=UTC)


async def link(connection, person_id):
    await record_decisions(connection, "991", [AuditedDecision(person_id, "link", "ann", "hers", {"lms_id": "4"})], NOW)


async def export_rows(connection):
    await connection.execute(select(AUDIT.c.id).limit(0))
    tables = {}
    for table in await list_trust_tables(connection):
        chunks = tables[table.label] = []

        async def write(chunk, chunks=chunks):
            chunks.append(bytes(chunk))

        await copy_rows(connection, table, "991", write)
    return {name: b"".join(chunks) for name, chunks in tables.items()}


async def import_rows(engine, tables):
    async def read(name):
        yield tables[name]

    async with engine.begin() as connection:
        await replace_rows(connection, "991", {name: rows.count(b"\n") for name, rows in tables.items()}, read)
        return [decision.subject for decision in await list_decisions(connection, "991")]


async def test_an_import_restores_its_own_history_and_hides_nothing_from_the_trail(database):
    async with engine_of(database) as engine:
        exports = []
        for person_id in ("1", "2"):
            async with engine.begin() as connection:
                await link(connection, person_id)
                exports.append(await export_rows(connection))
        assert await import_rows(engine, exports[0]) == ["1"]
        assert await import_rows(engine, exports[1]) == ["2", "1"]
        assert [entry.action for entry in await read_entries(engine)] == ["matches: link"] * 2
