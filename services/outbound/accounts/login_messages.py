"""Has the LMS tell people how to sign in, after their user name changed or their first address arrived."""

from typing import Final

import msgspec
import structlog
from sqlalchemy import text

from services.outbound.accounts.driver_calls import get_link_driver, read_accounts
from services.outbound.plan.stages import build_stage_condition
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.lms.linking_port import LoginMessage, SupportsLoginMessages
from shared.lms.writer_port import Account, Accounts, Candidate

log = structlog.get_logger(__name__)


async def get_message_driver(driver: Accounts) -> SupportsLoginMessages | None:
    """Return the driver if its site can send messages, which takes the same plugin as links."""
    return driver if isinstance(driver, SupportsLoginMessages) and await get_link_driver(driver) else None


class LoginMessenger:
    """Sends one trust's pending messages."""

    def __init__(self, work: UnitOfWorkFactory, trust: TrustConfig, accounts: Accounts) -> None:
        self._work = work
        self._trust = trust
        self._accounts = accounts

    async def run(self) -> int:
        """Send the messages whose change the LMS shows, and return the number of people."""
        params = {"vpd": self._trust.vpd, "is_planning": self._trust.is_planning}
        async with self._work.reading() as connection:
            rows = (await connection.execute(_PENDING, params)).all()
        if not rows or (driver := await get_message_driver(self._accounts)) is None:
            return 0
        accounts = {row.person_id: msgspec.convert(row.seen, Account) for row in rows}
        current = await read_accounts(self._accounts, [account.idnumber for account in accounts.values()])
        ready = [row for row in rows if _is_applied(account := accounts[row.person_id], current.get(account.idnumber))]
        if not ready:
            return 0
        messages = {
            LoginMessage(accounts[row.person_id].idnumber, kind): row.person_id
            for row in ready
            for kind in sorted(set(row.login_messages.split()))
        }
        results = await driver.send_login_messages(list(messages))
        for code in sorted({result.code for result in results if result.status == "rejected"}):
            log.warning("login message not sent", vpd=self._trust.vpd, code=code)
        failed = {person for person, result in zip(messages.values(), results, strict=True) if not result.is_successful}
        async with self._work.engine.begin() as connection:
            people = [row.person_id for row in ready]
            await connection.execute(_FINISH, {"vpd": self._trust.vpd, "people": people, "failed": sorted(failed)})
        return len(ready)


def _is_applied(account: Account, current: Candidate | None) -> bool:
    return current is not None and (current.username, current.email.lower()) == (
        account.username,
        account.email.lower(),
    )


_PENDING: Final = text(
    "SELECT a.person_id, a.seen, a.login_messages FROM outbound.accounts a "  # noqa: S608 - constants only
    "WHERE a.vpd = :vpd AND a.login_messages <> '' AND NOT CAST(a.seen->>'suspended' AS boolean) "
    f"AND {build_stage_condition('accounts', 'a')} ORDER BY a.person_id"
)

_FINISH: Final = text(
    "UPDATE outbound.accounts SET login_messages = '', warnings = CASE WHEN person_id = ANY(CAST(:failed AS text[])) "
    "THEN trim(warnings || ' A106') ELSE warnings END WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[]))"
)
"""A message is sent at most once. If it may not have been sent, the person is listed instead."""
