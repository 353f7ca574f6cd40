"""Calls to an accounts driver that several sync passes make."""

from collections.abc import Sequence
from typing import Final

from shared.lms.linking_port import AccountLink, SupportsLinks
from shared.lms.writer_port import Account, Accounts, AccountSearchCriteria, Candidate, OperationResult

CANNOT_KEEP_IDNUMBER: Final = OperationResult("rejected", "cannot-keep-idnumber")
"""The account must keep its idnumber, and the site cannot store a link beside it."""


async def get_link_driver(driver: Accounts) -> SupportsLinks | None:
    """Return the driver if its site stores links."""
    return driver if isinstance(driver, SupportsLinks) and await driver.can_link() else None


async def read_accounts(driver: Accounts, keys: Sequence[str]) -> dict[str, Candidate]:
    """Return the accounts with these keys as the LMS holds them now. A driver that cannot read returns none."""
    if not keys:
        return {}
    found = await driver.find_candidates([AccountSearchCriteria(key) for key in keys])
    return {
        key: candidate
        for key, candidates in zip(keys, found, strict=True)
        for candidate in reversed(candidates)
        if candidate.idnumber == key
    }


async def call_driver(driver: Accounts, operation: str, accounts: Sequence[Account]) -> list[OperationResult]:
    """Send one kind of account step to the LMS."""
    if operation == "suspend":
        return await driver.suspend([account.idnumber for account in accounts])
    if operation == "reactivate":
        return await driver.reactivate([account.idnumber for account in accounts])
    if operation == "ensure_account":
        return await driver.ensure_account(accounts)
    return await driver.update_account(accounts)


async def reattach(driver: Accounts, last: Account, lms_id: str) -> OperationResult:
    """Make an account known by its key again, in the way it was before."""
    if last.own_idnumber is None:
        return await driver.adopt(lms_id, last.idnumber)
    links = await get_link_driver(driver)
    if links is None:
        return CANNOT_KEEP_IDNUMBER
    (result,) = await links.link_accounts([AccountLink(last.idnumber, lms_id)])
    return result
