"""Once a day: whether all accounts are where they were, at sites that can tell it in a call or two.

An account whose idnumber somebody changed is else found only when something has to be done about it, and until then its
owner's completions do not reach ESR.
"""

from typing import Final

from sqlalchemy import text

from services.outbound.accounts import due
from shared.db.unit import Work
from shared.lms.writer_port import Accounts, Misses


async def look_for_missing(work: Work, vpd: str, accounts: Accounts) -> int:
    """Have accounts looked for that the site does not find by their idnumber; return how many."""
    if not isinstance(accounts, Misses):
        return 0
    async with work.reading() as connection:
        open_ = {row.idnumber: row.person_id for row in await connection.execute(_OPEN, {"vpd": vpd})}
    missing = [open_[one] for one in await accounts.absent(sorted(open_))]
    async with work.engine.begin() as connection:
        await due.look_for(connection, vpd, work.clock.today(), missing)
    return len(missing)


_OPEN: Final = text(
    "SELECT person_id, seen->>'idnumber' AS idnumber FROM outbound.accounts "
    "WHERE vpd = :vpd AND seen IS NOT NULL AND NOT CAST(seen->>'suspended' AS boolean)"
)
