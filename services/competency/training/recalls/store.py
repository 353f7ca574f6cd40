"""Queries for recalls and their records. Whoever changes them holds the exclusive lock on the trust's mappings."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from datetime import date, datetime
from typing import TYPE_CHECKING, Final

import msgspec
from sqlalchemy import func, insert, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.schema import PEOPLE, RECALLED_RECORDS, RECALLS
from services.competency.training.translation.recall_rulings import RecalledRecord
from shared.audit.scope import note_people
from shared.db.bulk import build_bulk_insert, build_unnest, execute_bulk, to_json
from shared.errors import DecisionError

if TYPE_CHECKING:
    from services.competency.training.recalls.entries import RecallEntry
    from services.competency.training.recalls.progress import Standing
    from shared.contracts.training.recalls import Recall, RecordState, Selection

_RECORD: Final = msgspec.json.Decoder(RecalledRecord)


async def add_recall(
    connection: AsyncConnection, vpd: str, selection: Selection, who: str, why: str, at: datetime
) -> int:
    """Store a recall and return its number."""
    from shared.contracts.training.recalls import Selection  # noqa: PLC0415

    highest = await connection.scalar(select(func.max(RECALLS.c.number)).where(RECALLS.c.vpd == vpd))
    number: int = (highest or 0) + 1
    values = selection.model_dump(mode="json", include=set(Selection.model_fields))
    await connection.execute(insert(RECALLS).values(vpd=vpd, number=number, selection=values, who=who, why=why, at=at))
    return number


async def add_entries(connection: AsyncConnection, vpd: str, number: int, entries: Sequence[RecallEntry]) -> None:
    """Store a recall's records."""
    note_people(entry.person_id for entry in entries)
    rows = [(vpd, entry.person_id, number, entry.position, to_json(entry.record), entry.state) for entry in entries]
    await execute_bulk(connection, _ADD_ENTRIES, _ENTRY_COLUMNS, rows)


async def list_recalls(connection: AsyncConnection, vpd: str, number: int | None = None) -> list[Recall]:
    """Return a trust's recalls, newest first, or only the one with this number."""
    from shared.contracts.training.recalls import Recall, Selection  # noqa: PLC0415

    rows = await connection.execute(_RECALLS, {"vpd": vpd, "number": number})
    return [Recall(**row, description=Selection(**row["selection"]).describe()) for row in rows.mappings()]


async def require_recall(connection: AsyncConnection, vpd: str, number: int) -> Recall:
    """Return a recall. Raises DecisionError if it does not exist."""
    recalls = await list_recalls(connection, vpd, number)
    if not recalls:
        raise DecisionError(f"there is no recall {number}. 'esrbridge completions recall list' shows the numbers")
    return recalls[0]


async def load_standings(
    connection: AsyncConnection, vpd: str, entries: Sequence[RecallEntry], today: date, *, reveal: bool
) -> dict[int, Standing]:
    """Return the standing of each record by its position. Names and employee numbers need ``reveal``."""
    from services.competency.training.recalls.progress import Standing  # noqa: PLC0415

    names = ("position", "person_id", "source", "key", "certification", "day")
    rows = [
        (item.position, item.person_id, item.record.source, item.record.key, item.record.certification, item.record.day)
        for item in entries
    ]
    standings = await execute_bulk(connection, _STANDINGS, names, rows, vpd=vpd, today=today, reveal=reveal)
    return {position: Standing(*values) for position, *values in standings}


async def load_entries(connection: AsyncConnection, vpd: str, number: int) -> list[RecallEntry]:
    """Return a recall's records in order."""
    from services.competency.training.recalls.entries import RecallEntry  # noqa: PLC0415

    rows = await connection.execute(_ENTRIES, {"vpd": vpd, "number": number})
    return [RecallEntry(row.person_id, row.position, _RECORD.decode(row.record), row.state, row.is_due) for row in rows]


async def load_approved(connection: AsyncConnection, vpd: str) -> dict[str, list[RecalledRecord]]:
    """Return the records that any recall covers now, by person."""
    approved = defaultdict(list)
    for person_id, record in await connection.execute(_APPROVED, {"vpd": vpd}):
        approved[person_id].append(_RECORD.decode(record))
    return approved


async def set_state(
    connection: AsyncConnection, vpd: str, number: int, entries: Sequence[RecallEntry], state: RecordState
) -> None:
    """Store a decision on some of a recall's records."""
    params = {"vpd": vpd, "number": number, "state": state, "is_due": state != "rejected"}
    await connection.execute(_SET_STATE, params | {"positions": [entry.position for entry in entries]})


async def list_candidates(connection: AsyncConnection, vpd: str, name: str) -> list[str]:
    """Return the people with training in this certification or course, or with any if it is empty."""
    return list(await connection.scalars(_CANDIDATES, {"vpd": vpd, "name": name}))


async def list_linked(connection: AsyncConnection, vpd: str) -> list[str]:
    """Return the people who have other records."""
    query = select(PEOPLE.c.person_id).where(PEOPLE.c.vpd == vpd, PEOPLE.c.links.is_not(None))
    return list(await connection.scalars(query))


_ENTRY_COLUMNS: Final = ("vpd", "person_id", "number", "position", "record", "state")
_ADD_ENTRIES: Final = build_bulk_insert(RECALLED_RECORDS, _ENTRY_COLUMNS)

_RECALLS: Final = text("""
SELECT r.number, r.selection, r.who, r.why, r.at, count(DISTINCT e.person_id) AS people,
    count(*) FILTER (WHERE e.state = 'waiting') AS waiting, count(*) FILTER (WHERE e.state = 'approved') AS approved,
    count(*) FILTER (WHERE e.state = 'rejected') AS rejected, count(*) FILTER (WHERE e.state = 'undone') AS undone,
    count(*) FILTER (WHERE e.state = 'undone' AND EXISTS (SELECT FROM competency.recalled_records o
        WHERE (o.vpd, o.person_id, o.state) = (e.vpd, e.person_id, 'approved')
        AND (o.record -> 'source', o.record -> 'key', o.record -> 'day')
            = (e.record -> 'source', e.record -> 'key', e.record -> 'day'))) AS still_recalled
FROM competency.recalls r LEFT JOIN competency.recalled_records e USING (vpd, number)
WHERE r.vpd = :vpd AND r.number = COALESCE(CAST(:number AS bigint), r.number)
GROUP BY r.vpd, r.number ORDER BY r.number DESC
""")

_ENTRIES: Final = text("""
SELECT person_id, position, CAST(record AS text) AS record, state, is_due FROM competency.recalled_records
WHERE (vpd, number) = (:vpd, :number) ORDER BY position
""")

_APPROVED: Final = text("""
SELECT person_id, CAST(record AS text) FROM competency.recalled_records WHERE vpd = :vpd AND state = 'approved'
""")

_SET_STATE: Final = text("""
UPDATE competency.recalled_records SET state = :state, is_due = :is_due
WHERE (vpd, number) = (:vpd, :number) AND position = ANY(CAST(:positions AS int[]))
""")

_CANDIDATES: Final = text("""
SELECT DISTINCT person_id FROM competency.decisions WHERE vpd = :vpd
    AND (CAST(:name AS text) IN ('', decision ->> 'certification', decision ->> 'course')
        OR decision -> 'provenance' -> 'copies' @> jsonb_build_array(jsonb_build_array(CAST(:name AS text))))
ORDER BY 1
""")

_IS_AT_ORIGIN: Final = """COALESCE((
    SELECT bool_or(d.verdict NOT IN ('removed', 'withdrawn') AND CASE WHEN t.source = 'esr'
        THEN split_part(d.key, '|', 1) = split_part(t.key, '|', 1) AND d.decision ->> 'achieved_on' = t.day
        ELSE (d.decision ->> 'certification', d.decision -> 'provenance' ->> 'day') = (t.certification, t.day) END)
        FROM competency.decisions d WHERE (d.vpd, d.person_id, d.source) = ({vpd}, t.person_id, t.source)
    ), false)"""

FALSE_ORIGINALS: Final = f"""
SELECT t.vpd, t.person_id, t.source, t.certification, t.day FROM (
    SELECT DISTINCT e.vpd, e.person_id, r.* FROM competency.recalled_records e,
        jsonb_to_record(e.record) AS r(source text, key text, certification text, day text, is_mapping boolean)
    WHERE e.vpd = ANY(CAST(:vpds AS text[])) AND e.state = 'approved' AND NOT r.is_mapping
        AND e.record ->> 'is_prior_learning' IS DISTINCT FROM 'true'
) t WHERE {_IS_AT_ORIGIN.format(vpd="t.vpd")}
"""
"""SQL: a row for each recalled record that is still where it was entered."""

_STANDINGS: Final = text(f"""
SELECT t.position, COALESCE(CASE WHEN :reveal THEN s.name END, '') AS name,
    COALESCE(CASE WHEN :reveal THEN s.employee_number END, '') AS employee_number,
    COALESCE(s.organisation_name, '') AS ward,
    {_IS_AT_ORIGIN.format(vpd=":vpd")} AS is_at_origin,
    ARRAY(SELECT h.competence_id FROM competency.holdings h
        WHERE (h.vpd, h.person_id) = (:vpd, holder.person_id)
        AND :today BETWEEN h.achieved_on AND COALESCE(h.expires_on, 'infinity')) AS valid_competences
FROM {build_unnest("person_id", "source", "key", "certification", "day", position="int")}
LEFT JOIN LATERAL (SELECT * FROM competency.staff WHERE (vpd, person_id) = (:vpd, t.person_id) LIMIT 1) s ON true
CROSS JOIN LATERAL (SELECT COALESCE(NULLIF(s.human, ''), t.person_id) AS person_id OFFSET 0) holder
""")
"""The holder is computed apart, because row security keeps a condition with COALESCE from using an index."""
