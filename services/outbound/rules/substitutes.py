"""Substitutes for values that Totara or Moodle would reject, so that everyone gets an account.

Both use the same rules, so a trust that changes its channel keeps its accounts unchanged.
"""

import re
from dataclasses import replace
from typing import Final

from services.outbound.model.keys import make_stand_in_address
from shared.codes import AccountCode
from shared.formats.parsing.transliteration import transliterate
from shared.lms.account_limits import MAX_FIELD_LENGTHS, PROTECTED_USERNAMES, is_email
from shared.lms.product import Capability
from shared.lms.writer_port import Account

NO_NAME: Final = "-"

_NOT_IN_USERNAME: Final = re.compile(r"[^-._@a-z0-9]")
_NOT_IN_NAME: Final = re.compile(r"[\x00-\x1f\x7f<>]")


def substitute_refused_values(
    desired: Account, current: Account | None, preferred_name: str, capabilities: Capability
) -> tuple[Account, list[AccountCode]]:
    """Replace values that the LMS would reject, and return the account with a warning for each kind.

    Values already in the ``current`` account are kept, because this LMS accepts them and the user may sign in with
    them.
    """
    warnings = set()
    if not desired.first_name.strip():
        desired = replace(desired, first_name=preferred_name.strip() or NO_NAME)
        warnings.add(AccountCode.A101)
    if Capability.VALIDATES_ACCOUNTS not in capabilities:
        return desired, sorted(warnings)
    changes = {}
    for field, code, substitute in (
        ("username", AccountCode.A102, _clean_username(desired)),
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


def _clean_username(account: Account) -> str:
    username = _NOT_IN_USERNAME.sub("", transliterate(account.username, "ascii").lower())
    if username and len(username) <= MAX_FIELD_LENGTHS["username"] and username not in PROTECTED_USERNAMES:
        return username
    return account.idnumber.lower()


def _clean_name(name: str, max_length: int) -> str:
    if len(name) <= max_length and not _NOT_IN_NAME.search(name):
        return name
    return " ".join(_NOT_IN_NAME.sub(" ", name).split())[:max_length].rstrip() or NO_NAME


def _clean_email(account: Account) -> str:
    address = account.email.strip()
    if is_email(address) and len(address) <= MAX_FIELD_LENGTHS["email"]:
        return account.email
    return make_stand_in_address(account.idnumber)
