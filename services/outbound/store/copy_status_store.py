"""Works out what has stopped training from being copied, and remembers what was last published about that."""

from collections.abc import Collection, Sequence
from typing import Any, Final, Literal

import msgspec
from sqlalchemy import Row, TextClause, select, text, tuple_
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.holds import HoldKind
from services.outbound.store.schema import COPY_STATUSES
from shared.db.bulk import build_unnest, execute_bulk
from shared.db.unit_of_work import UnitOfWork
from shared.events import CopyStatus, CopyStatusChanged
from shared.events.terms import NO_CAUSE

Source = Literal["esr", "lms"]

HOLDS: Final[dict[Source, HoldKind]] = {"esr": HoldKind.LMS_COMPLETIONS, "lms": HoldKind.ESR_COMPLETIONS}
"""The hold in which each side's training waits."""


async def publish_changed(uow: UnitOfWork, vpd: str, source: Source, keys: Collection[tuple[str, str]]) -> None:
    """Publish the status of those of these records, given by person ID and key, for which it has changed."""
    for row in await update_statuses(uow.connection, vpd, source, keys):
        publish_status(uow, row)


def publish_status(uow: UnitOfWork, row: Row[Any]) -> None:
    """Publish a stored status."""
    event = CopyStatusChanged(
        vpd=row.vpd,
        cause=NO_CAUSE,
        person_id=row.person_id,
        source=row.source,
        key=row.key,
        revision=row.revision,
        status=msgspec.convert(row.status, CopyStatus),
    )
    uow.emit(event, row.person_id, row.source, row.key, row.revision)


async def update_statuses(
    connection: AsyncConnection, vpd: str, source: Source, keys: Collection[tuple[str, str]]
) -> Sequence[Row[Any]]:
    """Store the status of these records, given by person ID and key. Return those that have changed."""
    params = {"vpd": vpd, "source": source, "kind": HOLDS[source].value}
    return await execute_bulk(connection, _UPDATE[source], ("person_id", "key"), sorted(keys), **params)


async def list_candidates(connection: AsyncConnection, vpd: str, source: Source) -> list[tuple[str, str]]:
    """Return the person ID and key of every record that has a status, or may need one."""
    rows = await connection.execute(_CANDIDATES, {"vpd": vpd, "source": source, "kind": HOLDS[source].value})
    return [(row.person_id, row.key) for row in rows]


async def load_page(connection: AsyncConnection, vpd: str, after: Sequence[str], limit: int) -> Sequence[Row[Any]]:
    """Return the stored statuses that follow a person ID, source and key."""
    order = (COPY_STATUSES.c.person_id, COPY_STATUSES.c.source, COPY_STATUSES.c.key)
    query = select(COPY_STATUSES).filter_by(vpd=vpd).where(tuple_(*order) > tuple(after))
    return (await connection.execute(query.order_by(*order).limit(limit))).all()


_HOLD: Final = """LEFT JOIN LATERAL (SELECT state FROM outbound.held_changes
    WHERE (vpd, kind, key) = (:vpd, :kind, t.person_id || '/' || t.key) AND state IN ('held', 'rejected') OFFSET 0
) h ON true"""

_ITEMS: Final = "FROM outbound.items i WHERE (i.vpd, i.person_id, i.key) = (:vpd, t.person_id, t.key)"

_OF_COMPLETION: Final = f"""
SELECT CASE WHEN c.barred THEN 'rejected' ELSE h.state END AS hold, c.content->>'achieved_on' AS achieved_on,
    loaded.content->>'achieved_on' AS earlier_on, loaded.content->>'expires_on' AS earlier_until,
    CASE WHEN (c.withdrawn OR h.state IS NOT NULL) AND NOT EXISTS (SELECT {_ITEMS}) THEN c.revision
    END AS unsent_revision
FROM outbound.completions c {_HOLD}
LEFT JOIN LATERAL (SELECT i.change, i.content {_ITEMS} AND i.state <> 'rejected'
    ORDER BY i.file_number DESC, i.position DESC LIMIT 1) loaded ON loaded.change <> 'withdrawal' AND NOT c.barred
WHERE (c.vpd, c.person_id, c.key) = (:vpd, t.person_id, t.key)"""

_OF_DELIVERY: Final = f"""
SELECT h.state AS hold, d.content->>'achieved_on' AS achieved_on,
    (SELECT max(copy->>'completed_on') FROM jsonb_array_elements(d.written) copy
        WHERE copy->>'certification' <> '' OR h.state = 'held') AS earlier_on,
    CAST(NULL AS text) AS earlier_until, CAST(NULL AS bigint) AS unsent_revision
FROM outbound.deliveries d {_HOLD}
WHERE (d.vpd, d.person_id, d.key) = (:vpd, t.person_id, t.key)"""
"""Evidence stands while a new mapping's history waits, because that doubt is about the mapping."""


def _build_update(record: str) -> TextClause:
    """A record that has never had a status gets no row."""
    return text(f"""
INSERT INTO outbound.copy_statuses AS held (vpd, person_id, source, key, revision, status)
SELECT :vpd, t.person_id, :source, t.key, 1, jsonb_strip_nulls(CASE WHEN r.hold IS NULL
    THEN jsonb_build_object('unsent_revision', r.unsent_revision) ELSE to_jsonb(r) END)
FROM {build_unnest("person_id", "key")} LEFT JOIN LATERAL ({record} OFFSET 0) r ON true
WHERE r.hold IS NOT NULL OR r.unsent_revision IS NOT NULL OR EXISTS (SELECT FROM outbound.copy_statuses s
    WHERE (s.vpd, s.person_id, s.source, s.key) = (:vpd, t.person_id, :source, t.key) OFFSET 0)
ORDER BY t.person_id, t.key
ON CONFLICT (vpd, person_id, source, key) DO UPDATE SET revision = held.revision + 1, status = excluded.status
WHERE held.status <> excluded.status
RETURNING held.*
""")


_UPDATE: Final = {"esr": _build_update(_OF_DELIVERY), "lms": _build_update(_OF_COMPLETION)}

_CANDIDATES: Final = text("""
SELECT person_id, substr(key, length(person_id) + 2) AS key FROM outbound.held_changes WHERE (vpd, kind) = (:vpd, :kind)
UNION SELECT person_id, key FROM outbound.completions WHERE (vpd, 'lms') = (:vpd, :source) AND (withdrawn OR barred)
UNION SELECT person_id, key FROM outbound.copy_statuses WHERE (vpd, source) = (:vpd, :source)
""")
