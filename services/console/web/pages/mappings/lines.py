"""Converts a mapping to and from form fields, and validates them."""

import re
from typing import Final

from pydantic import ValidationError

from services.console.web.form_dates import DATE_FORMAT_MESSAGE, parse_form_date
from shared.common.json_types import Json
from shared.config.mappings import PERIOD, MappingRow, MappingSet, mappings_from_json, mappings_to_json

Problem = tuple[str, str]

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
)
_PERIOD_PATTERN: Final = re.compile(PERIOD)


def table_rows(content: Json) -> list[Json]:
    """Return the mappings as table rows, numbered from 1."""
    return [
        {"number": number, **form_values(row), "rules": row.accept is not None}
        for number, row in enumerate(mappings_from_json(content).mappings, 1)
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


def read_form(values: dict[str, str], before: MappingRow | None) -> tuple[MappingRow | None, Problem | None]:
    """Return the mapping in a form, or the first validation error and its field.

    ``before`` is the previous mapping; its acceptance rules, which the form does not show, are preserved.
    """
    problem = _validate(values)
    if problem:
        return None, problem
    try:
        row = MappingRow.model_validate({name: value for name, value in values.items() if value})
    except ValidationError as error:
        location = error.errors()[0]["loc"]
        name = "competence_id"
        if location and location[0] in FIELDS:
            name = str(location[0])
        return None, (name, "This value is not valid")
    if before is None:
        return row, None
    is_confirmed = row.is_confirmed_by(before)
    return row.inherit_from(before).model_copy(update={"confirmed": is_confirmed}), None


def _validate(values: dict[str, str]) -> Problem | None:
    if not (values["competence_id"] or values["competence"]):
        return "competence_id", "Select a competence"
    if not values["certification"]:
        return "certification", "Select an LMS certification"
    return _validate_dates(values) or _validate_period(values)


def _validate_dates(values: dict[str, str]) -> Problem | None:
    days = {name: parse_form_date(values[name]) for name in ("from", "until")}
    for name, day in days.items():
        if values[name] and day is None:
            return name, f"{DATE_FORMAT_MESSAGE}, or leave it blank"
    if days["from"] and days["until"] and days["until"] < days["from"]:
        return "until", "The last day must be the same as or after the first day"
    return None


def _validate_period(values: dict[str, str]) -> Problem | None:
    if values["period"] and values["expiry"] != "local":
        return "period", "To enter a period, select 'Use your own period' for the expiry"
    if values["period"] and not _PERIOD_PATTERN.match(values["period"]):
        return "period", "Enter a period like 2 years, 18 months, 6 weeks or 90 days"
    return None


def with_row(content: Json, number: int, row: MappingRow | None) -> Json:
    """Return the content with mapping ``number`` replaced, removed (``row`` is None) or added (0)."""
    mapping_set = mappings_from_json(content)
    rows = list(mapping_set.mappings)
    if number == 0 and row is not None:
        rows.append(row)
    else:
        rows[number - 1 : number] = [row] if row is not None else []
    return mappings_to_json(mapping_set.model_copy(update={"mappings": tuple(rows)}))


def with_for_esr(content: Json, row: MappingRow) -> Json:
    """Return the content with a mapping's competence among those that ESR is sent."""
    mapping_set = mappings_from_json(content)
    return mappings_to_json(mapping_set.with_for_esr(row))


def without_mappings(content: Json) -> MappingSet:
    """Return everything in the content except the mappings."""
    return mappings_from_json({name: value for name, value in content.items() if name != "mappings"})
