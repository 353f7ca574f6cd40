"""The queries behind the issues of ``people``."""

from collections.abc import Sequence
from datetime import datetime
from typing import Final

from sqlalchemy import select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.erasure.restored import LISTED
from services.people.restriction_store import parse_settings
from services.people.schema import IS_IMPLIED, RESTRICTIONS
from shared.config import TrustConfig
from shared.contracts.attention.issues import Issue, IssueKind
from shared.db.conditions import one_of


async def find_unapplied_restrictions(
    connection: AsyncConnection, trusts: Sequence[TrustConfig], _: datetime
) -> list[Issue]:
    """Return an issue for each trust whose restriction in the settings is not the one in force."""
    configured = {trust.vpd: trust.people for trust in trusts}
    query = select(RESTRICTIONS.c.vpd, RESTRICTIONS.c.content).where(one_of(RESTRICTIONS.c.vpd, configured))
    rows = await connection.execute(query)
    return [
        Issue(row.vpd, IssueKind.RESTRICTION, 1) for row in rows if parse_settings(row.content) != configured[row.vpd]
    ]


DUPLICATES: Final = f"""
SELECT vpd, count(*) AS number
FROM (SELECT vpd, state FROM people.duplicates WHERE NOT {IS_IMPLIED}
    UNION ALL SELECT vpd, state FROM people.links) pairs
WHERE vpd = ANY(CAST(:vpds AS text[])) AND state = 'open' GROUP BY vpd
"""

PLACEMENTS: Final = """
SELECT vpd, reason AS code, count(*) AS number
FROM people.unlinked_placements
WHERE vpd = ANY(CAST(:vpds AS text[])) GROUP BY vpd, reason
"""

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
