"""Reads a user as the external API and the plugin both return one."""

from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from typing import Any
from zoneinfo import ZoneInfo

from shared.lms.writer_port import Candidate


def read_user(user: Mapping[str, Any], custom: Sequence[Mapping[str, Any]] | None, zone: ZoneInfo) -> Candidate:
    """Convert a user in an API response to a ``Candidate``."""
    return Candidate(
        lms_id=str(user["id"]),
        idnumber=user["idnumber"] or "",
        username=user["username"] or "",
        first_name=user["firstname"] or "",
        last_name=user["lastname"] or "",
        email=user["email"] or "",
        suspended=bool(user["suspended"]),
        fields={item["shortname"]: parse_field_value(item["data"], item["data_type"], zone) for item in custom or ()},
        auth=user.get("auth") or "",
        middle_names=user["middlename"] or "",
    )


def parse_field_value(data: str, kind: str, zone: ZoneInfo) -> str:
    """Convert a stored profile field value to the form in which the bridge writes it.

    Totara stores dates as Unix timestamps: noon UTC for a date, or local time for a datetime. The API returns ``kind``
    in upper case.
    """
    kind = kind.lower()
    if kind not in ("date", "datetime") or not data.lstrip("-").isdigit() or not int(data):
        return data
    return datetime.fromtimestamp(int(data), UTC if kind == "date" else zone).date().isoformat()
