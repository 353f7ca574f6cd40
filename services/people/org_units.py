"""Queries for org units (positions and organisations) and the people assigned to them."""

from collections.abc import Iterable, Mapping, Sequence
from datetime import date
from typing import Any, Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.derivation.hierarchy import OrgUnit, OrgUnitDetails, derive_org_unit
from services.people.derivation.organisation_history import VERSION_ENTITY, find_version, to_version
from services.people.schema import HIERARCHY, ORG_UNIT_COLUMNS, SCHEMA
from shared.db.bulk import build_bulk_insert, execute_bulk
from shared.db.facts import FactStore
from shared.db.unit_of_work import UnitOfWork
from shared.events import Cause, HierarchyChanged
from shared.facts import Deletion, Fact, Version

OrgUnitKey = tuple[str, str, str]
"""(trust, kind, key)."""


class StoredItem(msgspec.Struct, frozen=True, gc=False):
    """A stored item and the number of times its published fields have changed."""

    item: OrgUnitDetails
    revision: int


async def derive_org_units(
    connection: AsyncConnection, keys: Iterable[OrgUnitKey], day: date
) -> dict[OrgUnitKey, OrgUnit]:
    """Derive org units from their live facts as of ``day``, omitting those with no facts."""
    return {key: derive_org_unit(key[1], facts, day) for key, facts in (await _load_facts(connection, keys)).items()}


async def derive_past_org_units(
    connection: AsyncConnection, keys: Iterable[OrgUnitKey], day: date
) -> dict[OrgUnitKey, OrgUnit]:
    """Derive org units as they were on ``day``, even if ESR has since overwritten or deleted an organisation."""
    wanted = set(keys)
    version_keys = {(vpd, VERSION_ENTITY, key) for vpd, kind, key in wanted if kind == "organisation"}
    stored = await _load_facts(connection, wanted | version_keys)
    units = {}
    for vpd, kind, key in sorted(wanted):
        facts = stored.get((vpd, kind, key), [])
        if kind == "organisation" and (versions := stored.get((vpd, VERSION_ENTITY, key))):
            facts = [find_version([*versions, *facts], day)]
        if facts:
            units[vpd, kind, key] = derive_org_unit(kind, facts, day)
    return units


async def keep_versions(connection: AsyncConnection, changes: Sequence[Fact | Deletion]) -> None:
    """Store the organisations among these as versions.

    The stored facts are added too, because a repeated record may have moved one to a later line.
    """
    organisations = [change for change in changes if change.entity == "organisation"]
    stored = await _load_facts(connection, [(item.vpd, item.entity, item.key) for item in organisations])
    arrived = [to_version(item) for item in organisations if isinstance(item, Fact)]
    lines = {(fact.vpd, fact.version) for fact in arrived}
    earlier = [to_version(fact) for own in stored.values() for fact in own if (fact.vpd, fact.version) not in lines]
    store = FactStore(SCHEMA)
    await store.delete_replaced(connection, arrived)  # a line that is read again may have other dates
    await store.save(connection, [*earlier, *arrived])


async def _load_facts(connection: AsyncConnection, keys: Iterable[OrgUnitKey]) -> dict[OrgUnitKey, list[Fact]]:
    ordered = sorted(set(keys))
    if not ordered:
        return {}
    facts_by_key: dict[OrgUnitKey, list[Fact]] = {}
    rows = await connection.execute(_FACTS, _columns(ordered))
    for vpd, entity, key, begin, file, file_no, line, data in rows.all():
        fact = Fact(vpd, entity, key, begin, "", Version(file, file_no, line), data)
        facts_by_key.setdefault((vpd, entity, key), []).append(fact)
    return facts_by_key


async def lock_items(connection: AsyncConnection, keys: Iterable[OrgUnitKey]) -> dict[OrgUnitKey, StoredItem]:
    """Lock items in key order, creating rows for new ones, and return each as stored."""
    columns = _columns(sorted(set(keys)))
    await connection.execute(_CREATE, columns)
    rows = await connection.execute(_LOCK, columns)
    return {
        (row.vpd, row.kind, row.key): StoredItem(msgspec.convert(row.item, OrgUnitDetails), row.revision)
        for row in rows
    }


async def save_items(connection: AsyncConnection, rows: Sequence[tuple[OrgUnitKey, StoredItem, date | None]]) -> None:
    """Save org units. The caller must hold their locks."""
    params = _columns([key for key, _, _ in rows])
    params["revision"] = [stored.revision for _, stored, _ in rows]
    params["item"] = [msgspec.json.encode(stored.item).decode() for _, stored, _ in rows]
    params["due"] = [due for _, _, due in rows]
    await connection.execute(_SAVE, params)


async def list_due_items(connection: AsyncConnection, day: date, limit: int, vpd: str = "") -> list[OrgUnitKey]:
    """Return items, of one trust or of all, that may have changed by ``day``."""
    params = {"day": day, "limit": limit, "vpd": vpd}
    return [(row.vpd, row.kind, row.key) for row in await connection.execute(_DUE, params)]


async def enqueue_members(connection: AsyncConnection, changed: Mapping[OrgUnitKey, Cause]) -> None:
    """Queue everyone whose facts refer to one of these org units."""
    for kind, column in ORG_UNIT_COLUMNS.items():
        keys = sorted(key for key in changed if key[1] == kind)
        rows = [(key[0], key[2], changed[key].file, changed[key].file_no) for key in keys]
        statement = text(_ENQUEUE_MEMBERS.format(column=column))
        await execute_bulk(connection, statement, ("vpd", "key", "file", "file_no"), rows)


def publish_item(uow: UnitOfWork, key: OrgUnitKey, item: OrgUnitDetails, revision: int, cause: Cause) -> None:
    """Emit the event for one revision of an org unit."""
    event = HierarchyChanged(
        vpd=key[0],
        cause=cause,
        kind="organisation" if key[1] == "organisation" else "position",
        key=key[2],
        revision=revision,
        name=item.name,
        parent=item.parent,
        active=item.active,
    )
    uow.emit(event, key[1], key[2], revision)


def _columns(keys: Sequence[OrgUnitKey]) -> dict[str, list[Any]]:
    return {"vpd": [key[0] for key in keys], "kind": [key[1] for key in keys], "key": [key[2] for key in keys]}


_FACTS: Final = text("""
SELECT f.vpd, f.entity, f.key, f.slice, f.file, f.file_no, f.line, f.data
FROM unnest(CAST(:vpd AS text[]), CAST(:kind AS text[]), CAST(:key AS text[])) AS t(vpd, entity, key)
CROSS JOIN LATERAL (
    SELECT * FROM people.facts f WHERE (f.vpd, f.entity, f.key) = (t.vpd, t.entity, t.key) OFFSET 0
) f LEFT JOIN people.deletions d ON (d.vpd, d.entity, d.key) = (f.vpd, f.entity, f.key)
WHERE d.vpd IS NULL OR (d.file_no, d.line) < (f.file_no, f.line)
""")

_CREATE: Final = build_bulk_insert(
    HIERARCHY,
    ("vpd", "kind", "key"),
    expressions={"revision": "0", "item": "CAST('{}' AS jsonb)"},
    sort=True,
    on_conflict="ignore",
)

_LOCK: Final = text("""
SELECT h.vpd, h.kind, h.key, h.item, h.revision FROM people.hierarchy h
JOIN unnest(CAST(:vpd AS text[]), CAST(:kind AS text[]), CAST(:key AS text[])) AS t(vpd, kind, key)
USING (vpd, kind, key) ORDER BY 1, 2, 3 FOR UPDATE OF h
""")

_SAVE: Final = text("""
UPDATE people.hierarchy h SET revision = t.revision, item = CAST(t.item AS jsonb), due = t.due
FROM unnest(CAST(:vpd AS text[]), CAST(:kind AS text[]), CAST(:key AS text[]), CAST(:revision AS bigint[]),
    CAST(:item AS text[]), CAST(:due AS date[])) AS t(vpd, kind, key, revision, item, due)
WHERE (h.vpd, h.kind, h.key) = (t.vpd, t.kind, t.key)
""")

_DUE: Final = text(
    "SELECT vpd, kind, key FROM people.hierarchy WHERE due <= :day AND CAST(:vpd AS text) IN ('', vpd) "
    "ORDER BY due LIMIT :limit"
)

_ENQUEUE_MEMBERS: Final = """
INSERT INTO people.again AS held (vpd, person_id, file, file_no)
SELECT DISTINCT ON (f.vpd, f.owner) f.vpd, f.owner, t.file, t.file_no FROM people.facts f
JOIN unnest(CAST(:vpd AS text[]), CAST(:key AS text[]), CAST(:file AS text[]), CAST(:file_no AS bigint[]))
    AS t(vpd, key, file, file_no) ON f.vpd = t.vpd AND f.data ->> '{column}' = t.key
WHERE f.owner <> '' ORDER BY f.vpd, f.owner, t.file_no DESC
ON CONFLICT (vpd, person_id) DO UPDATE SET file = excluded.file, file_no = excluded.file_no
WHERE held.file_no < excluded.file_no
"""
