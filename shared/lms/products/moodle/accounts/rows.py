"""Parses Moodle accounts and compares them with the desired state."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, date, datetime, time, timedelta
from typing import Any, Final
from zoneinfo import ZoneInfo

from shared.errors import LmsUnavailableError
from shared.lms.products.moodle.form import UserEntry
from shared.lms.writer_port import Account, Candidate, ProfileField

_CORE_FIELDS: Final = ("username", "firstname", "lastname", "email", "auth")
_MAX_ZONE_DIFFERENCE: Final = timedelta(hours=26)
"""The largest possible difference between two time zones."""


@dataclass(frozen=True, slots=True)
class MoodleUser:
    """A Moodle account.

    ``missing`` lists the core fields that the token is not permitted to see. ``days`` holds the timestamps of date
    fields. ``fields`` holds all profile fields as text; a date field is an ISO date if it is midnight in the site's
    time zone, and a date and time otherwise.
    """

    id: int
    idnumber: str
    core: Mapping[str, str]
    suspended: bool
    timezone: str
    missing: tuple[str, ...]
    fields: Mapping[str, str]
    days: Mapping[str, datetime]
    last_login: str | None = None
    """The ISO day of the last access. Empty if never, None if the token may not see it."""

    @property
    def username(self) -> str:
        """The username."""
        return self.core.get("username", "")

    @property
    def email(self) -> str:
        """The e-mail address."""
        return self.core.get("email", "")


def parse_users(value: object, zone: ZoneInfo) -> list[MoodleUser]:
    """Parse the accounts in a response. Raises LmsUnavailableError if it has an unexpected shape."""
    if not isinstance(value, list):
        raise LmsUnavailableError("the lookup response is not from Moodle (expected a list)")
    try:
        return [_parse_user(user, zone) for user in value]
    except (KeyError, TypeError, ValueError, AttributeError, OverflowError) as error:
        raise LmsUnavailableError(f"Moodle sent an account in an unexpected format ({type(error).__name__})") from None


def _parse_user(payload: Mapping[str, Any], zone: ZoneInfo) -> MoodleUser:
    fields: dict[str, str] = {}
    days: dict[str, datetime] = {}
    for profile_field in payload.get("customfields", ()):
        name, value = profile_field["shortname"], profile_field["value"] or ""
        if profile_field["type"] == "datetime" and value in ("", "0"):
            continue
        if profile_field["type"] == "datetime":
            days[name] = datetime.fromtimestamp(int(value), UTC).astimezone(zone)
            value = _format_date_or_time(days[name])
        fields[name] = value
    return MoodleUser(
        id=int(payload["id"]),
        idnumber=payload.get("idnumber", ""),
        core={name: payload[name] for name in _CORE_FIELDS if name in payload},
        suspended=bool(payload.get("suspended")),
        timezone=payload.get("timezone", "99"),
        missing=tuple(name for name in _CORE_FIELDS if name not in payload),
        fields=fields,
        days=days,
        last_login=_format_last_access(payload.get("lastaccess"), zone),
    )


def _format_last_access(timestamp: int | None, zone: ZoneInfo) -> str | None:
    if timestamp is None:
        return None
    return datetime.fromtimestamp(timestamp, zone).date().isoformat() if timestamp else ""


def _format_date_or_time(timestamp: datetime) -> str:
    midnight = timestamp.time() == time()
    return timestamp.date().isoformat() if midnight else timestamp.replace(tzinfo=None).isoformat(timespec="seconds")


def to_candidate(row: MoodleUser) -> Candidate:
    """Convert a Moodle account to the port's ``Candidate``, with dates reduced to days."""
    days = {name: timestamp.date().isoformat() for name, timestamp in row.days.items()}
    return Candidate(
        lms_id=str(row.id),
        idnumber=row.idnumber,
        username=row.username,
        first_name=row.core.get("firstname", ""),
        last_name=row.core.get("lastname", ""),
        email=row.email,
        suspended=row.suspended,
        fields={**row.fields, **days},
        auth=row.core.get("auth", ""),
        last_login=row.last_login,
    )


def core_fields(account: Account) -> dict[str, str]:
    """Return the core fields that can be read back. Moodle never returns middle names."""
    return {
        "username": account.username,
        "firstname": account.first_name,
        "lastname": account.last_name,
        "email": account.email,
        **({"auth": account.auth} if account.auth else {}),
    }


def wire_value(field: ProfileField) -> str:
    """Return the value to send for a profile field. An empty checkbox is sent as unticked."""
    return field.value or ("0" if field.kind == "checkbox" else "")


def diff_account(row: MoodleUser, account: Account) -> UserEntry:
    """Return the changes that bring an account to the desired state, except suspension."""
    values = {name: value for name, value in core_fields(account).items() if row.core.get(name) != value}
    custom = [
        (profile_field.name, wire_value(profile_field))
        for profile_field in account.fields
        if _stored_value(row, profile_field) != wire_value(profile_field)
    ]
    return UserEntry({"id": str(row.id), **values}, custom)


def _stored_value(row: MoodleUser, field: ProfileField) -> str:
    return row.fields.get(field.name, "0" if field.kind == "checkbox" else "")


def has_time_zone_mismatch(row: MoodleUser, account: Account, zone: ZoneInfo) -> bool:
    """Whether a date we wrote was stored as midnight in another time zone, which would corrupt every date."""
    for profile_field in account.fields:
        if profile_field.kind == "date" and profile_field.value and profile_field.name in row.days:
            expected = datetime.combine(date.fromisoformat(profile_field.value), time(), zone)
            difference = abs(row.days[profile_field.name].astimezone(UTC) - expected.astimezone(UTC))
            if timedelta() < difference <= _MAX_ZONE_DIFFERENCE:
                return True
    return False
