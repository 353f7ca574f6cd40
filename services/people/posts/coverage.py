"""Finds the rows and the employees that could not be joined."""

from datetime import date
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.derivation.slices import POST_ENTITY, UNMATCHED_ENTITY
from services.people.posts.circles import load_circular_rows
from services.people.posts.joining import HOLDER_NUMBER
from services.people.store import count_by_state
from shared.contracts.attention.issues import Issue, IssueKind
from shared.contracts.staff.posts import PostCoverage, UnlistedPerson, UnmatchedRow
from shared.esr.date_slices import OMITTED_ON
from shared.esr.specification.layout import SEQUENCE_SPAN
from shared.esr.translation.vocabulary import LISTED_POSTS
from shared.platform.erasure.rules import MANAGER_ID, MANAGER_NUMBER


async def load_coverage(connection: AsyncConnection, vpd: str, today: date, limit: int) -> PostCoverage:
    """Return the coverage of the newest list, or of everything that a second feed has sent."""
    params = {"vpd": vpd, "today": today.isoformat()}
    rows: list[UnmatchedRow] = []
    managers: list[UnmatchedRow] = []
    for row in await connection.execute(_UNMATCHED, params):
        (managers if row.owner else rows).append(UnmatchedRow(file=row.file, line=row.line, employee_number=row.number))
    unlisted = (await connection.execute(_UNLISTED, params)).all()
    circular = await load_circular_rows(connection, vpd)
    return PostCoverage(
        employee_count=(await count_by_state(connection, vpd)).get("employee", 0),
        unmatched_row_count=len(rows),
        unmatched_rows=rows[:limit],
        unmatched_manager_count=len(managers),
        unmatched_managers=managers[:limit],
        unlisted_count=len(unlisted),
        unlisted=[UnlistedPerson(person_id=row.person_id, employee_number=row.number) for row in unlisted[:limit]],
        overdue_count=sum(row.is_overdue for row in unlisted),
        circular_row_count=len(circular.in_circles),
        circular_rows=circular.in_circles[:limit],
        self_managed_row_count=len(circular.self_managed),
        self_managed_rows=circular.self_managed[:limit],
    )


async def find_coverage_issues(connection: AsyncConnection, vpd: str, today: date) -> list[Issue]:
    """Return the issues of a trust that has a source of posts."""
    coverage = await load_coverage(connection, vpd, today, 0)
    counts = {
        "unknown-number": coverage.unmatched_row_count,
        "unknown-manager": coverage.unmatched_manager_count,
        "manager-circle": coverage.circular_row_count,
        "no-row": coverage.overdue_count,
    }
    return [Issue(vpd, IssueKind.POSTS_UNMATCHED, count, code) for code, count in counts.items() if count]


_WITH_CURRENT: Final = f"""
WITH posts AS NOT MATERIALIZED (
    SELECT *, data ? '{LISTED_POSTS}' AS is_listed FROM people.facts
    WHERE vpd = :vpd AND entity IN ('{POST_ENTITY}', '{UNMATCHED_ENTITY}')
), newest AS (SELECT file_no, is_listed FROM posts ORDER BY file_no DESC LIMIT 1
), current AS (
    SELECT f.* FROM posts f JOIN newest n ON f.is_listed = n.is_listed AND (f.file_no = n.file_no OR NOT f.is_listed)
    WHERE f.data ->> 'system_assignment_status' <> 'TERM_ASSIGN' AND NOT f.data ? '{OMITTED_ON}'
    AND COALESCE(f.data ->> 'effective_end', f.data ->> 'assignment_end_date', :today) >= :today
    AND NOT EXISTS (SELECT FROM people.deletions d WHERE (d.vpd, d.entity, d.key) = (f.vpd, '{POST_ENTITY}', f.key)
        AND (d.file_no, d.line) > (f.file_no, f.line))
)"""  # noqa: S608 - made of constants

_UNMATCHED: Final = text(f"""{_WITH_CURRENT}
SELECT file, line, owner, COALESCE(data ->> '{HOLDER_NUMBER}', data ->> '{MANAGER_NUMBER}', leaver.number) AS number
FROM current LEFT JOIN LATERAL (
    SELECT m.employee_number AS number, m.state FROM people.people m
    WHERE (m.vpd, m.person_id) = (:vpd, data ->> '{MANAGER_ID}') OFFSET 0
) leaver ON leaver.state = 'leaver'
WHERE (owner = '' OR data ? '{MANAGER_NUMBER}' OR leaver.number IS NOT NULL)
AND (owner = '' OR 'employee' = (SELECT state FROM people.people WHERE (vpd, person_id) = (:vpd, owner)))
AND COALESCE(data ->> 'effective_start', data ->> 'earliest_assignment_start', '') <= :today ORDER BY file_no, line
""")  # noqa: S608 - made of constants

# A file of posts is numbered after the last file of the feed, so its number has that file's day.
_UNLISTED: Final = text(f"""{_WITH_CURRENT}
SELECT p.person_id, p.employee_number AS number, COALESCE(replace(COALESCE(p.person ->> 'hire_date', ''), '-', '')
    < (SELECT CAST(file_no / {SEQUENCE_SPAN} AS text) FROM newest), false) AS is_overdue
FROM (SELECT person_id FROM people.people WHERE vpd = :vpd AND state = 'employee' EXCEPT SELECT owner FROM current) u
CROSS JOIN LATERAL (SELECT * FROM people.people WHERE (vpd, person_id) = (:vpd, u.person_id) OFFSET 0) p ORDER BY 1
""")  # noqa: S608 - made of constants
