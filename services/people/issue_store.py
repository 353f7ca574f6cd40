"""The queries behind the issues of ``people``."""

from collections.abc import Sequence
from datetime import datetime
from typing import Final

from sqlalchemy import select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.derivation.scope import ASKED
from services.people.erasure.restored import LISTED
from services.people.restriction_store import parse_settings, was_rejected
from services.people.schema import IS_IMPLIED, RESTRICTIONS
from shared.config import TrustConfig
from shared.contracts.attention.issues import Issue, IssueKind
from shared.db.conditions import one_of


async def find_unapplied_restrictions(
    connection: AsyncConnection, trusts: Sequence[TrustConfig], _: datetime
) -> list[Issue]:
    """Return an issue for each trust whose restriction is not the one in force, or has a value that matches nobody."""
    configured = {trust.vpd: trust.people for trust in trusts}
    query = select(RESTRICTIONS.c.vpd, RESTRICTIONS.c.content, RESTRICTIONS.c.targets)
    issues = []
    for row in await connection.execute(query.where(one_of(RESTRICTIONS.c.vpd, configured))):
        settings = configured[row.vpd]
        if parse_settings(row.content) != settings and not await was_rejected(connection, row.vpd, settings):
            issues.append(Issue(row.vpd, IssueKind.RESTRICTION, 1))
        elif unmatched := list(row.targets.values()).count(ASKED):
            issues.append(Issue(row.vpd, IssueKind.RESTRICTION_UNMATCHED, unmatched))
    return issues


DUPLICATES: Final = f"""
SELECT DISTINCT vpd, concat_ws(' ', person_id, other_vpd, other_person_id) AS subject,
    CASE WHEN other_vpd = vpd THEN ARRAY[person_id, other_person_id] ELSE ARRAY[person_id] END AS person_ids
FROM (SELECT vpd, state, person_id, vpd AS other_vpd, other_person_id FROM people.duplicates WHERE NOT {IS_IMPLIED}
    UNION ALL SELECT vpd, state, person_id, other_vpd, other_person_id FROM people.links) pairs WHERE state = 'open'
"""

PLACEMENTS: Final = """
SELECT vpd, person_id AS subject, ARRAY[person_id] AS person_ids, reason AS code FROM people.unlinked_placements
"""

LIST_CONFLICTS: Final = """
SELECT vpd, owner AS subject, ARRAY[owner] AS person_ids FROM (
    SELECT *, rank() OVER (PARTITION BY vpd, key ORDER BY file_no DESC) AS age FROM people.facts
    WHERE vpd = ANY(CAST(:vpds AS text[])) AND entity = 'non_staff') f
WHERE age = 1 AND NOT EXISTS (SELECT FROM people.deletions d
    WHERE (d.vpd, d.entity, d.key) = (f.vpd, f.entity, f.key) AND (d.file_no, d.line) > (f.file_no, f.line))
GROUP BY vpd, owner HAVING count(DISTINCT lower(data->>'email')) > 1 OR count(DISTINCT data->>'date_of_birth') > 1
    OR count(DISTINCT concat(data->>'start', data->>'end')) > count(DISTINCT data->>'start')
"""
"""The people whose latest list contradicts itself."""

FULL_FILE_NEEDED: Final = """
SELECT vpd, 'moved-into-scope' AS code, count(*) AS number
FROM people.people
WHERE vpd = ANY(CAST(:vpds AS text[])) AND state = 'out_of_scope' AND needs_details GROUP BY vpd
"""

ERASURE_RECORD: Final = f"""
SELECT vpd, 'restored' AS code, count(*) AS number
FROM ({LISTED}) listed
WHERE state = 'restored' GROUP BY vpd
"""
