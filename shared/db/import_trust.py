"""Replaces one trust's rows with those of an export. It locks no table, so other trusts keep running."""

from collections.abc import AsyncIterator, Callable, Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from shared.audit.entry import STATE_HISTORIES
from shared.common.transient_errors import get_sqlstate
from shared.db.export_trust import JSON_LINES, JSON_NULLS, TrustTable, get_driver, list_trust_tables
from shared.db.releases import SERVICES, SETTINGS
from shared.errors import ConfigurationError

ReadTable = Callable[[str], AsyncIterator[bytes]]
"""Yields the named table's lines of JSON, in pieces of any size."""

AUDIT_TABLE: Final = "settings.audit"
"""Append-only. An import adds the entries that it lacks, so it cannot hide what was done since the export."""

_HASH_KEYS: Final = "settings.staff_keys"
"""A key that was created since the export stays, because audit entries name people by it."""

_BAD_DATA_SQLSTATES: Final = ("22", "23")


@dataclass(frozen=True, slots=True)
class StoredTrust:
    """How much a bridge has of a trust."""

    rows: int
    people: int
    last_file_at: datetime | None


async def describe_stored(connection: AsyncConnection, vpd: str) -> StoredTrust:
    """Count a trust's rows. The console's and the trail's count as none, because merely pausing a trust leaves some."""
    counts = {}
    for table in await _list_imported_tables(connection):
        query = text(f"SELECT count(*) FROM {table.name} WHERE vpd = :vpd")
        counts[table.label] = await connection.scalar(query, {"vpd": vpd})
    has_data = any(
        count for name, count in counts.items() if not name.startswith(("console.", AUDIT_TABLE, _HASH_KEYS))
    )
    last_file_at = await connection.scalar(_LAST_FILE, {"vpd": vpd})
    return StoredTrust(sum(counts.values()) if has_data else 0, counts["people.people"], last_file_at)


async def list_partners(connection: AsyncConnection, vpd: str) -> tuple[str, ...]:
    """Return the other trusts with which a trust's people are linked."""
    return tuple(await connection.scalars(_PARTNERS, {"vpd": vpd}))


async def has_messages(connection: AsyncConnection, vpd: str) -> bool:
    """Return whether any outbox has messages of a trust."""
    checks = " OR ".join(f"EXISTS (SELECT FROM {service}.outbox WHERE vpd = :vpd)" for service in SERVICES)
    return bool(await connection.scalar(text(f"SELECT {checks}"), {"vpd": vpd}))


async def add_resync_requests(connection: AsyncConnection, values: Mapping[str, object]) -> None:
    """Store a request for each service that republishes. ``values`` has ``vpd``, ``part``, ``now`` and ``who``."""
    for table in await _list_imported_tables(connection):
        if table.name.endswith(".retellings"):
            await connection.execute(text(_REQUEST_RESYNC.format(table=table.name)), values)


async def replace_rows(connection: AsyncConnection, vpd: str, counts: Mapping[str, int], read: ReadTable) -> None:
    """Replace a trust's rows in the caller's transaction. Raises ConfigurationError if they do not fit the tables."""
    expected = {table.label for table in await list_trust_tables(connection)}
    if differing := sorted(expected ^ counts.keys()):
        raise _build_misfit_error(differing[0])
    await connection.execute(text("SET LOCAL row_security = off"))
    await connection.execute(text("SET LOCAL esrbridge.erasing = 'on'"))  # for dead letters' edits and erased reasons
    await connection.execute(text("CREATE TEMPORARY TABLE imported (line jsonb NOT NULL) ON COMMIT DROP"))
    for service in SERVICES:
        await connection.execute(text(f"DELETE FROM {service}.outbox WHERE vpd = :vpd"), {"vpd": vpd})
    for table in await _list_imported_tables(connection):
        count = counts[table.label]
        is_kept = table.name == AUDIT_TABLE or (table.name == _HASH_KEYS and not count)
        if not is_kept:
            await connection.execute(text(f"DELETE FROM {table.name} WHERE vpd = :vpd"), {"vpd": vpd})
        if table.name == AUDIT_TABLE:
            await connection.execute(_UNFILE_ENTRIES, {"vpd": vpd, "histories": list(STATE_HISTORIES)})
        if not count:
            continue
        try:
            await _load_table(connection, table, vpd, count, read)
        except Exception as error:  # COPY raises the driver's errors, and the rest SQLAlchemy's
            if not get_sqlstate(error).startswith(_BAD_DATA_SQLSTATES):
                raise
            raise _build_misfit_error(table.label) from None  # the server's message may quote a row


async def update_statistics(engine: AsyncEngine, counts: Mapping[str, int]) -> None:
    """Tell the planner of the new rows, which it would otherwise take for a trust that has none."""
    async with engine.execution_options(isolation_level="AUTOCOMMIT").connect() as connection:
        names = [table.name for table in await _list_imported_tables(connection) if counts[table.label]]
        await connection.execute(text(f"ANALYZE (SKIP_LOCKED) {', '.join(names)}"))


async def _list_imported_tables(connection: AsyncConnection) -> list[TrustTable]:
    """Stored settings are left out: they name the old home's files and secrets."""
    return [table for table in await list_trust_tables(connection) if table.name != f"{SETTINGS}.revisions"]


async def _load_table(connection: AsyncConnection, table: TrustTable, vpd: str, count: int, read: ReadTable) -> None:
    await connection.execute(text("TRUNCATE pg_temp.imported"))
    driver = await get_driver(connection)
    await driver.copy_to_table("imported", schema_name="pg_temp", source=read(table.label), **JSON_LINES)
    if await connection.scalar(_COUNT_FITTING, {"vpd": vpd, "columns": list(table.columns)}) != count:
        raise _build_misfit_error(table.label)
    for column in table.identity_columns:
        await connection.execute(_ADVANCE_SEQUENCE, {"table": table.name, "column": column})
    if table.name == AUDIT_TABLE:
        await _merge_audit_entries(connection, vpd)
    values = ", ".join(_build_value(table, column) for column in table.columns)
    statement = _INSERT.format(table=table.name, values=values)
    await connection.execute(text(statement), {"apart": [*table.binary_columns, *table.json_columns]})


async def _merge_audit_entries(connection: AsyncConnection, vpd: str) -> None:
    """Leave only new entries to insert. Two homes may have given the same number to different ones."""
    await connection.execute(text("ANALYZE pg_temp.imported"))
    for statement in (_KEEP_ERASED_TEXTS, _FILE_KNOWN_ENTRIES, _SKIP_KNOWN_ENTRIES, _RENUMBER_ENTRIES):
        await connection.execute(text(statement), {"vpd": vpd})


def _build_value(table: TrustTable, column: str) -> str:
    if column in table.binary_columns:
        return f"decode(i.line ->> '{column}', 'base64')"
    if column not in table.json_columns:
        return f'r."{column}"'
    value = f"i.line -> '{column}'"
    if column not in table.nullable_columns:
        return value
    return f"CASE WHEN {value} <> 'null' OR i.line -> '{JSON_NULLS}' ? '{column}' THEN {value} END"


def _build_misfit_error(table: str) -> ConfigurationError:
    return ConfigurationError(
        f"the export's table {table!r} does not fit this trust or database. Nothing was imported. Export it again"
    )


_LAST_FILE: Final = text("SELECT max(received_at) FROM ingest.files WHERE vpd = :vpd")
_PARTNERS: Final = text("SELECT DISTINCT other_vpd FROM people.links WHERE vpd = :vpd AND other_vpd <> vpd ORDER BY 1")
_REQUEST_RESYNC: Final = """
INSERT INTO {table} (vpd, part, after, asked_at, who, why) SELECT vpd, :part, '', :now, :who, 'an import'
FROM ingest.files WHERE vpd = :vpd LIMIT 1 ON CONFLICT DO NOTHING
"""
"""A trust without files has nothing to republish, and must still count as empty after a failed import."""
_COUNT_FITTING: Final = text(
    "SELECT count(*) FROM pg_temp.imported WHERE line ->> 'vpd' = :vpd AND line ?& CAST(:columns AS text[])"
)
_ADVANCE_SEQUENCE: Final = text("""
SELECT setval(name, highest) FROM pg_get_serial_sequence(:table, :column) AS name,
    (SELECT max(CAST(line ->> CAST(:column AS text) AS bigint)) AS highest FROM pg_temp.imported) i
WHERE highest > nextval(name)
""")
"""The trust leads every key, so its rows keep their numbers. Only its future rows could collide with them."""
_INSERT: Final = """
INSERT INTO {table} OVERRIDING SYSTEM VALUE SELECT {values}
FROM pg_temp.imported i, jsonb_populate_record(CAST(NULL AS {table}), i.line - CAST(:apart AS text[])) r
"""

_UNFILE_ENTRIES: Final = text("""
UPDATE settings.audit SET history = '', key = '', verb = '', details = '{}'
WHERE vpd = :vpd AND history = ANY(CAST(:histories AS text[]))
""")
"""The services' rules read these histories, so they must fit the imported state. The entries themselves stay."""

_EXPORTED: Final = "pg_temp.imported i, jsonb_populate_record(CAST(NULL AS settings.audit), i.line) e"
_IS_SAME_ENTRY: Final = """t.vpd = :vpd AND (t.at, t.who, t.action, t.outcome, t.subject, t.people)
    = (e.at, e.who, e.action, e.outcome, e.subject, e.people)"""
_KEEP_ERASED_TEXTS: Final = f"""
UPDATE settings.audit t SET why = e.why FROM {_EXPORTED}
WHERE {_IS_SAME_ENTRY} AND strpos(e.why, '[erased]') > 0 AND strpos(t.why, '[erased]') = 0
"""
_FILE_KNOWN_ENTRIES: Final = f"""
UPDATE settings.audit t SET history = e.history, key = e.key, verb = e.verb, details = e.details FROM {_EXPORTED}
WHERE {_IS_SAME_ENTRY} AND t.history <> e.history
"""
_SKIP_KNOWN_ENTRIES: Final = f"""
DELETE FROM pg_temp.imported WHERE line -> 'id' IN (
    SELECT i.line -> 'id' FROM {_EXPORTED}, settings.audit t WHERE {_IS_SAME_ENTRY})
"""
_RENUMBER_ENTRIES: Final = """
UPDATE pg_temp.imported i SET line = i.line || jsonb_build_object('id', n.new_id) FROM (
    SELECT id, nextval(pg_get_serial_sequence('settings.audit', 'id')) AS new_id
    FROM (SELECT CAST(line ->> 'id' AS bigint) AS id FROM pg_temp.imported ORDER BY 1) sorted
    WHERE EXISTS (SELECT FROM settings.audit WHERE vpd = :vpd)) n
WHERE CAST(i.line ->> 'id' AS bigint) = n.id
"""
