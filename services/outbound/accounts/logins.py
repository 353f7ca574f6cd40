"""Keeps an account's login, its user name and authentication method, until the next one would work. No I/O."""

from dataclasses import replace

from services.outbound.accounts.pending import AccountRow
from services.outbound.desired_state import TEMPORARY_NAME_PREFIX, is_retired
from shared.config import TrustConfig
from shared.lms.product import Capability
from shared.lms.writer_port import Account


def needs_directory_login(trust: TrustConfig, row: AccountRow) -> bool:
    """Whether the person is meant to sign in with their user name from the directory."""
    return trust.accounts.username == "directory" and row.person.state in ("employee", "leaver")


def keep_working_login(
    trust: TrustConfig, row: AccountRow, desired: Account, directory_name: str, *, is_name_unusable: bool
) -> Account:
    """Return the desired account with a login that works.

    ``is_name_unusable``: the user name that the person should have is another account's, or is a shared address.
    """
    current, key = row.seen, desired.idnumber.lower()
    lacks_directory_name = needs_directory_login(trust, row) and (not directory_name or desired.username == key)
    if lacks_directory_name or is_name_unusable:
        if current is not None and _has_chosen_name(current):
            desired = replace(desired, username=current.username, auth=current.auth)
        elif lacks_directory_name and not row.is_linked:
            desired = replace(desired, auth=_choose_interim_auth(trust, current))
    if current is not None and Capability.KEEPS_AUTH in trust.lms.accounts_capabilities:
        return replace(desired, auth=current.auth)
    return desired


def _has_chosen_name(account: Account) -> bool:
    """Whether the user name is more than one of the bridge's stand-ins."""
    is_generated = account.username in (account.idnumber.lower(), TEMPORARY_NAME_PREFIX + account.idnumber.lower())
    return not is_generated and not is_retired(account)


def _choose_interim_auth(trust: TrustConfig, current: Account | None) -> str:
    """Return the method for a generated user name. The staff's method is not kept: the directory rejects that name."""
    policy = trust.accounts
    if current is not None and current.auth not in ("", policy.auth):
        return current.auth
    return policy.applicant_auth or policy.auth
