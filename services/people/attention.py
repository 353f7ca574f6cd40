"""Reports decisions about people that are waiting for an operator."""

from collections.abc import Sequence
from datetime import datetime
from typing import Final

from sqlalchemy import select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.duplicates.pairs import IS_IMPLIED
from services.people.restriction_store import parse_settings
from services.people.schema import RESTRICTIONS
from shared.config import TrustConfig
from shared.contracts.issues import Issue, IssueKind


async def find_issues(connection: AsyncConnection, trusts: Sequence[TrustConfig], _: datetime) -> list[Issue]:
    """Return issues for suspected duplicates, unlinked placements, missing details and unapplied restrictions."""
    configured = {trust.vpd: trust.people for trust in trusts}
    issues = [
        Issue(row.vpd, IssueKind.DUPLICATES, row.number)
        for row in await connection.execute(_OPEN_DUPLICATES, {"vpd": list(configured)})
    ]
    issues += [
        Issue(row.vpd, IssueKind.PLACEMENTS, row.number, row.reason)
        for row in await connection.execute(_UNLINKED_PLACEMENTS, {"vpd": list(configured)})
    ]
    issues += [
        Issue(row.vpd, IssueKind.FULL_FILE_NEEDED, row.number, "moved-into-scope")
        for row in await connection.execute(_NEED_DETAILS, {"vpd": list(configured)})
    ]
    applied = await connection.execute(select(RESTRICTIONS.c.vpd, RESTRICTIONS.c.content))
    return issues + [
        Issue(row.vpd, IssueKind.RESTRICTION, 1)
        for row in applied
        if row.vpd in configured and parse_settings(row.content) != configured[row.vpd]
    ]


_OPEN_DUPLICATES: Final = text(f"""
SELECT vpd, count(*) AS number
FROM (SELECT vpd, state FROM people.duplicates WHERE NOT {IS_IMPLIED}
    UNION ALL SELECT vpd, state FROM people.links) pairs
WHERE vpd = ANY(CAST(:vpd AS text[])) AND state = 'open' GROUP BY vpd
""")  # noqa: S608 - a constant

_NEED_DETAILS: Final = text("""
SELECT vpd, count(*) AS number FROM people.people
WHERE vpd = ANY(CAST(:vpd AS text[])) AND state = 'out_of_scope' AND needs_details GROUP BY vpd
""")

_UNLINKED_PLACEMENTS: Final = text("""
SELECT vpd, reason, count(*) AS number FROM people.unlinked_placements
WHERE vpd = ANY(CAST(:vpd AS text[])) GROUP BY vpd, reason
""")
