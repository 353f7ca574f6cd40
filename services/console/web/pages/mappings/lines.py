"""Converts a mapping to and from form fields, and validates them."""

import re
from collections.abc import Sequence
from typing import Final

from pydantic import ValidationError

from services.console.web.context import FormError
from services.console.web.form_dates import DATE_FORMAT_MESSAGE, parse_form_date
from shared.common.json_types import Json
from shared.config.mappings import PERIOD, MappingRow, MappingSet, mappings_from_json

FIELDS: Final = ("competence_id", "competence", "certification", "direction", "from", "until", "expiry", "period")
DIRECTIONS: Final = (
    ("both", "Both ways"),
    ("to-lms", "To the LMS: training recorded in ESR counts in the LMS"),
    ("to-esr", "To ESR: training completed in the LMS is sent to ESR"),
)
EXPIRIES: Final = (
    ("lms", "Use the LMS expiry date"),
    ("esr", "Use ESR's renewal period"),
    ("local", "Use your own period"),
    ("never", "It never expires"),
)
_PERIOD_PATTERN: Final = re.compile(PERIOD)


def table_rows(content: Json, directions: Sequence[str] = ()) -> list[Json]:
    """Return the mappings as table rows, numbered from 1. ``directions`` says where training really goes."""
    rows = mappings_from_json(content).mappings
    if len(directions) != len(rows):  # the check went unanswered, or was of a later draft
        directions = [row.direction for row in rows]
    return [
        {"number": number, **form_values(row), "rules": row.accept is not None, "carries": direction}
        for number, (row, direction) in enumerate(zip(rows, directions, strict=True), 1)
    ]


def form_values(row: MappingRow) -> dict[str, str]:
    """Convert a mapping to form field values."""
    return {
        "competence_id": row.competence_id,
        "competence": row.competence,
        "certification": row.certification,
        "direction": row.direction,
        "from": str(row.starts or ""),
        "until": str(row.until or ""),
        "expiry": row.expiry,
        "period": row.period,
    }


def read_form(values: dict[str, str], before: MappingRow | None) -> MappingRow:
    """Return the mapping in a form, with what the form does not show of the one ``before``. Raises FormError."""
    if not (values["competence_id"] or values["competence"]):
        raise FormError("competence_id", "Select a competence")
    if not values["certification"]:
        raise FormError("certification", "Select an LMS certification")
    _validate_dates(values)
    _validate_period(values["period"], values["expiry"])
    try:
        row = MappingRow.model_validate({name: value for name, value in values.items() if value})
    except ValidationError as error:
        location = error.errors()[0]["loc"]
        name = str(location[0]) if location and location[0] in FIELDS else "competence_id"
        raise FormError(name, "This value is not valid") from None
    return row.inherit_from(before) if before else row


def _validate_dates(values: dict[str, str]) -> None:
    days = {name: parse_form_date(values[name]) for name in ("from", "until")}
    for name, day in days.items():
        if values[name] and day is None:
            raise FormError(name, f"{DATE_FORMAT_MESSAGE}, or leave it blank")
    if days["from"] and days["until"] and days["until"] < days["from"]:
        raise FormError("until", "The last day must be the same as or after the first day")


def _validate_period(period: str, expiry: str) -> None:
    if period and expiry != "local":
        raise FormError("period", "To enter a period, select 'Use your own period' for the expiry")
    if expiry == "local" and not _PERIOD_PATTERN.match(period):
        raise FormError("period", "Enter a period like 2 years, 18 months, 6 weeks or 90 days")


def with_row(mapping_set: MappingSet, number: int, row: MappingRow | None) -> MappingSet:
    """Return the set with mapping ``number`` replaced, removed (``row`` is None) or added (0)."""
    rows = list(mapping_set.mappings)
    if number == 0 and row is not None:
        rows.append(row)
    else:
        rows[number - 1 : number] = [row] if row is not None else []
    return mapping_set.model_copy(update={"mappings": tuple(rows)})


def without_mappings(content: Json) -> MappingSet:
    """Return everything in the content except the mappings."""
    return mappings_from_json({name: value for name, value in content.items() if name != "mappings"})
