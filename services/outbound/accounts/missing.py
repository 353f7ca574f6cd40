"""A daily check that all accounts still exist, on sites where that takes only a call or two.

Otherwise a changed idnumber is noticed only when the account next needs updating, and until then its owner's
completions do not reach ESR.
"""

from typing import Final

from sqlalchemy import text

from services.outbound.accounts import pending
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.lms.writer_port import Accounts, SupportsMissingAccountCheck


async def check_for_missing(work: UnitOfWorkFactory, vpd: str, accounts: Accounts) -> int:
    """Schedule a search for accounts that the site cannot find by idnumber, and return their number."""
    if not isinstance(accounts, SupportsMissingAccountCheck):
        return 0
    async with work.reading() as connection:
        active = {row.idnumber: row.person_id for row in await connection.execute(_ACTIVE_ACCOUNTS, {"vpd": vpd})}
    missing = [active[key] for key in await accounts.find_missing_accounts(sorted(active))]
    async with work.engine.begin() as connection:
        await pending.schedule_search(connection, vpd, work.clock.today(), missing)
    return len(missing)


_ACTIVE_ACCOUNTS: Final = text(
    "SELECT person_id, seen->>'idnumber' AS idnumber FROM outbound.accounts "
    "WHERE vpd = :vpd AND seen IS NOT NULL AND NOT CAST(seen->>'suspended' AS boolean)"
)
