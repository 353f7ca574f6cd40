"""Custom profile fields of the simulated Moodle. Invalid values are silently changed or dropped."""

import json
import re
import sqlite3
from datetime import UTC, date, datetime, time, timedelta
from zoneinfo import ZoneInfo

from shared.common.json_types import Json


def save_values(db: sqlite3.Connection, user: int, values: list[dict[str, str]], zone: ZoneInfo) -> None:
    """Store one account's values. An unknown field is ignored; an unknown menu value erases the current one.

    ``zone`` is the caller's: dates are stored as midnight in that zone, whatever the account's own zone is.
    """
    for entry in values:
        field = db.execute("select * from field where shortname = ?", (entry["type"],)).fetchone()
        if field is None:
            continue
        value = _to_stored_value(field, entry["value"], zone)
        db.execute("insert or replace into field_value values (?, ?, ?)", (user, entry["type"], value))


def list_values(db: sqlite3.Connection, user: int, zone: ZoneInfo, *, everything: bool) -> list[Json]:
    """Return an account's profile field values, omitting empty ones except for checkboxes."""
    rows = db.execute(
        "select field.*, value from field left join field_value on field = shortname and user = ? order by place",
        (user,),
    ).fetchall()
    return [_format_value(row, zone) for row in rows if (everything or row["visible"]) and _is_shown(row)]


def _is_shown(row: sqlite3.Row) -> bool:
    if row["datatype"] == "checkbox":
        return True
    empty = ("", "0") if row["datatype"] == "datetime" else ("",)
    return row["value"] is not None and row["value"] not in empty


def _format_value(row: sqlite3.Row, zone: ZoneInfo) -> Json:
    value = row["value"] if row["value"] is not None else "0"
    display = re.sub(r"<[^>]*>", "", value)
    if row["datatype"] == "datetime":
        day = datetime.fromtimestamp(int(value), UTC).astimezone(zone)
        display = f"{day.day} {day:%B %Y}"
    elif row["datatype"] == "checkbox":
        display = "Yes" if value == "1" else "No"
    return {
        "type": row["datatype"],
        "value": value,
        "displayvalue": display,
        "name": row["name"],
        "shortname": row["shortname"],
    }


def _to_stored_value(field: sqlite3.Row, value: str, zone: ZoneInfo) -> str:
    if field["datatype"] == "menu":
        return value if value in json.loads(field["options"]) else ""
    if field["datatype"] == "datetime":
        return str(_parse_date(value, (field["first_year"], field["last_year"]), zone))
    return value


def _parse_date(value: str, years: tuple[int, int], zone: ZoneInfo) -> int:
    """Convert a date to epoch seconds as PHP does, which accepts any value."""
    if not value or value == "0":
        return 0
    if re.fullmatch(r"-?[0-9]+", value):
        value = datetime.fromtimestamp(int(value), UTC).astimezone(zone).strftime("%Y-%m-%d")
    parts = [_leading_int(part) for part in value.split("-")] + [0, 0]
    year = min(max(parts[0], years[0]), years[1])
    carried, month = divmod(parts[1] - 1, 12)
    day = date(year + carried, month + 1, 1) + timedelta(days=parts[2] - 1)
    return int(datetime.combine(day, time(), zone).timestamp())


def _leading_int(text: str) -> int:
    digits = re.match(r"[0-9]+", text)
    return int(digits[0]) if digits else 0
