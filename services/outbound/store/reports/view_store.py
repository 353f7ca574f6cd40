"""What the API shows of single accounts and decisions.

These are apart from ``report_store`` because their models are slow to import, and a folder's status needs none.
"""

from sqlalchemy import select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.store.reports import report_store
from services.outbound.store.reports.report_store import count_pending_decisions
from services.outbound.store.schema import GUARDS
from shared.contracts.choices import MAX_ROWS
from shared.contracts.lms.accounts import Account, GuardDay


async def list_guard_days(connection: AsyncConnection, vpd: str) -> list[GuardDay]:
    """Return the days on which suspensions were held, newest first. ``waiting`` counts those still held."""
    query = select(GUARDS).where(GUARDS.c.vpd == vpd).order_by(GUARDS.c.day.desc()).limit(MAX_ROWS)
    rows = (await connection.execute(query)).all()
    held = (await count_pending_decisions(connection, vpd))["suspensions"]
    newest = next((row.day for row in rows if row.released_at is None), None)
    return [
        GuardDay(
            day=row.day,
            suspensions=row.suspensions,
            accounts=row.accounts,
            held_at=row.held_at,
            released_at=row.released_at,
            waiting=held if row.day == newest else 0,
        )
        for row in rows
    ]


async def get_account_status(connection: AsyncConnection, vpd: str, person_id: str) -> Account | None:
    """Return an account's status as keys, states and codes, without personal values."""
    result = await connection.execute(report_store.ONE_ACCOUNT, {"vpd": vpd, "person_id": person_id})
    row = result.mappings().one_or_none()
    return None if row is None else Account(**row)


async def list_pending_accounts(
    connection: AsyncConnection, vpd: str, after: str = "", limit: int = MAX_ROWS, *, warnings: bool = False
) -> list[Account]:
    """Return the status of accounts that are not created, were refused or have uncleared values, by person ID.

    With ``warnings``, return instead the active accounts that have a substituted value.
    """
    query = report_store.ACCOUNTS_WITH_WARNINGS if warnings else report_store.WAITING_ACCOUNTS
    params = {"vpd": vpd, "after": after, "limit": limit}
    return [Account(**row) for row in (await connection.execute(query, params)).mappings()]
