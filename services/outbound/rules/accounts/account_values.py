"""Works out the values that an account should have, given what the LMS owns and what it would refuse.

A login, which is a user name and its authentication method, is kept until the next one would work.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date
from fnmatch import fnmatchcase
from typing import Any, Final

from anyascii import anyascii

from services.outbound.model.accounts import AccountRow, Suspension, list_values, set_values
from services.outbound.model.changes import AccountChange
from services.outbound.model.keys import TEMPORARY_NAME_PREFIX, is_retired, is_stand_in_address, make_stand_in_address
from services.outbound.model.limits import Limit
from services.outbound.rules.accounts.idnumbers import awaits_idnumber
from services.outbound.rules.accounts.ownership import Part, keep_lms_values, list_lms_owned
from services.outbound.rules.desired_state import desired_account
from services.outbound.rules.holds.surges import is_starter
from services.outbound.rules.holds.updates import NO_NAME, keep_held_account_values
from services.outbound.rules.unknown_values import forget_unknown_values, mark_cleared_account
from shared.codes import AccountCode
from shared.common.control_characters import clean_value
from shared.config import TrustConfig
from shared.lms.account_limits import MAX_FIELD_LENGTHS, PROTECTED_USERNAMES, is_email
from shared.lms.product import Capability
from shared.lms.writer_port import Account, Candidate

_NOT_IN_USERNAME: Final = re.compile(r"[^-._@a-z0-9]")
_NOT_ASCII: Final = re.compile(r"[^\x00-\x7f]+")
_NOT_IN_NAME: Final = re.compile(r"[<>]")


def list_owned_by_lms(trust: TrustConfig, row: AccountRow) -> frozenset[Part]:
    """Return the parts of a person's account that the LMS owns."""
    return list_lms_owned(trust, row.seen, is_linked=row.is_linked)


def build_desired_account(trust: TrustConfig, row: AccountRow, day: date) -> tuple[Account, str]:
    """Return the desired account and its warning codes."""
    directory_name = row.directory_name
    source = desired_account(
        trust.vpd, row.person, trust.accounts, day, directory_name, manager_account=row.manager_account
    )
    capabilities = trust.lms.accounts_capabilities
    source, warnings = _substitute_refused_values(source, row.seen, row.person.preferred_name, capabilities)
    desired = _replace_taken_values(source, _list_unusable_values(trust, row, source))
    is_name_unusable = desired.username != source.username
    if row.seen is not None:
        current = row.seen
        owned = list_owned_by_lms(trust, row) - _list_provisional_parts(row, current)
        if "email" not in owned and current.email.lower() in row.former_emails:
            # It is not kept as the better address, because it may be someone else's.
            current = replace(current, email=row.linked_email, has_work_email=bool(row.linked_email))
        desired = keep_lms_values(desired, current, owned, is_linked=row.is_linked)
        if row.is_linked and current.first_name and not row.person.first_name.strip():
            desired = replace(desired, first_name=current.first_name)
        if uses_shared_address(row, desired) and not row.is_linked and "email" not in owned:
            # A password reset would hand the account to whoever reads that mailbox.
            desired = replace(desired, email=make_stand_in_address(desired.idnumber), has_work_email=False)
    desired = keep_working_login(trust, row, desired, directory_name, is_name_unusable=is_name_unusable)
    desired = keep_held_account_values(row, desired)
    if awaits_idnumber(row):
        desired = replace(desired, awaits_idnumber=True)
    if row.seen is not None:
        desired = mark_cleared_account(desired, row.seen)
    if row.seen is not None and is_stand_in_address(desired.email):
        desired = replace(desired, revoked_on=row.seen.revoked_on)
    warnings = _drop_unused(warnings, source, desired)
    warnings += _list_login_warnings(
        trust, row, desired, directory_name, is_address_invalid=AccountCode.A104 in warnings
    )
    return desired, " ".join(warnings)


def is_suspended_by_lms(trust: TrustConfig, row: AccountRow, day: date) -> bool:
    """Whether the account is suspended, and only the LMS may reactivate it."""
    if row.suspension is Suspension.BRIDGE or _was_closed_on_leaving(row, day):
        return "suspended" in list_owned_by_lms(trust, row)
    return row.suspension is not Suspension.NONE


def _was_closed_on_leaving(row: AccountRow, day: date) -> bool:
    """A returner's suspension would be the bridge's, had it linked the account while they were a leaver."""
    if row.suspension is not Suspension.BEFORE_LINK:
        return False
    return is_starter(row.person, day) and any(record.state == "leaver" for record in row.merged_records)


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


def build_first_written(trust: TrustConfig, row: AccountRow, linked: Account, day: date, agreed: str) -> Account:
    """Return the values of a linked account that the bridge maintains from now on.

    ``agreed`` is the idnumber that the operator who linked it agreed to replace, if any.
    """
    linked = replace(linked, replaceable_idnumber=agreed)
    if not linked.lms_idnumber:
        linked = replace(linked, awaits_idnumber=True)
    return forget_unknown_values(linked, desired_account(trust.vpd, row.person, trust.accounts, day))


def uses_shared_address(row: AccountRow, account: Account) -> bool:
    """Whether the account has an address that the person shares with others."""
    return row.has_shared_address and account.email.strip().lower() == row.person.email.strip().lower()


def is_work_address_from_esr(row: AccountRow, address: str) -> bool:
    """Whether an address is ESR's office address. What an administrator enters may be better than any other."""
    is_from_esr = bool(address) and address == row.person.email and not is_stand_in_address(address)
    return is_from_esr and not row.person.has_home_email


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
    if needs_directory_login(trust, row) and not (directory_name or row.is_linked or desired.suspended):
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


def build_update(row: AccountRow, account: Account, limit: Limit, **details: Any) -> AccountChange:  # noqa: ANN401 - its fields
    """Return an update. It sends every value, so it must repeat or overwrite each edit."""
    after = account
    overwrites = None
    if row.edits:
        held = [value for drift in row.drift for value in drift.values]
        kept, overwrites = row.edits.split(held, list_values(row.seen), list_values(account))
        after = set_values(account, kept)
    details |= {"source": (row.stream, row.file_no), "overwrites": overwrites}
    return AccountChange(row.person_id, "update_account", after, limit, row.seen, unedited=account, **details)


def needs_directory_login(trust: TrustConfig, row: AccountRow) -> bool:
    """Whether the person is meant to sign in with their user name from the directory."""
    return trust.accounts.username == "directory" and row.person.state in ("employee", "leaver")


def keep_working_login(
    trust: TrustConfig, row: AccountRow, desired: Account, directory_name: str, *, is_name_unusable: bool
) -> Account:
    """Return the desired account with a login that works.

    ``is_name_unusable``: the user name that the person should have is another account's, or is a shared address.
    """
    current = row.seen
    key = desired.idnumber.lower()
    lacks_directory_name = needs_directory_login(trust, row) and (not directory_name or desired.username == key)
    if current is not None and _keeps_earlier_login(row, current, desired):
        desired = replace(desired, username=current.username, auth=current.auth)
    elif lacks_directory_name or is_name_unusable:
        if current is not None and _has_chosen_name(current):
            desired = replace(desired, username=current.username, auth=current.auth)
        elif lacks_directory_name and not row.is_linked:
            desired = replace(desired, auth=_choose_interim_auth(trust, current))
        elif current is not None and current.auth:
            desired = replace(desired, auth=current.auth)  # the staff's method may not know the key
    if current is not None and Capability.KEEPS_AUTH in trust.lms.accounts_capabilities:
        return replace(desired, auth=current.auth)
    return desired


def _list_provisional_parts(row: AccountRow, current: Account) -> set[Part]:
    """Return what the bridge has yet to fill in for a starter. No upload or directory can find the account before."""
    parts: set[Part] = set()
    if row.is_linked or current.is_imported:
        return parts
    if current.username == current.idnumber.lower():
        parts.add("username")
    # An address that was entered in the LMS counts as a work address.
    if current.account_type == "TEMP" and not current.has_work_email:
        parts.add("email")
    return parts


def _has_chosen_name(account: Account) -> bool:
    """Whether the user name is more than one of the bridge's stand-ins."""
    is_generated = account.username in (account.idnumber.lower(), TEMPORARY_NAME_PREFIX + account.idnumber.lower())
    return not is_generated and not is_retired(account)


def _keeps_earlier_login(row: AccountRow, current: Account, desired: Account) -> bool:
    """Whether an applicant or a volunteer keeps the login of an earlier job. The key is for those who have none."""
    if row.person.state not in ("applicant", "non_staff") or desired.username.lower() != desired.idnumber.lower():
        return False
    # After an undone merge, the name is the other record's.
    has_worked_here = bool(row.holder if row.has_been_grouped else row.person.termination_date or row.person.hire_date)
    # The directory forgets those who have left.
    still_works = row.closed_on is None or current.auth == desired.auth
    is_own_name = _has_chosen_name(current) and current.username.lower() not in row.former_emails
    return has_worked_here and still_works and is_own_name


def _choose_interim_auth(trust: TrustConfig, current: Account | None) -> str:
    """Return the method for a generated user name. The staff's method is not kept: the directory rejects that name."""
    policy = trust.accounts
    if current is not None and current.auth not in ("", policy.auth):
        return current.auth
    return policy.applicant_auth or policy.auth


def _substitute_refused_values(
    desired: Account, current: Account | None, preferred_name: str, capabilities: Capability
) -> tuple[Account, list[AccountCode]]:
    """Replace values that the LMS would reject, and return the account with a warning for each kind.

    Totara and Moodle share these rules, so a new channel changes no account. Values that ``current`` has are kept,
    because this LMS accepts them and the user may sign in with them.
    """
    warnings = set()
    if not desired.first_name.strip():
        desired = replace(desired, first_name=clean_value(preferred_name).strip() or NO_NAME)
        warnings.add(AccountCode.A101)
    if Capability.VALIDATES_ACCOUNTS not in capabilities:
        return desired, sorted(warnings)
    changes = {}
    for field, code, substitute in (
        ("username", AccountCode.A102, _clean_username(desired, current)),
        ("first_name", AccountCode.A103, _clean_name(desired.first_name, MAX_FIELD_LENGTHS["first_name"])),
        ("middle_names", AccountCode.A103, _clean_name(desired.middle_names, MAX_FIELD_LENGTHS["middle_names"])),
        ("last_name", AccountCode.A103, _clean_name(desired.last_name, MAX_FIELD_LENGTHS["last_name"])),
        ("email", AccountCode.A104, _clean_email(desired)),
    ):
        value = getattr(desired, field)
        if substitute != value and (current is None or getattr(current, field) != value):
            changes[field] = substitute
            if substitute != value.lower():  # lower-casing alone needs no warning
                warnings.add(code)
    return replace(desired, **changes) if changes else desired, sorted(warnings)  # type: ignore[arg-type]


def _clean_username(account: Account, current: Account | None) -> str:
    if current is not None and _is_spelling_of(current.username, account.username):
        return current.username  # a login must not change because a library spells a letter differently
    username = _NOT_IN_USERNAME.sub("", anyascii(account.username).lower())
    if username and len(username) <= MAX_FIELD_LENGTHS["username"] and username not in PROTECTED_USERNAMES:
        return username
    return account.idnumber.lower()


def _is_spelling_of(username: str, source: str) -> bool:
    """Whether a user name was made from ``source``, whatever became of its characters that are not ASCII."""
    parts = [_NOT_IN_USERNAME.sub("", part.lower()) for part in _NOT_ASCII.split(source)]
    return len(parts) > 1 and fnmatchcase(username, "*".join(parts))


def _clean_name(name: str, max_length: int) -> str:
    if len(name) <= max_length and not _NOT_IN_NAME.search(name):
        return name
    return " ".join(_NOT_IN_NAME.sub(" ", name).split())[:max_length].rstrip() or NO_NAME


def _clean_email(account: Account) -> str:
    address = account.email.strip()
    if is_email(address) and len(address) <= MAX_FIELD_LENGTHS["email"]:
        return account.email
    return make_stand_in_address(account.idnumber)
