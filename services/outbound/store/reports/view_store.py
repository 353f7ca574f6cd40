"""What the API shows of single accounts.

This is apart from ``report_store`` because its model is slow to import, and a folder's status does not need it.
"""

from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.store.reports import report_store
from shared.contracts.choices import MAX_ROWS
from shared.contracts.lms.accounts import Account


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
