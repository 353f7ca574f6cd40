"""Queries for e-mail addresses that several people have in ESR, such as a ward's mailbox."""

from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.barriers import ACCOUNT_BARRIER
from services.outbound.schema import USES_ADDRESS
from shared.codes import AccountCode

_ADDRESS: Final = "lower(btrim(a.person->>'email'))"

_IS_LISTED: Final = f"strpos(a.warnings, '{AccountCode.A107}') > 0"

_IS_FILE_ARRIVING: Final = (
    f"EXISTS (SELECT FROM outbound.accounts a WHERE a.vpd = :vpd AND a.dirty AND NOT {ACCOUNT_BARRIER})"
)

HAS_SHARED_ADDRESS: Final = f"""((SELECT true FROM outbound.accounts
    WHERE vpd = a.vpd AND lower(btrim(person->>'email')) = {_ADDRESS} AND {USES_ADDRESS} OFFSET 1 LIMIT 1) IS NOT NULL
    OR {_IS_LISTED} AND {_IS_FILE_ARRIVING})"""  # noqa: S608 - constants only
"""SQL condition on the account ``a``: at least two people use its person's address.

A shared address stays shared while a file is arriving, because the rest of the file may give it to someone else.
"""


async def requeue_changed(connection: AsyncConnection, vpd: str) -> int:
    """Queue the accounts whose address other people have taken up or given up, and return their number.

    No event announces that, because these people's own records have not changed.
    """
    return (await connection.execute(_REQUEUE_CHANGED, {"vpd": vpd})).rowcount


_REQUEUE_CHANGED: Final = text(f"""
WITH changed AS MATERIALIZED (
    SELECT a.person_id FROM outbound.accounts a
    WHERE a.vpd = :vpd AND NOT a.dirty AND a.refused = '' AND a.matched <> 'asked'
        AND NOT CAST(a.seen->>'suspended' AS boolean) AND NOT {_IS_FILE_ARRIVING}
        AND ({_IS_LISTED}) <> ({_ADDRESS} IN (
            SELECT lower(btrim(person->>'email')) FROM outbound.accounts WHERE vpd = :vpd AND {USES_ADDRESS}
            GROUP BY 1 HAVING count(*) > 1))
    ORDER BY a.person_id FOR UPDATE OF a
)
UPDATE outbound.accounts SET dirty = true WHERE vpd = :vpd AND person_id = ANY(ARRAY(SELECT person_id FROM changed))
""")  # noqa: S608 - constants only
