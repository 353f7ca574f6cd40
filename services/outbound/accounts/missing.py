"""A daily check that all accounts still exist, on sites where that takes only a call or two.

Otherwise a changed idnumber is noticed only when the account next needs updating, and until then its owner's
completions do not reach ESR.
"""

from typing import Final

from sqlalchemy import text

from services.outbound.accounts import due
from shared.db.unit import Work
from shared.lms.writer_port import Accounts, Misses


async def look_for_missing(work: Work, vpd: str, accounts: Accounts) -> int:
    """Schedule a search for accounts that the site cannot find by idnumber, and return their number."""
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
