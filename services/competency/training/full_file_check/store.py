"""Queries for comparisons: pending full files, confirmed completions and the differences found."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Final

from sqlalchemy import exists, func, select, text, update
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.schema import COMPARISONS, DIFFERENCES, GATES, SUPERSEDED_RECORDS
from services.competency.training.full_file_check.compare import NOT_LOADED_CODES, ConfirmedCompletion, Difference
from services.competency.training.store.esr_confirmations import LAST_SENT_FIRST
from shared.db.conditions import has_rows
from shared.events import RecordSuperseded

if TYPE_CHECKING:
    from shared.contracts.training import competency as contract


@dataclass(frozen=True, slots=True)
class PendingComparison:
    """A full file waiting to be compared. ``snapshot_at`` is the time up to which it reflects ESR."""

    vpd: str
    file: str
    file_no: int
    snapshot_at: datetime


async def save_superseded(connection: AsyncConnection, received: Sequence[RecordSuperseded]) -> None:
    """Leave these records out of later comparisons."""
    rows = sorted({(event.vpd, event.person_id, event.reference) for event in received})
    if rows:
        await connection.execute(insert(SUPERSEDED_RECORDS).values(rows).on_conflict_do_nothing())


async def enqueue(connection: AsyncConnection, files: Sequence[PendingComparison]) -> None:
    """Queue full files for comparison, ignoring any already queued."""
    for pending in files:
        row = insert(COMPARISONS).values(
            vpd=pending.vpd, file_no=pending.file_no, file=pending.file, shows=pending.snapshot_at
        )
        await connection.execute(row.on_conflict_do_nothing())


HAS_PENDING: Final = has_rows(COMPARISONS.fullname, "compared_at IS NULL")


async def claim_next(connection: AsyncConnection) -> PendingComparison | None:
    """Lock and return the oldest ready full file that no other replica has claimed, or None."""
    barrier_open = (
        (GATES.c.vpd == COMPARISONS.c.vpd) & (GATES.c.stream == "feed") & (GATES.c.upto >= COMPARISONS.c.file_no)
    )
    query = select(COMPARISONS).where(COMPARISONS.c.compared_at.is_(None), exists().where(barrier_open))
    query = query.order_by(COMPARISONS.c.vpd, COMPARISONS.c.file_no).limit(1).with_for_update(skip_locked=True)
    row = (await connection.execute(query)).first()
    return PendingComparison(row.vpd, row.file, row.file_no, row.shows) if row else None


@dataclass(frozen=True, slots=True)
class ConfirmedPage:
    """A page of confirmed completions by person. ``last`` is the cursor, or None when there are no more."""

    confirmed: dict[str, list[ConfirmedCompletion]]
    last: str | None


async def load_confirmed(
    connection: AsyncConnection, pending: PendingComparison, after: str, people: int
) -> ConfirmedPage:
    """Return the completions confirmed before the file was created, for the next ``people`` after a person ID.

    The last item loaded for each completion counts, unless it has since been withdrawn.
    """
    params = {
        "vpd": pending.vpd,
        "shows": pending.snapshot_at,
        "after": after,
        "people": people,
        "not_loaded": sorted(NOT_LOADED_CODES),
    }
    by_person: dict[str, list[ConfirmedCompletion]] = defaultdict(list)
    for row in await connection.execute(_CONFIRMED, params):
        by_person[row.person_id].append(
            ConfirmedCompletion(
                row.person_id, row.key, row.reference, row.competence_id, row.achieved_on, row.expires_on,
                row.esr_record_id,
            )
        )  # fmt: skip
    page_params = {name: params[name] for name in ("vpd", "after", "people")}
    return ConfirmedPage(by_person, await connection.scalar(_LAST, page_params))


async def save_result(
    connection: AsyncConnection,
    pending: PendingComparison,
    compared: int,
    differences: Sequence[Difference],
    now: datetime,
) -> None:
    """Store the result of a comparison."""
    for start in range(0, len(differences), 1000):
        await connection.execute(
            insert(DIFFERENCES),
            [
                {
                    "vpd": pending.vpd,
                    "file_no": pending.file_no,
                    "person_id": difference.confirmed.person_id,
                    "key": difference.confirmed.key,
                    "reference": difference.confirmed.reference,
                    "competence_id": difference.confirmed.competence_id,
                    "achieved_on": difference.confirmed.achieved_on,
                    "expires_on": difference.confirmed.expires_on,
                    "difference": difference.kind,
                    "held": difference.held,
                }
                for difference in differences[start : start + 1000]
            ],
        )
    statement = update(COMPARISONS).where(COMPARISONS.c.vpd == pending.vpd, COMPARISONS.c.file_no == pending.file_no)
    await connection.execute(statement.values(compared=compared, differences=len(differences), compared_at=now))


async def latest_comparison(connection: AsyncConnection, vpd: str, limit: int) -> contract.Comparison:
    """Return a trust's latest comparison: totals, counts by kind and the first differences."""
    from shared.contracts.training import competency as contract  # noqa: PLC0415

    query = select(COMPARISONS).where(COMPARISONS.c.vpd == vpd, COMPARISONS.c.compared_at.is_not(None))
    last = (await connection.execute(query.order_by(COMPARISONS.c.file_no.desc()).limit(1))).first()
    if last is None:
        return contract.Comparison(file="", shows="", compared=0, equal=0, differences={}, list=[])
    condition = (DIFFERENCES.c.vpd == vpd) & (DIFFERENCES.c.file_no == last.file_no)
    kinds = select(DIFFERENCES.c.difference, func.count().label("number")).where(condition)
    counts = await connection.execute(kinds.group_by(DIFFERENCES.c.difference).order_by(DIFFERENCES.c.difference))
    rows = await connection.execute(select(DIFFERENCES).where(condition).order_by(DIFFERENCES.c.reference).limit(limit))
    columns = ("person_id", "key", "reference", "competence_id", "achieved_on", "expires_on", "difference", "held")
    return contract.Comparison(
        file=last.file,
        shows=last.shows.isoformat(),
        compared=last.compared,
        equal=last.compared - last.differences,
        differences={row.difference: row.number for row in counts},
        list=[contract.Difference(**{name: row[name] for name in columns}) for row in rows.mappings()],
    )


async def list_with_older_elements(
    connection: AsyncConnection, vpd: str, people: Sequence[str], file_no: int
) -> Sequence[str]:
    """Return those of these people who have an element that was last seen before a file."""
    return (await connection.scalars(_WITH_OLDER, {"vpd": vpd, "people": list(people), "file_no": file_no})).all()


async def count_achievements_since(connection: AsyncConnection, vpd: str, file_no: int) -> int:
    """Count people's elements that were last seen in a file or a later one."""
    return int(await connection.scalar(_COUNT_SINCE, {"vpd": vpd, "file_no": file_no}))


_ELEMENTS: Final = "competency.facts WHERE (vpd, entity) = (:vpd, 'competency_element') AND owner <> ''"
_WITH_OLDER: Final = text(
    f"SELECT owner FROM {_ELEMENTS} AND file_no < :file_no INTERSECT SELECT unnest(CAST(:people AS text[]))"
)
_COUNT_SINCE: Final = text(f"SELECT count(*) FROM {_ELEMENTS} AND file_no >= :file_no")

_LAST: Final = text("""
SELECT max(person_id) FROM (SELECT DISTINCT person_id FROM competency.answers WHERE vpd = :vpd AND person_id > :after
    AND state = 'confirmed' ORDER BY person_id LIMIT :people) AS people
""")

_CONFIRMED: Final = text(f"""
WITH people AS (
    SELECT DISTINCT person_id FROM competency.answers WHERE vpd = :vpd AND person_id > :after AND state = 'confirmed'
    ORDER BY person_id LIMIT :people
), last AS (
    SELECT DISTINCT ON (a.person_id, a.key) a.* FROM competency.answers a JOIN people USING (person_id)
    WHERE a.vpd = :vpd AND a.state = 'confirmed' ORDER BY a.person_id, a.key, {LAST_SENT_FIRST}
)
SELECT last.person_id, last.key, last.reference, last.esr_record_id, last.competence_id, last.achieved_on,
    last.expires_on
FROM last
JOIN competency.decisions d ON (d.vpd, d.person_id, d.source, d.key) = (:vpd, last.person_id, 'lms', last.key)
JOIN competency.people p ON (p.vpd, p.person_id) = (:vpd, last.person_id)
WHERE last.change <> 'withdrawal' AND last.heard_at < :shows AND NOT last.code = ANY(CAST(:not_loaded AS text[]))
    AND last.achieved_on <> '' AND d.verdict = 'to_esr' AND p.state IN ('employee', 'applicant')
    AND NOT EXISTS (SELECT FROM competency.superseded_records s
        WHERE (s.vpd, s.person_id, s.reference) = (:vpd, last.person_id, last.reference))
ORDER BY last.person_id, last.key
""")
"""Excludes leavers, who are not always in a full file. A completion changed since is compared as last confirmed."""
