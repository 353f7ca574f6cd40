"""Creates Moodle accounts one at a time, after checking that the username and e-mail address are free.

Moodle gives no reason for a rejection, so lookups diagnose it. A call whose response was lost may still commit, and is
not repeated.
"""

from collections.abc import Sequence

from shared.lms.account_limits import make_unknown_password
from shared.lms.products.moodle.accounts.guard import PendingWrites
from shared.lms.products.moodle.accounts.rows import core_fields, wire_value
from shared.lms.products.moodle.accounts.search import MoodleSearch
from shared.lms.products.moodle.accounts.update import AccountUpdater, rejected, unknown
from shared.lms.products.moodle.form import UserEntry
from shared.lms.products.moodle.write_calls import NOT_TRIED, REFUSED, WRITE_FAILED, MoodleWriter
from shared.lms.writer_port import Account, OperationResult


class AccountCreator:
    """Creates accounts on one Moodle site."""

    def __init__(
        self, search: MoodleSearch, writer: MoodleWriter, updater: AccountUpdater, pending_writes: PendingWrites
    ) -> None:
        self._search = search
        self._writer = writer
        self._updater = updater
        self._pending_writes = pending_writes

    async def create(self, accounts: Sequence[Account]) -> dict[str, OperationResult | None]:
        """Create accounts one by one. A result of None means that the account exists and must be read back.

        None of them was found by its idnumber. Raises LmsUnavailableError, LmsBusyError and LmsMisconfiguredError.
        """
        holders = await self._search.by_usernames(account.username for account in accounts)
        addresses = await self._search.find_used_emails(account.email for account in accounts)
        results: dict[str, OperationResult | None] = {}
        lost = False
        for account in accounts:
            if lost:
                results[account.idnumber] = unknown(NOT_TRIED)
            elif account.username in holders:
                results[account.idnumber] = rejected("username-taken")
            elif account.email.casefold() in addresses:
                results[account.idnumber] = rejected("email-taken")
            else:
                addresses.add(account.email.casefold())
                results[account.idnumber] = result = await self._create_one(account)
                lost = result is not None and result.status == "unknown"
        return results

    async def _create_one(self, account: Account) -> OperationResult | None:
        entry = _creation_entry(account)
        if not self._writer.fits(entry):
            return rejected("form-too-long")
        verdict = await self._writer.create(entry)
        if verdict == "conflict" and not await self._account_exists(account):
            verdict = await self._writer.create(entry)
        if verdict == "done":
            self._updater.cache_middle_names(account)
            return None
        if verdict == "lost":
            self._pending_writes.add(account.idnumber, lambda row: row is not None)
            return unknown()
        return await self._diagnose_failure(account, WRITE_FAILED if verdict == "conflict" else REFUSED)

    async def _account_exists(self, account: Account) -> bool:
        return bool((await self._search.by_idnumbers([account.idnumber])).get(account.idnumber)) or bool(
            await self._search.by_usernames([account.username])
        )

    async def _diagnose_failure(self, account: Account, fallback_code: str) -> OperationResult | None:
        """Use lookups to find out why an account was not created, because Moodle gives no reason."""
        if (await self._search.by_idnumbers([account.idnumber])).get(account.idnumber):
            return None
        if await self._search.by_usernames([account.username]):
            return rejected("username-taken")
        return rejected("email-taken" if await self._search.by_email(account.email) else fallback_code)


def _creation_entry(account: Account) -> UserEntry:
    """Return the entry that creates an account. The bridge never learns a password that Moodle manages."""
    auth = account.auth or "manual"
    values = {"idnumber": account.idnumber, **core_fields(account), "auth": auth}
    if account.middle_names:
        values["middlename"] = account.middle_names
    if auth == "manual":
        # Moodle generates a password, e-mails it to the user and forces a change.
        values["createpassword"] = "1"
    elif auth == "nologin":
        values["password"] = make_unknown_password()
    return UserEntry(values, [(field.name, wire_value(field)) for field in account.fields if field.value])
