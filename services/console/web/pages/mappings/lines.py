"""Converts a mapping to and from form fields, and validates them."""

import hashlib
import re
from typing import Final

import msgspec
from pydantic import ValidationError

from services.console.web.days import SAY_DAY, typed_day
from shared.config.mappings import PERIOD, MappingSet, Row, as_json, from_json
from shared.json_types import Json

Problem = tuple[str, str]

FIELDS: Final = ("competence_id", "competence", "certification", "direction", "from", "until", "expiry", "period")
DIRECTIONS: Final = (
    ("both", "Both ways"),
    ("to-lms", "To the LMS: what ESR holds counts there"),
    ("to-esr", "To ESR: what people complete in the LMS is sent"),
)
EXPIRIES: Final = (
    ("lms", "What the LMS shows"),
    ("esr", "By the renewal period of ESR's definition"),
    ("local", "By a period of your own"),
)
_BY_FORM: Final = re.compile(PERIOD)


def rows_of(content: Json) -> list[Json]:
    """Return the mappings as table rows, numbered from 1."""
    return [
        {"number": number, **form_of(row), "rules": row.accept is not None}
        for number, row in enumerate(from_json(content).mappings, 1)
    ]


def form_of(row: Row) -> dict[str, str]:
    """Return a mapping as the fields of a form."""
    return {
        "competence_id": row.competence_id,
        "competence": row.competence,
        "certification": row.certification,
        "direction": row.direction,
        "from": row.starts.isoformat() if row.starts else "",
        "until": row.until.isoformat() if row.until else "",
        "expiry": row.expiry,
        "period": row.period,
    }


def read_form(said: dict[str, str], before: Row | None) -> tuple[Row | None, Problem | None]:
    """Return the mapping in a form, or the first validation error and its field.

    ``before`` is the previous mapping; its acceptance rules, which the form does not show, are preserved.
    """
    problem = _wrong(said)
    if problem:
        return None, problem
    try:
        row = Row.model_validate({name: value or None for name, value in said.items() if value})
    except ValidationError as error:
        name = str(error.errors()[0]["loc"][0]) if error.errors()[0]["loc"] else "competence_id"
        return None, (name if name in FIELDS else "competence_id", "What was entered cannot be kept")
    return (row.model_copy(update={"accept": before.accept}) if before else row), None


def _wrong(said: dict[str, str]) -> Problem | None:
    if not (said["competence_id"] or said["competence"]):
        return "competence_id", "Choose the competence"
    if not said["certification"]:
        return "certification", "Choose the certification in the LMS"
    return _wrong_days(said) or _wrong_period(said)


def _wrong_days(said: dict[str, str]) -> Problem | None:
    days = {name: typed_day(said[name]) for name in ("from", "until")}
    for name, day in days.items():
        if said[name] and day is None:
            return name, f"{SAY_DAY}, or leave it empty"
    if days["from"] and days["until"] and days["until"] < days["from"]:
        return "until", "The last day is before the first"
    return None


def _wrong_period(said: dict[str, str]) -> Problem | None:
    if said["period"] and said["expiry"] != "local":
        return "period", "A period needs the expiry by a period of your own"
    if said["period"] and not _BY_FORM.match(said["period"]):
        return "period", "Write the period as 2 years, 18 months, 6 weeks or 90 days"
    return None


def with_row(content: Json, number: int, row: Row | None) -> Json:
    """Return the content with mapping ``number`` replaced, removed (``row`` is None) or added (0)."""
    said = from_json(content)
    rows = list(said.mappings)
    if number == 0 and row is not None:
        rows.append(row)
    else:
        rows[number - 1 : number] = [row] if row is not None else []
    return as_json(said.model_copy(update={"mappings": tuple(rows)}))


def rest_of(content: Json) -> MappingSet:
    """Return everything in the content except the mappings."""
    return from_json({name: value for name, value in content.items() if name != "mappings"})


def seal(content: Json) -> str:
    """Return a hash of the content, which forms carry to detect concurrent changes."""
    return hashlib.sha256(msgspec.json.encode(content, order="sorted")).hexdigest()[:24]
