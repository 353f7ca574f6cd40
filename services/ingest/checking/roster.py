"""The roster of people in the feed, used to count how many a full file omits before and after it is applied.

A feed file's people are recorded at validation (``mentions``) and merged into the trust's roster on admission. The
guard can therefore count before anything is applied, in bounded memory.
"""

from __future__ import annotations

import asyncio
import itertools
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Any, Final

from sqlalchemy import delete, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.domain import AbsenceCount, StreamFile
from services.ingest.schema import FILES, MENTIONS, ROSTER
from shared.db.bulk import build_bulk_insert, execute_bulk
from shared.db.conditions import has_rows
from shared.esr.faults import FileCode

if TYPE_CHECKING:
    from services.ingest.source import PersonMention
    from services.ingest.store import AnyRow

CHUNK_SIZE: Final = 5_000


async def record_mentions(
    connection: AsyncConnection, vpd: str, sha256: str, mentions: Iterable[PersonMention]
) -> None:
    """Record the people in a feed file. A person's last mention wins."""
    await delete_mentions(connection, vpd, sha256)
    remaining = iter(mentions)
    while chunk := await asyncio.to_thread(_next_chunk, remaining):
        last = {mention.person_id: mention.deleted for mention in chunk}
        rows = sorted(last.items())
        await execute_bulk(connection, _UPSERT_MENTIONS, ("person_id", "gone"), rows, vpd=vpd, sha256=sha256)


def _next_chunk(remaining: Iterator[PersonMention]) -> list[PersonMention]:
    return list(itertools.islice(remaining, CHUNK_SIZE))


async def count_absent(
    connection: AsyncConnection, vpd: str, sha256: str, other_kinds: Sequence[str] = ()
) -> AbsenceCount:
    """Count the stored people that a full file omits, except those who were last in a file of ``other_kinds``."""
    row = (await connection.execute(_ABSENCE, {"vpd": vpd, "sha256": sha256, "other_kinds": list(other_kinds)})).one()
    return AbsenceCount(row.absent, row.held)


async def find_held_file(connection: AsyncConnection, vpd: str, name: str, sha256: str) -> AnyRow | None:
    """Return the full file that is held for omitting too many people. ``sha256`` may be a prefix, or empty."""
    is_named = (FILES.c.vpd == vpd) & (FILES.c.name == name) & FILES.c.sha256.startswith(sha256)
    query = select(FILES).where(is_named, FILES.c.status == "held", FILES.c.code == FileCode.F018)
    return (await connection.execute(query.order_by(FILES.c.received_at.desc()))).first()


async def list_missing(
    connection: AsyncConnection, vpd: str, sha256: str, other_kinds: Sequence[str]
) -> list[dict[str, str]]:
    """Return the people whom ``count_absent`` counts."""
    rows = await connection.execute(_MISSING, {"vpd": vpd, "sha256": sha256, "other_kinds": list(other_kinds)})
    return [{"person_id": row.person_id, "last_file": row.file} for row in rows]


async def merge_file(connection: AsyncConnection, vpd: str, file: StreamFile, other_kinds: Sequence[str] = ()) -> int:
    """Merge an admitted file into the roster. Return the number of people newly omitted by a full file."""
    params: dict[str, Any] = {"vpd": vpd, "sha256": file.sha256, "file": file.name, "number": file.number}
    await connection.execute(_MERGE, params)
    if file.mode != "full":
        return 0
    return (await connection.execute(_MARK_ABSENT, params | {"other_kinds": list(other_kinds)})).rowcount


async def delete_mentions(connection: AsyncConnection, vpd: str, sha256: str) -> None:
    """Delete the mentions of a file that has been admitted or never will be."""
    await connection.execute(delete(MENTIONS).where(MENTIONS.c.vpd == vpd, MENTIONS.c.sha256 == sha256))


HAS_ABSENT: Final = has_rows(ROSTER.fullname, "absent_from <> ''")


async def list_absent(connection: AsyncConnection, vpd: str) -> list[dict[str, str]]:
    """Return people who were missing from a full file and have not appeared in a later file."""
    query = select(ROSTER).where(ROSTER.c.vpd == vpd, ROSTER.c.absent_from != "").order_by(ROSTER.c.person_id)
    return [
        {"person_id": row.person_id, "absent_from": row.absent_from, "last_file": row.file}
        for row in await connection.execute(query)
    ]


_UPSERT_MENTIONS: Final = build_bulk_insert(
    MENTIONS, ("person_id", "gone"), scalars=("vpd", "sha256"), on_conflict="update"
)

_IS_EXPECTED: Final = (
    "r.vpd = :vpd AND r.absent_from = '' AND r.file NOT IN "
    "(SELECT name FROM ingest.files WHERE vpd = :vpd AND kind = ANY(CAST(:other_kinds AS text[])))"
)

# Mentions are short-lived, so the planner may think the table is empty or small. These statements force a lookup by the
# full key.

_EXPECTED: Final = (
    "FROM ingest.roster r LEFT JOIN LATERAL ("  # noqa: S608
    "SELECT true AS said FROM ingest.mentions WHERE (vpd, sha256, person_id) = (r.vpd, :sha256, r.person_id) "
    f"AND NOT gone LIMIT 1) m ON true WHERE {_IS_EXPECTED}"
)
_ABSENCE: Final = text(f"SELECT count(*) AS held, count(*) FILTER (WHERE m.said IS NULL) AS absent {_EXPECTED}")
_MISSING: Final = text(f"SELECT r.person_id, r.file {_EXPECTED} AND m.said IS NULL ORDER BY r.person_id")

_MERGE: Final = text("""
WITH mentioned AS (
    DELETE FROM ingest.mentions WHERE vpd = :vpd AND sha256 = :sha256 RETURNING vpd, person_id, gone
), removed AS (
    DELETE FROM ingest.roster WHERE vpd = :vpd AND person_id = ANY(ARRAY(SELECT person_id FROM mentioned WHERE gone))
)
INSERT INTO ingest.roster AS r (vpd, person_id, file, file_no)
SELECT vpd, person_id, :file, :number FROM mentioned m
WHERE NOT gone AND NOT EXISTS (SELECT FROM settings.erased_people e WHERE (e.vpd, e.person_id) = (m.vpd, m.person_id))
ORDER BY person_id
ON CONFLICT (vpd, person_id) DO UPDATE SET file = excluded.file, file_no = excluded.file_no, absent_from = ''
""")

_MARK_ABSENT: Final = text(
    f"UPDATE ingest.roster r SET absent_from = :file WHERE r.file_no < :number AND {_IS_EXPECTED}"  # noqa: S608
)
