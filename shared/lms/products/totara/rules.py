"""Validates values before they are sent, because Totara handles invalid ones badly.

The API echoes a rejected value in its error. HR Import creates accounts under unintended names, drops characters it
cannot read, or rejects everyone else's rows too. The codes are the same for both channels.
"""

import re
import unicodedata
from dataclasses import replace
from datetime import date
from typing import Final

from shared.lms.writer_port import Account, HierarchyItem, JobAssignment, ProfileField

NOT_BY_THIS_DRIVER: Final = "not-by-this-driver"
TOO_LONG: Final = "value-too-long"

_USERNAME: Final = re.compile(r"[-._@a-z0-9]+")
_EMAIL: Final = re.compile(r"[^@\s<>(),;:\"\\]+@[A-Za-z0-9-]+(\.[A-Za-z0-9-]+)+")
_UNCLEAN: Final = re.compile(r"[\x00-\x1f\x7f<>]")
"""Matches control characters, and angle brackets, which Totara strips as HTML tags."""

_AUTH: Final = re.compile(r"[a-z][a-z0-9_]*")

MAX_TEXT_LENGTH: Final = 255


def normalise_account(account: Account) -> Account:
    """Normalise an account's text as Totara stores it: stripped and in NFC."""
    return replace(
        account,
        first_name=_normalise_text(account.first_name),
        last_name=_normalise_text(account.last_name),
        middle_names=_normalise_text(account.middle_names),
        email=account.email.strip(),
        fields=tuple(
            replace(profile_field, value=_normalise_text(profile_field.value)) for profile_field in account.fields
        ),
    )


def normalise_job(job: JobAssignment) -> JobAssignment:
    """Return a copy of a job assignment with its name normalised as Totara stores it."""
    return replace(job, full_name=_normalise_text(job.full_name))


def normalise_item(item: HierarchyItem) -> HierarchyItem:
    """Return a copy of a hierarchy item with its name normalised as Totara stores it."""
    return replace(item, full_name=_normalise_text(item.full_name))


def validate_account(account: Account, *, is_update: bool = False) -> str:
    """Return the code of an account's first validation error, or an empty string.

    In an update, an empty e-mail address or login method means that it stays as it is.
    """
    for value, limit, required, missing, unclean in (
        (account.idnumber, 255, True, "idnumber-invalid", "idnumber-invalid"),
        (account.username, 100, True, "username-invalid", "username-invalid"),
        (account.first_name, 100, True, "name-blank", "name-invalid"),
        (account.last_name, 100, True, "name-blank", "name-invalid"),
        (account.middle_names, 255, False, "", "name-invalid"),
        (account.email, 100, not is_update, "email-invalid", "email-invalid"),
        (account.auth, 20, not is_update, "auth-invalid", "auth-invalid"),
    ):
        if error := validate_text(value, limit, required=required):
            return {"missing": missing, "characters": unclean}.get(error, TOO_LONG)
    if not _USERNAME.fullmatch(account.username):
        return "username-invalid"
    if account.email and not _EMAIL.fullmatch(account.email):
        return "email-invalid"
    if account.auth and not _AUTH.fullmatch(account.auth):
        return "auth-invalid"
    if len({profile_field.name for profile_field in account.fields}) < len(account.fields):
        return "field-twice"
    return next((error for profile_field in account.fields if (error := validate_field(profile_field))), "")


def validate_field(field: ProfileField) -> str:
    """Return the code of a profile field's validation error, or an empty string. Empty values erase."""
    if error := validate_text(field.value, MAX_TEXT_LENGTH, required=False):
        return TOO_LONG if error == "too-long" else "value-invalid"
    if field.value and field.kind == "checkbox" and field.value not in ("0", "1"):
        return "checkbox-invalid"
    if field.value and field.kind == "date" and not is_iso_date(field.value):
        return "date-invalid"
    return ""


def validate_job(job: JobAssignment) -> str:
    """Return the code of a job assignment's first validation error, or an empty string."""
    parts = (
        (job.idnumber, 100, "job-missing"),
        (job.account, 255, "account-missing"),
        (job.full_name, MAX_TEXT_LENGTH, "name-blank"),
        (job.organisation, 100, ""),
        (job.position, 100, ""),
        (job.manager, 255, ""),
        (job.manager_job, 100, "manager-job-missing" if job.manager else ""),
    )
    if error := _first_error(parts):
        return error
    if any(day and not is_iso_date(day) for day in (job.start, job.end)):
        return "date-invalid"
    if job.start and job.end and job.start > job.end:
        return "dates-reversed"
    return "own-manager" if job.manager == job.account else ""


def validate_item(item: HierarchyItem) -> str:
    """Return the code of an organisation's or position's first validation error, or an empty string."""
    parts = (
        (item.idnumber, 100, "item-missing"),
        (item.full_name, MAX_TEXT_LENGTH, "name-blank"),
        (item.parent, 100, ""),
    )
    return _first_error(parts) or ("own-parent" if item.parent == item.idnumber else "")


def validate_text(value: str, limit: int, *, required: bool) -> str:
    """Return an error code (``missing``, ``too-long`` or ``characters``), or an empty string if valid."""
    if not value.strip():
        return "missing" if required or value else ""
    if len(value) > limit:
        return "too-long"
    return "characters" if _UNCLEAN.search(value) or value != value.strip() else ""


def _first_error(parts: tuple[tuple[str, int, str], ...]) -> str:
    """Return the first error among (value, limit, code if missing) tuples. An empty code means optional."""
    for value, limit, missing in parts:
        if error := validate_text(value, limit, required=bool(missing)):
            return {"missing": missing or "value-invalid", "characters": "value-invalid"}.get(error, TOO_LONG)
    return ""


def _normalise_text(text: str) -> str:
    return unicodedata.normalize("NFC", text).strip()


def is_iso_date(text: str) -> bool:
    """Return whether text is a valid ``YYYY-MM-DD`` date."""
    try:
        return date.fromisoformat(text).isoformat() == text
    except ValueError:
        return False
