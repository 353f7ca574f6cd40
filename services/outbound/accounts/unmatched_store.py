"""Stores the LMS accounts that matched nobody when the site was last listed."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.accounts.match_schema import UNMATCHED_ACCOUNTS
from shared.db.bulk import build_bulk_insert
from shared.lms.writer_port import Candidate


async def replace_all(connection: AsyncConnection, vpd: str, accounts: Sequence[tuple[Candidate, str]]) -> None:
    """Replace a trust's unmatched accounts. Each comes with the ID of a leaver whose account it may be, or ""."""
    await connection.execute(UNMATCHED_ACCOUNTS.delete().where(UNMATCHED_ACCOUNTS.c.vpd == vpd))
    if accounts:
        values = {
            "vpd": vpd,
            "lms_id": [account.lms_id for account, _ in accounts],
            "account": [msgspec.json.encode(replace(account, fields={})).decode() for account, _ in accounts],
            "person_id": [person_id for _, person_id in accounts],
        }
        await connection.execute(_INSERT, values)


async def load_page(
    connection: AsyncConnection, vpd: str, after: str, limit: int | None
) -> list[tuple[Candidate, str]]:
    """Return unmatched accounts by LMS ID, except those linked since and the candidates of open questions."""
    rows = await connection.execute(_PAGE, {"vpd": vpd, "after": after, "limit": limit})
    return [(msgspec.convert(row.account, Candidate), row.person_id) for row in rows]


async def load_accounts(connection: AsyncConnection, vpd: str, lms_ids: Sequence[str]) -> dict[str, Candidate]:
    """Return those of these accounts that matched nobody, by LMS ID."""
    query = UNMATCHED_ACCOUNTS.select().where(UNMATCHED_ACCOUNTS.c.vpd == vpd, UNMATCHED_ACCOUNTS.c.lms_id.in_(lms_ids))
    return {row.lms_id: msgspec.convert(row.account, Candidate) for row in await connection.execute(query)}


_INSERT: Final = build_bulk_insert(UNMATCHED_ACCOUNTS, ("lms_id", "account", "person_id"), scalars=("vpd",))

_PAGE: Final = text("""
SELECT account, person_id FROM outbound.unmatched_accounts
WHERE vpd = :vpd AND (length(lms_id), lms_id) > (length(CAST(:after AS text)), :after) AND lms_id NOT IN (
    SELECT lms_id FROM outbound.matches WHERE vpd = :vpd UNION ALL
    SELECT jsonb_array_elements(candidates)->>'lms_id' FROM outbound.matches WHERE vpd = :vpd AND state = 'asked')
ORDER BY length(lms_id), lms_id LIMIT :limit
""")
