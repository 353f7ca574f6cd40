"""Checks and translates a line that failed, after its columns or its profile have been corrected."""

from collections.abc import Mapping
from typing import Final, NamedTuple

import msgspec

from shared.esr.faults import Fault, RecordCode
from shared.esr.profile import Profile
from shared.esr.specification.layout import RecordLayout
from shared.esr.translation.incoming import LineTranslator, Translation
from shared.esr.translation.vocabulary import EDITED, FROM_ESR, RENEWS_IN_PLACE, REPLACES_EARLIER, SUMMARY, UNTRANSLATED

_DERIVED_FACTS: Final = ("file_status", "records_listed")
"""What a summary got from the rest of its file, which is not at hand any more."""


class LineEdit(NamedTuple):
    """The columns that an operator changed in a line, with their new values. An empty one was removed."""

    file_no: int
    line: int
    columns: dict[str, str]

    @classmethod
    def parse(cls, text: str) -> "LineEdit":
        """Return the edit in a record's field ``EDITED``."""
        return msgspec.json.decode(text, type=cls)

    def mark(self, fields: Mapping[str, str]) -> dict[str, str]:
        """Return a record's fields with this edit among them."""
        return {**fields, EDITED: msgspec.json.encode(self, order="sorted").decode()}


def find_layout_name(profile: Profile, routing: str, fields: Mapping[str, str]) -> str:
    """Return the layout whose columns a message has, or an empty string if it has the bridge's facts instead."""
    if UNTRANSLATED in fields:
        return fields[UNTRANSLATED] if fields[UNTRANSLATED] in profile.dialect.incoming else ""
    return next((name for name, key in profile.routing.items() if key == routing), "")


def list_date_fields(profile: Profile, routing: str, fields: Mapping[str, str]) -> dict[str, bool]:
    """Return the fields of a message that hold dates, each with whether it also holds a time."""
    if name := find_layout_name(profile, routing, fields):
        return {column.name: column.type != "D" for column in profile.records[name].columns if column.is_date}
    facts = FROM_ESR[routing].facts if routing in FROM_ESR else {}
    return {name: fact.form == "timestamp" for name, fact in facts.items() if fact.form in ("date", "timestamp")}


def translate_again(profile: Profile, routing: str, fields: Mapping[str, str]) -> Translation:
    """Return what a dead letter's message is now, with any errors that remain."""
    name = find_layout_name(profile, routing, fields)
    if not name:
        lost = Fault(RecordCode.R110, 0, None, "The record type has no layout in this profile")
        return Translation(routing, dict(fields), (lost,) if UNTRANSLATED in fields else ())
    kind = next((kind for kind in profile.kinds.values() if kind.flow == "esr_to_lms" and name in kind.records), None)
    profile = profile.for_kind(kind.code) if kind else profile
    layout = profile.records[name]
    columns = {field: value for field, value in fields.items() if not _is_added(field, layout, routing)}
    if UNTRANSLATED not in fields:
        return Translation(routing, dict(fields), profile.rows[name].check(columns))
    for field, column in layout.kept_columns.items():
        # An invalid date was kept as text, and the profile may know its format by now.
        if column.is_date and field in columns and (iso := profile.syntax.table_of(column)[columns[field]]) is not None:
            columns[field] = iso
    context = {field: value for field, value in fields.items() if "." in field}
    values = {field: value for field, value in (columns | context).items() if value}
    result = LineTranslator(profile, name).translate(values, profile.rows[name].check(columns))
    if result.routing == SUMMARY and "records_failed" not in result.fields:
        derived = {fact: fields[fact] for fact in _DERIVED_FACTS if fact in fields}
        return result._replace(fields=derived | result.fields)
    return result


def _is_added(field: str, layout: RecordLayout, routing: str) -> bool:
    """Return whether translation put a field beside the line's own columns."""
    if field in layout.kept_columns:
        return False
    is_fact = routing in FROM_ESR and field in FROM_ESR[routing].facts
    return (
        is_fact
        or "." in field
        or field in (UNTRANSLATED, RENEWS_IN_PLACE, REPLACES_EARLIER, "person_id", *_DERIVED_FACTS)
    )
