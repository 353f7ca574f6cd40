"""Queries for certifications written to upload files and not yet seen in the LMS."""

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from typing import Any, Final

from sqlalchemy import Row, select, text, tuple_
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.schema import UPLOADS
from services.competency.training.store.people import PersonKey
from shared.db.conditions import has_rows

UploadKey = tuple[str, str, str]
"""A (trust, person ID, decision key) tuple."""


async def record_written(connection: AsyncConnection, written: Mapping[UploadKey, int], now: datetime) -> None:
    """Record the uploads written, with the revisions of their decisions."""
    if written:
        revisions = [written[key] for key in sorted(written)]
        await connection.execute(_WRITTEN, _columns(written) | {"revision": revisions, "moment": now})


async def mark_due(connection: AsyncConnection, vpds: Iterable[str], before: datetime) -> None:
    """Mark uploads written before ``before`` for checking, because these trusts' LMSs have since reported."""
    unique_vpds = sorted(set(vpds))
    if unique_vpds:
        await connection.execute(_MARK_DUE, {"vpd": unique_vpds, "before": before})


HAS_DUE: Final = has_rows(UPLOADS.fullname, "due")


async def list_people_due(connection: AsyncConnection, limit: int) -> list[PersonKey]:
    """Return people with uploads to check."""
    query = select(UPLOADS.c.vpd, UPLOADS.c.person_id).where(UPLOADS.c.due).distinct().limit(limit)
    return [(row.vpd, row.person_id) for row in await connection.execute(query)]


async def list_due(connection: AsyncConnection, people: Sequence[PersonKey]) -> Sequence[Row[Any]]:
    """Return the uploads to check. The caller must hold these people's locks, so no other replica checks them."""
    condition = tuple_(UPLOADS.c.vpd, UPLOADS.c.person_id).in_(people)
    return (await connection.execute(select(UPLOADS).where(UPLOADS.c.due, condition))).all()


async def record_results(
    connection: AsyncConnection,
    checked: Iterable[UploadKey],
    to_retry: Iterable[UploadKey],
    finished: Iterable[UploadKey],
) -> None:
    """Mark uploads as checked, schedule retries, and delete those now shown or no longer needed."""
    for statement, keys in ((_MARK_CHECKED, checked), (_MARK_RETRY, to_retry), (_DELETE_FINISHED, finished)):
        await connection.execute(statement, _columns(keys))


def _columns(keys: Iterable[UploadKey]) -> dict[str, Any]:
    ordered = sorted(keys)
    return {name: [key[index] for key in ordered] for index, name in enumerate(("vpd", "person_id", "key"))}


_WRITTEN: Final = text("""
INSERT INTO competency.uploads AS held (vpd, person_id, key, revision, times, written_at, due)
SELECT vpd, person_id, key, revision, 1, CAST(:moment AS timestamptz), false FROM unnest(CAST(:vpd AS text[]),
    CAST(:person_id AS text[]), CAST(:key AS text[]), CAST(:revision AS bigint[])) AS t(vpd, person_id, key, revision)
ON CONFLICT (vpd, person_id, key) DO UPDATE SET revision = excluded.revision, written_at = excluded.written_at,
    due = false, times = CASE WHEN held.revision = excluded.revision THEN held.times ELSE 1 END
WHERE held.revision < excluded.revision OR held.revision = excluded.revision AND held.written_at IS NULL
""")

_MARK_DUE: Final = text("""
UPDATE competency.uploads u SET due = true
WHERE u.vpd = ANY(CAST(:vpd AS text[])) AND NOT u.due AND u.written_at < :before
    AND EXISTS (SELECT 1 FROM competency.facts f WHERE f.vpd = u.vpd AND f.entity = 'certification')
""")
"""Only a full certification report reveals missing rows. A completion file covers only the people in it."""

_KEYS: Final = (
    "unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[]), CAST(:key AS text[])) AS t(vpd, person_id, key)"
)
_SAME: Final = "(u.vpd, u.person_id, u.key) = (t.vpd, t.person_id, t.key)"

_MARK_CHECKED: Final = text(f"UPDATE competency.uploads u SET due = false FROM {_KEYS} WHERE {_SAME}")

_MARK_RETRY: Final = text(
    "UPDATE competency.uploads u SET revision = u.revision + 1, times = u.times + 1, written_at = NULL "
    f"FROM {_KEYS} WHERE {_SAME}"
)

_DELETE_FINISHED: Final = text(f"DELETE FROM competency.uploads u USING {_KEYS} WHERE {_SAME}")
