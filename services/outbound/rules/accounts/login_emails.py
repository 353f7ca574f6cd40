"""Decides which e-mails a person needs to be able to sign in with a password, and when a password is revoked."""

from dataclasses import replace
from datetime import date

from msgspec import structs

from services.outbound.model.accounts import AccountRow
from services.outbound.model.changes import AccountChange
from services.outbound.model.keys import is_stand_in_address, make_stand_in_address
from services.outbound.rules.accounts.account_values import (
    is_work_address_from_esr,
    list_owned_by_lms,
    uses_shared_address,
)
from services.outbound.rules.accounts.ownership import is_working_address
from services.outbound.rules.holds.dependencies import is_reviewed
from services.outbound.rules.holds.surges import is_starter
from shared.config import TrustConfig
from shared.lms.product import Capability
from shared.lms.writer_port import Account, Candidate


def list_emails(trust: TrustConfig, row: AccountRow, after: Account, day: date) -> tuple[str, ...]:
    """Return the kinds of message that a person needs after a change to their account."""
    before = row.seen
    if after.auth != "manual" or is_stand_in_address(after.email) or uses_shared_address(row, after):
        return ()
    if before is None:
        return ("password",)
    had_no_password = before.auth not in ("", "manual")
    was_unreachable = before.email.casefold() == make_stand_in_address(before.idnumber).casefold()
    has_new_address = before.email.strip().casefold() not in ("", after.email.strip().casefold())
    is_invited_again = row.has_edited_address or (has_new_address and _may_invite_again(trust, row, day))
    is_due = {
        "invitation": was_unreachable or had_no_password or is_invited_again,
        "username": before.username != after.username,
    }
    return tuple(kind for kind, due in is_due.items() if due)


def must_revoke_password(row: AccountRow, after: Account, day: date) -> bool:
    """Whether an update takes away an address that was not the person's alone, and whose reader may have the password.

    Whoever has signed in has chosen their own password, which stays. The exception is a newcomer whose address is
    removed, corrected or shared: the password went only there, so a stranger may have used it. An address at work in
    another domain is no correction, but the ordinary move from the address that they applied with.
    """
    before = row.seen
    if before is None or "manual" not in (before.auth, after.auth) or after.auth not in ("", "manual"):
        return False
    address = before.email.strip().lower()
    if address == after.email.strip().lower() or not is_working_address(address):
        return False
    is_newcomer = is_starter(row.person, day) and not (row.is_linked or row.has_been_grouped or row.closed_on)
    if address not in row.former_emails:
        is_shared = not row.is_linked and uses_shared_address(row, before)
        may_be_stranger = is_newcomer and not row.is_likely_address_owner
        return is_shared and (row.is_unused or may_be_stranger)
    has_work_address = bool(row.person.email) and not row.person.has_home_email
    is_move = has_work_address and _get_domain(row.person.email) != _get_domain(address)
    return row.is_unused or (is_newcomer and not is_move)


def add_revocation(trust: TrustConfig, row: AccountRow, step: AccountChange, day: date) -> AccountChange:
    """Return an update that also revokes the password: by a message if the site has a plugin, or else by itself."""
    written = replace(step.written, revoked_on=day.isoformat() if is_stand_in_address(step.written.email) else "")
    if trust.lms.stores_links and row.is_unused and "invitation" in step.emails:
        return step  # the invitation replaces it
    if trust.lms.stores_links or Capability.IMPORTS in trust.lms.accounts_capabilities:
        return structs.replace(step, unedited=written, emails=("revocation", *step.emails))
    awaits_password = not written.revoked_on and is_starter(row.person, day) and "invitation" not in step.emails
    emails = ("invitation", *step.emails) if awaits_password else step.emails
    return structs.replace(step, after=replace(step.after, revokes_password=True), unedited=written, emails=emails)


def has_edited_address(trust: TrustConfig, row: AccountRow, observed: Candidate, day: date) -> bool:
    """Whether the LMS has given a starter's unused account another address, to which no password has been sent.

    Other staff are left out, because an edit made long ago must not replace their password.
    """
    if row.seen is None or row.is_linked or not _may_invite_again(trust, row, day):
        return False
    # With a message pending, an import may have yet to write the address that the bridge sent.
    if row.login_messages or not is_starter(row.person, day):
        return False
    address = observed.email.strip().casefold()
    is_new = is_working_address(address) and row.seen.email.strip().casefold() not in ("", address)
    is_shared = row.has_shared_address and address == row.person.email.strip().casefold()
    is_unused = observed.auth == "manual" and observed.last_login == "" and not observed.suspended
    return is_new and is_unused and not is_shared and address not in row.former_emails


def may_have_lost_password(trust: TrustConfig, row: AccountRow, observed: Candidate, day: date) -> bool:
    """Whether an unused account has lost the address to which its password went. A restore undoes both.

    The plugin sends no invitation if the password that it last sent to that address still works.
    """
    if row.seen is None or row.login_messages or not _may_invite_again(trust, row, day):
        return False
    address = observed.email.strip().casefold()
    is_changed = is_working_address(row.seen.email) and address not in ("", row.seen.email.strip().casefold())
    is_replaced_for_starter = is_starter(row.person, day) and not (row.is_linked or keeps_edited_address(trust, row))
    is_unused = observed.auth == "manual" and observed.last_login == "" and not row.seen.suspended
    return is_changed and is_unused and (is_stand_in_address(address) or is_replaced_for_starter)


def has_former_address_again(row: AccountRow, observed: Candidate) -> bool:
    """Whether an account has an address that its source took back, as after a restore. So has its password."""
    if row.seen is None or observed.is_imported or not is_stand_in_address(row.seen.email):
        return False
    return observed.email.strip().lower() in row.former_emails


def has_reclaimed_address(row: AccountRow, observed: Candidate) -> bool:
    """Whether someone has replaced the account's placeholder with the address that the person shared.

    An import or a directory copies ESR's address, whoever owns it, so an account that one manages proves nothing.
    """
    is_managed = observed.is_imported or observed.auth not in ("", "manual")
    if row.seen is None or is_managed or not is_stand_in_address(row.seen.email):
        return False
    return row.has_shared_address and observed.email.strip().casefold() == row.person.email.strip().casefold()


def keeps_edited_address(trust: TrustConfig, row: AccountRow) -> bool:
    """Whether an address that is entered in the LMS stays, instead of being repaired."""
    is_from_esr = row.seen is not None and is_work_address_from_esr(row, row.seen.email)
    return "email" in list_owned_by_lms(trust, row) or not is_from_esr


def _get_domain(address: str) -> str:
    return address.strip().lower().rpartition("@")[2]


def _may_invite_again(trust: TrustConfig, row: AccountRow, day: date) -> bool:
    """Only a plugin can, and it skips an account that has been used. Linking an account leaves its password alone."""
    is_takeover = row.is_linked and is_reviewed(row.reviewed_until, day)
    return trust.lms.stores_links and not is_takeover
