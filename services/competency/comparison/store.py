"""Queries for comparisons: pending full files, confirmed completions and the differences found."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

from sqlalchemy import exists, func, select, text, update
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.comparison.compare import NOT_LOADED, Confirmed, Difference
from services.competency.schema import COMPARISONS, DIFFERENCES, GATES


@dataclass(frozen=True, slots=True)
class Due:
    """A full file waiting to be compared. ``snapshot_at`` is the time up to which it reflects ESR."""

    vpd: str
    file: str
    file_no: int
    shows: datetime


async def queue(connection: AsyncConnection, files: Sequence[Due]) -> None:
    """Queue full files for comparison, ignoring any already queued."""
    for one in files:
        row = insert(COMPARISONS).values(vpd=one.vpd, file_no=one.file_no, file=one.file, shows=one.shows)
        await connection.execute(row.on_conflict_do_nothing())


async def take(connection: AsyncConnection) -> Due | None:
    """Lock and return the oldest ready full file that no other replica has claimed, or None."""
    gate = (GATES.c.vpd == COMPARISONS.c.vpd) & (GATES.c.stream == "feed") & (GATES.c.upto >= COMPARISONS.c.file_no)
    query = select(COMPARISONS).where(COMPARISONS.c.compared_at.is_(None), exists().where(gate))
    query = query.order_by(COMPARISONS.c.vpd, COMPARISONS.c.file_no).limit(1).with_for_update(skip_locked=True)
    row = (await connection.execute(query)).first()
    return Due(row.vpd, row.file, row.file_no, row.shows) if row else None


@dataclass(frozen=True, slots=True)
class Page:
    """A page of confirmed completions by person. ``last`` is the cursor, or None when there are no more."""

    confirmed: dict[str, list[Confirmed]]
    last: str | None


async def confirmed(connection: AsyncConnection, due: Due, after: str, people: int) -> Page:
    """Return the completions confirmed before the file was created, for the next ``people`` after a person ID.

    The last item loaded for each completion counts, unless it has since been withdrawn.
    """
    said = {"vpd": due.vpd, "shows": due.shows, "after": after, "people": people, "not_loaded": sorted(NOT_LOADED)}
    found: dict[str, list[Confirmed]] = defaultdict(list)
    for row in await connection.execute(_CONFIRMED, said):
        found[row.person_id].append(
            Confirmed(
                row.person_id, row.key, row.reference, row.competence_id, row.achieved_on, row.expires_on,
                row.esr_record_id,
            )
        )  # fmt: skip
    looked = {name: said[name] for name in ("vpd", "after", "people")}
    return Page(found, await connection.scalar(_LAST, looked))


async def finish(
    connection: AsyncConnection, due: Due, compared: int, found: Sequence[Difference], moment: datetime
) -> None:
    """Store the result of a comparison."""
    for start in range(0, len(found), 1000):
        await connection.execute(
            insert(DIFFERENCES),
            [
                {
                    "vpd": due.vpd,
                    "file_no": due.file_no,
                    "person_id": one.confirmed.person_id,
                    "key": one.confirmed.key,
                    "reference": one.confirmed.reference,
                    "competence_id": one.confirmed.competence_id,
                    "achieved_on": one.confirmed.achieved_on,
                    "expires_on": one.confirmed.expires_on,
                    "difference": one.kind,
                    "held": one.held,
                }
                for one in found[start : start + 1000]
            ],
        )
    done = update(COMPARISONS).where(COMPARISONS.c.vpd == due.vpd, COMPARISONS.c.file_no == due.file_no)
    await connection.execute(done.values(compared=compared, differences=len(found), compared_at=moment))


async def listing(connection: AsyncConnection, vpd: str, limit: int) -> dict[str, Any]:
    """Return a trust's latest comparison: totals, counts by kind and the first differences."""
    query = select(COMPARISONS).where(COMPARISONS.c.vpd == vpd, COMPARISONS.c.compared_at.is_not(None))
    last = (await connection.execute(query.order_by(COMPARISONS.c.file_no.desc()).limit(1))).first()
    if last is None:
        return {"file": "", "shows": "", "compared": 0, "equal": 0, "differences": {}, "list": []}
    mine = (DIFFERENCES.c.vpd == vpd) & (DIFFERENCES.c.file_no == last.file_no)
    kinds = select(DIFFERENCES.c.difference, func.count().label("number")).where(mine)
    counts = await connection.execute(kinds.group_by(DIFFERENCES.c.difference).order_by(DIFFERENCES.c.difference))
    rows = await connection.execute(select(DIFFERENCES).where(mine).order_by(DIFFERENCES.c.reference).limit(limit))
    shown = ("person_id", "key", "reference", "competence_id", "achieved_on", "expires_on", "difference", "held")
    return {
        "file": last.file,
        "shows": last.shows.isoformat(),
        "compared": last.compared,
        "equal": last.compared - last.differences,
        "differences": {row.difference: row.number for row in counts},
        "list": [{name: row._mapping[name] for name in shown} for row in rows],  # noqa: SLF001 - a row's public view
    }


_LAST: Final = text("""
SELECT max(person_id) FROM (SELECT DISTINCT person_id FROM competency.answers WHERE vpd = :vpd AND person_id > :after
    AND state = 'confirmed' ORDER BY person_id LIMIT :people) AS people
""")

_CONFIRMED: Final = text("""
WITH people AS (
    SELECT DISTINCT person_id FROM competency.answers WHERE vpd = :vpd AND person_id > :after AND state = 'confirmed'
    ORDER BY person_id LIMIT :people
), last AS (
    SELECT DISTINCT ON (a.person_id, a.key) a.* FROM competency.answers a JOIN people USING (person_id)
    WHERE a.vpd = :vpd AND a.state = 'confirmed' ORDER BY a.person_id, a.key, a.sent_file DESC, a.position DESC
)
SELECT last.person_id, last.key, last.reference, last.esr_record_id, last.competence_id, last.achieved_on,
    last.expires_on
FROM last
JOIN competency.decisions d ON (d.vpd, d.person_id, d.source, d.key) = (:vpd, last.person_id, 'lms', last.key)
JOIN competency.people p ON (p.vpd, p.person_id) = (:vpd, last.person_id)
WHERE last.change <> 'withdrawal' AND last.heard_at < :shows AND NOT last.code = ANY(CAST(:not_loaded AS text[]))
    AND last.achieved_on <> '' AND d.verdict = 'to_esr' AND p.state IN ('employee', 'applicant')
ORDER BY last.person_id, last.key
""")
"""Excludes leavers, who are not always in a full file. A completion changed since is compared as last confirmed."""
