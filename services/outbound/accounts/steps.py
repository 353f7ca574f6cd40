"""Works out an account's desired values and its next step, for the sync pass and for plans. No I/O."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date

from services.outbound.accounts import logins, ownership
from services.outbound.accounts.pending import AccountRow
from services.outbound.accounts.substitutes import substitute_refused_values
from services.outbound.desired_state import desired_account, is_stand_in_address, make_stand_in_address
from services.outbound.domain import AccountStep, next_step
from shared.codes import AccountCode
from shared.config import TrustConfig
from shared.lms.product import Capability
from shared.lms.writer_port import Account, Candidate


def list_lms_owned(trust: TrustConfig, row: AccountRow) -> frozenset[ownership.Part]:
    """Return the parts of a person's account that the LMS owns."""
    return ownership.list_lms_owned(trust, row.seen, is_linked=row.is_linked)


def build_desired_account(trust: TrustConfig, row: AccountRow, directory_name: str, day: date) -> tuple[Account, str]:
    """Return the desired account and its warning codes."""
    source = desired_account(
        trust.vpd, row.person, trust.accounts, day, directory_name, manager_account=row.manager_account
    )
    capabilities = trust.lms.accounts_capabilities
    source, warnings = substitute_refused_values(source, row.seen, row.person.preferred_name, capabilities)
    desired = _replace_taken_values(source, _list_unusable_values(trust, row, source))
    is_name_unusable = desired.username != source.username
    if row.seen is not None:
        owned = list_lms_owned(trust, row)
        current = row.seen
        if "email" not in owned and current.email.lower() in row.borrowed_emails:
            # It is not kept as the better address, because after an undo it is someone else's.
            current = replace(current, email="", has_work_email=False)
        desired = ownership.keep_lms_values(desired, current, owned, is_linked=row.is_linked)
        if _has_shared_address(row, desired) and not row.is_linked and "email" not in owned:
            # A password reset would hand the account to whoever reads that mailbox.
            desired = replace(desired, email=make_stand_in_address(desired.idnumber), has_work_email=False)
    desired = logins.keep_working_login(trust, row, desired, directory_name, is_name_unusable=is_name_unusable)
    warnings = _drop_unused(warnings, source, desired)
    warnings += _list_login_warnings(
        trust, row, desired, directory_name, is_address_invalid=AccountCode.A104 in warnings
    )
    return desired, " ".join(warnings)


def choose_step(trust: TrustConfig, row: AccountRow, desired: Account) -> AccountStep | None:
    """Return the step that brings the account to ``desired``, or None."""
    lms_suspends = "suspended" in list_lms_owned(trust, row)
    reactivates = trust.accounts.reactivate_on_rehire and not is_suspended_by_lms(trust, row)
    step = next_step(desired, row.seen, reactivates=reactivates)
    if row.is_only_open_account or (step is not None and step.operation == "suspend" and lms_suspends):
        return None
    # After a refusal the suspension goes ahead, because it matters more.
    if desired.suspended and row.seen and row.has_been_grouped and not row.refused:
        final = _build_final_values(trust, row, row.seen, desired)
        if final != row.seen:
            return AccountStep("update_account", final, precedes_suspension=step is not None)
    return step


def _build_final_values(trust: TrustConfig, row: AccountRow, current: Account, desired: Account) -> Account:
    """Return the values that a closing account is left with. It gives up those that another record's account needs."""
    has_own_values = bool(row.person.last_name) and not current.suspended
    final = replace(desired, suspended=False) if has_own_values else current
    if not row.person.same_as and (has_own_values or current.suspended):
        return final
    owned = list_lms_owned(trust, row)
    if "username" not in owned:
        final = replace(final, username=final.idnumber.lower())
    if "email" not in owned:
        final = replace(final, email=make_stand_in_address(final.idnumber), has_work_email=False)
    return final


def is_suspended_by_lms(trust: TrustConfig, row: AccountRow) -> bool:
    """Whether the account is suspended, and only the LMS may reactivate it."""
    is_suspended = row.seen is not None and row.seen.suspended
    return is_suspended and (row.is_suspended_externally or "suspended" in list_lms_owned(trust, row))


def build_linked_account(trust: TrustConfig, row: AccountRow, candidate: Candidate, day: date) -> Account:
    """Return an existing account as it is, in the form that is compared with the desired one."""
    desired = desired_account(trust.vpd, row.person, trust.accounts, day)
    return replace(
        desired,
        username=candidate.username,
        first_name=candidate.first_name,
        middle_names=candidate.middle_names or "",
        last_name=candidate.last_name.rstrip(),
        email=candidate.email,
        has_work_email=True,
        suspended=candidate.suspended,
        auth=candidate.auth,
        fields=tuple(replace(field, value=candidate.fields.get(field.name, "")) for field in desired.fields),
        lms_id=candidate.lms_id,
        own_idnumber=None if candidate.lms_idnumber == desired.idnumber else candidate.lms_idnumber,
        is_imported=candidate.is_imported,
    )


def list_login_messages(row: AccountRow, after: Account) -> list[str]:
    """Return the kinds of message that a person needs after a change, to be able to sign in with a password."""
    before = row.seen
    is_unreachable = is_stand_in_address(after.email) or _has_shared_address(row, after)
    if before is None or after.auth != "manual" or after.suspended or is_unreachable:
        return []
    had_no_password = before.auth not in ("", "manual")
    was_unreachable = before.email.casefold() == make_stand_in_address(before.idnumber).casefold()
    is_due = {"invitation": was_unreachable or had_no_password, "username": before.username != after.username}
    return [kind for kind, due in is_due.items() if due]


def _has_shared_address(row: AccountRow, account: Account) -> bool:
    return row.has_shared_address and account.email.strip().lower() == row.person.email.strip().lower()


def _list_unusable_values(trust: TrustConfig, row: AccountRow, source: Account) -> Mapping[str, str]:
    """Return the user name and e-mail address that another account holds, or that come from a shared address."""
    if not row.has_shared_address:
        return row.taken
    shared = {"email": source.email} | ({"username": source.username} if trust.accounts.username == "email" else {})
    return {**row.taken, **shared}


def _list_login_warnings(
    trust: TrustConfig, row: AccountRow, desired: Account, directory_name: str, *, is_address_invalid: bool
) -> list[AccountCode]:
    lacks_address = is_stand_in_address(desired.email) and not is_address_invalid
    has_no_password = lacks_address and desired.auth == "manual" and not row.is_linked
    warnings = []
    if row.has_shared_address:
        warnings.append(AccountCode.A107)
    elif has_no_password and Capability.VALIDATES_ACCOUNTS in trust.lms.accounts_capabilities:
        warnings.append(AccountCode.A105)
    if logins.needs_directory_login(trust, row) and not (directory_name or row.is_linked or desired.suspended):
        warnings.append(AccountCode.A108)
    return warnings


def _replace_taken_values(desired: Account, taken: Mapping[str, str]) -> Account:
    """Replace a user name or e-mail address that is known not to be the person's alone."""
    if taken.get("username") == desired.username:
        desired = replace(desired, username=desired.idnumber.lower())
    if taken.get("email") == desired.email:
        desired = replace(desired, email=make_stand_in_address(desired.idnumber))
    return desired


def _drop_unused(warnings: Sequence[AccountCode], source: Account, desired: Account) -> list[AccountCode]:
    """Drop the warnings about substitutes that the account does not get, because it keeps its own values."""
    is_used = {
        AccountCode.A101: desired.first_name == source.first_name,
        AccountCode.A102: desired.username == source.username,
        AccountCode.A104: desired.email == source.email,
    }
    return [code for code in warnings if is_used.get(code, True)]
