"""Validates accounts before sending: Moodle rejects without a reason, and drops many values silently.

The lengths are those of its database; the rules were observed on Moodle 4.3.
"""

import re
import unicodedata
from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date

from shared.lms.account_limits import MAX_FIELD_LENGTHS, PROTECTED_USERNAMES, is_email
from shared.lms.writer_port import Account, ProfileField

Menus = Mapping[str, Sequence[str]]

_USERNAME = re.compile(r"[a-z0-9._@-]+")
_AUTH = re.compile(r"[a-z][a-z0-9_]*")
_FIELD = re.compile(r"[A-Za-z0-9_-]+")
_ISO_DAY = re.compile(r"[0-9]{4}-[0-9]{2}-[0-9]{2}")
_TAG = re.compile(r"<(?!\s)")


def normalise_account(account: Account) -> Account:
    """Normalise the account's known values to NFC and strip them, because Moodle stores them as sent."""
    return replace(
        account,
        idnumber=_normalise_text(account.idnumber),
        username=_normalise_text(account.username),
        first_name=_normalise_text(account.first_name),
        last_name=_normalise_text(account.last_name),
        middle_names=_normalise_text(account.middle_names),
        email=_normalise_text(account.email),
        fields=tuple(
            replace(profile_field, value=_normalise_text(profile_field.value))
            if profile_field.kind == "text"
            else profile_field
            for profile_field in account.known_fields
        ),
    )


def _normalise_text(text: str) -> str:
    return unicodedata.normalize("NFC", text).strip()


def is_sendable(text: str) -> bool:
    """Return whether text is safe to send. A NUL or lone surrogate makes Moodle reject the whole call."""
    return not any(character == "\0" or "\ud800" <= character <= "\udfff" for character in text)


def is_username(text: str) -> bool:
    """Return whether text is a valid username. Looking up an invalid one makes Moodle reject the whole call."""
    return _USERNAME.fullmatch(text) is not None


def validate_account(account: Account, menus: Menus) -> str:
    """Return the code of the first rule that a normalised account breaks, or an empty string.

    ``menus`` gives each menu field's options: any other value erases the stored one.
    """
    if len({profile_field.name for profile_field in account.fields}) < len(account.fields):
        return "field-twice"
    return _validate_core_fields(account) or next(
        (code for profile_field in account.fields if (code := _validate_field(profile_field, menus))), ""
    )


def _validate_core_fields(account: Account) -> str:
    names = (account.first_name, account.last_name, account.middle_names)
    rules = (
        ("idnumber-invalid", account.idnumber and is_sendable(account.idnumber)),
        ("name-blank", account.first_name and account.last_name),
        ("value-too-long", all(len(getattr(account, name)) <= limit for name, limit in MAX_FIELD_LENGTHS.items())),
        ("name-invalid", all(_is_name(name) for name in names)),
        ("username-invalid", is_username(account.username)),
        ("protected-account", account.username not in PROTECTED_USERNAMES),
        ("email-invalid", is_email(account.email)),
        ("auth-invalid", not account.auth or _AUTH.fullmatch(account.auth)),
    )
    return next((code for code, passed in rules if not passed), "")


def _is_name(text: str) -> bool:
    """Moodle treats ``<`` as the start of a tag unless whitespace follows."""
    return is_sendable(text) and not _TAG.search(text) and not text.endswith("<")


def _validate_field(field: ProfileField, menus: Menus) -> str:
    rules = (
        ("field-name-invalid", _FIELD.fullmatch(field.name)),
        ("value-invalid", is_sendable(field.value)),
        ("menu-value-unknown", field.kind != "menu" or field.value in ("", *menus.get(field.name, ()))),
        ("checkbox-invalid", field.kind != "checkbox" or field.value in ("", "0", "1")),
        ("date-invalid", field.kind != "date" or not field.value or _is_day(field.value)),
    )
    return next((code for code, passed in rules if not passed), "")


def _is_day(text: str) -> bool:
    if not _ISO_DAY.fullmatch(text):
        return False
    try:
        date.fromisoformat(text)
    except ValueError:
        return False
    return True
