"""Decides whether the bridge or the LMS writes each part of an account.

Two writers of one field overwrite each other every night, so each field has one owner.
"""

from dataclasses import replace
from typing import Literal

from services.outbound.model.keys import is_retired, is_stand_in_address
from shared.config import TrustConfig
from shared.lms.account_limits import is_email
from shared.lms.product import Capability
from shared.lms.writer_port import Account, Candidate

Part = Literal["username", "names", "email", "suspended", "jobs"]

PARTS: tuple[Part, ...] = ("username", "names", "email", "suspended", "jobs")


def list_lms_owned(trust: TrustConfig, current: Account | None, *, is_linked: bool) -> frozenset[Part]:
    """Return the parts of an existing account that the bridge must leave as they are."""
    if current is None:
        return frozenset()
    is_external = _has_other_writer(trust, current)
    keeps_username = is_linked and not is_retired(current)  # a new one would lock out someone who already signs in
    parts = set()
    for part in PARTS:
        owner = getattr(trust.accounts.owners, part)
        is_kept = is_external or (part == "username" and keeps_username)
        if owner == "lms" or (owner == "auto" and is_kept):
            parts.add(part)
    return frozenset(parts)


def keeps_idnumber(trust: TrustConfig, *, is_imported: bool) -> bool:
    """Whether an account keeps its own idnumber. An HR import suspends an account whose idnumber changes."""
    owner = trust.accounts.owners.idnumber
    if owner != "auto":
        return owner == "lms"
    return is_imported or trust.lms.stores_links


def keep_lms_values(desired: Account, current: Account, owned: frozenset[Part], *, is_linked: bool) -> Account:
    """Return the desired account with the values that the LMS owns, and its address if that is the better one."""
    desired = replace(
        desired,
        auth=current.auth if is_linked else desired.auth,
        lms_id=current.lms_id,
        own_idnumber=current.own_idnumber,
        is_imported=current.is_imported,
        replaceable_idnumber=current.replaceable_idnumber,
    )
    if "username" in owned:
        desired = replace(desired, username=current.username)
    if "names" in owned:
        desired = replace(
            desired, first_name=current.first_name, middle_names=current.middle_names, last_name=current.last_name
        )
    if "email" in owned or _is_worse_address(desired, current):
        desired = replace(desired, email=current.email, has_work_email=current.has_work_email)
    return desired


def refresh_lms_values(current: Account, observed: Candidate, owned: frozenset[Part]) -> Account:
    """Return the last written account with the values that ``keep_lms_values`` uses, as the LMS holds them now."""
    if "username" in owned:
        current = replace(current, username=observed.username)
    if "names" in owned:
        current = replace(current, first_name=observed.first_name, last_name=observed.last_name.rstrip())
        if observed.middle_names is not None and "middle_names" not in current.unknown:
            current = replace(current, middle_names=observed.middle_names)
    is_new_address = observed.email.casefold() not in ("", current.email.casefold())
    if is_new_address and ("email" in owned or is_working_address(observed.email)):
        current = replace(current, email=observed.email, has_work_email=True)
    return current


def is_working_address(email: str) -> bool:
    """Whether mail to this address could arrive."""
    return is_email(email.strip()) and not is_stand_in_address(email)


def _is_worse_address(desired: Account, current: Account) -> bool:
    """Whether a stand-in would replace a working address, or a home address a work address.

    An address that the LMS hides is empty, and is assumed to work.
    """
    if not current.email:
        return current.has_work_email and not (desired.has_work_email and is_working_address(desired.email))
    if not is_working_address(current.email):
        return False
    return not is_working_address(desired.email) or (current.has_work_email and not desired.has_work_email)


def _has_other_writer(trust: TrustConfig, current: Account) -> bool:
    """Whether the trust's own HR import maintains the account, by an idnumber that is not the bridge's."""
    return (
        current.is_imported
        and current.own_idnumber is not None
        and trust.accounts.owners.idnumber != "bridge"
        and Capability.IMPORTS not in trust.lms.accounts_capabilities
    )
