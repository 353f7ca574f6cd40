"""Reports decisions about people that are waiting for an operator."""

from collections.abc import Sequence
from datetime import datetime
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.duplicates.pairs import IS_IMPLIED
from services.people.erasure.restored import LISTED
from services.people.restriction_store import parse_settings
from services.people.schema import RESTRICTIONS
from shared.common.clock import LONDON
from shared.config import TrustConfig
from shared.contracts.attention.issues import Issue, IssueKind


async def find_issues(connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime) -> list[Issue]:
    """Return issues for suspected duplicates, unlinked placements, missing details and unapplied restrictions."""
    configured = {trust.vpd: trust.people for trust in trusts}
    found = (await connection.execute(_ISSUES_AND_RESTRICTIONS, {"vpd": list(configured)})).one()
    issues = [Issue(row["vpd"], IssueKind(row["what"]), row["number"], row["code"]) for row in found.issues]
    for trust in trusts:
        if trust.posts.source:
            from services.people.posts.coverage import find_coverage_issues  # noqa: PLC0415

            issues += await find_coverage_issues(connection, trust.vpd, now.astimezone(LONDON).date())
    for vpd, applied in found.restrictions.items():
        if parse_settings(applied) != configured[vpd]:
            issues.append(Issue(vpd, IssueKind.RESTRICTION, 1))
    return issues


_ISSUES: Final = f"""
SELECT vpd, '{IssueKind.DUPLICATES}' AS what, '' AS code, count(*) AS number
FROM (SELECT vpd, state FROM people.duplicates WHERE NOT {IS_IMPLIED}
    UNION ALL SELECT vpd, state FROM people.links) pairs
WHERE vpd = ANY(CAST(:vpd AS text[])) AND state = 'open' GROUP BY vpd
UNION ALL
SELECT vpd, '{IssueKind.PLACEMENTS}', reason, count(*) FROM people.unlinked_placements
WHERE vpd = ANY(CAST(:vpd AS text[])) GROUP BY vpd, reason
UNION ALL
SELECT vpd, '{IssueKind.FULL_FILE_NEEDED}', 'moved-into-scope', count(*) FROM people.people
WHERE vpd = ANY(CAST(:vpd AS text[])) AND state = 'out_of_scope' AND needs_details GROUP BY vpd
UNION ALL
SELECT vpd, '{IssueKind.ERASURE_RECORD}', 'restored', count(*) FROM ({LISTED}) listed
WHERE state = 'restored' GROUP BY vpd
"""  # noqa: S608 - made of constants

_ISSUES_AND_RESTRICTIONS: Final = text(f"""
SELECT ARRAY(SELECT to_json(issue) FROM ({_ISSUES}) issue) AS issues,
    COALESCE(json_object_agg(vpd, content), '{{}}') AS restrictions
FROM {RESTRICTIONS.fullname} WHERE vpd = ANY(CAST(:vpd AS text[]))
""")  # noqa: S608 - made of constants
