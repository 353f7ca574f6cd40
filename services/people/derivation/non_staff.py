"""Derives someone who is not in ESR from the rows that the trust's lists have had for them. No I/O.

Each distinct row is a fact, so the result does not depend on the order in which the rows are handled. A row gives one
period. Names, the address and the birth date are the person's, and apply to all of their periods.
"""

import hashlib
from collections.abc import Mapping, Sequence
from datetime import date, timedelta
from itertools import groupby
from typing import Final

import msgspec
from msgspec.structs import replace

from services.people.derivation.hierarchy import NO_ORG_UNITS, OrgUnits
from services.people.derivation.jobs import org_unit_details
from services.people.derivation.result import TRUST_STREAM, DerivedPerson, latest_cause
from services.people.derivation.slices import END_OF_TIME, NonStaff
from shared import events
from shared.facts import Fact
from shared.lms.files.subjects import ABSENT_COLUMNS

ENTITY: Final = "non_staff"

_Row = Mapping[str, str]

_NAMES: Final = ("first_name", "middle_names", "last_name")
_IDENTIFYING: Final = ("email", "date_of_birth")
"""If the rows of one list disagree about one of these, none of the values is used."""
_ONE_DAY: Final = timedelta(days=1)
_DIGEST_BYTES: Final = 8


def make_slice(row: _Row) -> str:
    """Return the slice under which a row is stored. Only an equal row replaces it."""
    digest = hashlib.blake2b(msgspec.json.encode(row, order="sorted"), digest_size=_DIGEST_BYTES)
    return f"{row['start']} {digest.hexdigest()}"


def is_absent(row: _Row, column: str) -> bool:
    """Whether the row's list lacks a column, as opposed to having an empty cell."""
    return column not in row and column in row.get(ABSENT_COLUMNS, "").split()


def list_entries(facts: Sequence[Fact]) -> list[NonStaff]:
    """Return a person's periods in order of their starts, or nothing for someone from ESR."""
    rows = sorted((fact for fact in facts if fact.entity == ENTITY), key=lambda fact: fact.version.order)
    stated = [msgspec.convert(fact.data, NonStaff) for fact in rows if not is_absent(fact.data, "end")]
    entries: list[NonStaff] = []
    for _, same_list in groupby(rows, lambda fact: fact.version.file_no):
        entries = _apply_list(entries, [fact.data for fact in same_list], stated)
    return entries


def select_entry(entries: Sequence[NonStaff], day: date) -> NonStaff:
    """Return the period that applies on a day: the latest to begin of the current ones, or else the last or first."""
    begun = [entry for entry in entries if entry.start <= day]
    current = [entry for entry in begun if day <= entry.end]
    return current[-1] if current else max(begun, key=lambda entry: entry.end, default=entries[0])


def find_continued(entries: Sequence[NonStaff], start: date) -> NonStaff | None:
    """Return the period that a row without the column ``end`` is about: the first that has not ended by its start.

    A start between two periods is about neither, because it would give access in the gap.
    """
    is_after_an_end = any(entry.end < start for entry in entries)
    lasting = [entry for entry in entries if start <= entry.end and not (is_after_an_end and start < entry.start)]
    return min(lasting, key=lambda entry: entry.start != start, default=None)


def derive_non_staff(
    person_id: str, facts: Sequence[Fact], day: date, places: OrgUnits, short_break_days: int
) -> DerivedPerson:
    """Derive the person on a day. Like staff, they are a leaver after a last day, and may be about to return."""
    entries = list_entries(facts)
    days = {entry.start for entry in entries} | {entry.end + _ONE_DAY for entry in entries if entry.end < END_OF_TIME}
    due = min((candidate for candidate in days if candidate > day), default=None)
    cause = latest_cause(TRUST_STREAM, facts, NO_ORG_UNITS)
    entry = select_entry(entries, day)
    if day < entry.start:
        return DerivedPerson(events.Person(person_id=person_id, state="unknown"), cause, due)
    first_day, last_day = max(span for span in _join_periods(entries) if span[0] <= entry.start)
    next_start = min((other.start for other in entries if other.start > last_day), default=None)
    is_short_break = next_start is not None and (next_start - last_day).days <= short_break_days
    person = events.Person(
        person_id=person_id,
        state="non_staff" if day <= last_day else "leaver",
        kind=entry.kind,
        first_name=entry.first_name,
        middle_names=entry.middle_names,
        last_name=entry.last_name,
        email=entry.email,
        birth_date=entry.date_of_birth.isoformat() if entry.date_of_birth else "",
        hire_date=first_day.isoformat(),
        termination_date=last_day.isoformat() if last_day < END_OF_TIME else "",
        returns_on=str(next_start) if is_short_break else "",
        position_name=entry.position_name,
        organisation_id=entry.organisation_id,
        organisation_name=org_unit_details(places, "organisation", entry.organisation_id).name,
    )
    return DerivedPerson(person, cause, due)


def _apply_list(known: Sequence[NonStaff], rows: Sequence[_Row], stated: Sequence[NonStaff]) -> list[NonStaff]:
    """Return the periods after a list. Of its rows with the same start, the one that ends first holds."""
    listed = sorted((_complete_row(row, known, stated) for row in rows), key=lambda entry: entry.end, reverse=True)
    by_start = {entry.start: entry for entry in listed}
    kept = [entry for entry in known if not any(_corrects(new, entry) for new in by_start.values())]
    details = {name: _choose_detail(name, listed) for name in (*_NAMES, *_IDENTIFYING)}
    entries = sorted([*kept, *by_start.values()], key=lambda entry: entry.start)
    return [replace(entry, **details) for entry in entries]


def _complete_row(row: _Row, known: Sequence[NonStaff], stated: Sequence[NonStaff]) -> NonStaff:
    """Return a row with the known value of each column that its list lacks.

    ``stated`` has the rows of any list with the column ``end``. A repeated row is stored only under its latest list,
    so the period that this row was about may now come after it.
    """
    entry = msgspec.convert(row, NonStaff)
    if is_absent(row, "end") and all(other.start != entry.start for other in known):
        entry_before = next((other for other in stated if other.start == entry.start), None)
        if entry_before:
            row = {**row, "end": entry_before.end.isoformat()}
            entry = replace(entry, end=entry_before.end)
    if not known:
        return entry
    continued = find_continued(known, entry.start)
    absent = [name for name in NonStaff.__struct_fields__ if is_absent(row, name) and (continued or name != "end")]
    return replace(entry, **{name: getattr(continued or known[-1], name) for name in absent})


def _corrects(new: NonStaff, old: NonStaff) -> bool:
    """Whether a later list's period replaces an earlier one. Placements that overlap a little are two."""
    overlap = min(new.end, old.end) - max(new.start, old.start) + _ONE_DAY
    shorter = min(new.end - new.start, old.end - old.start) + _ONE_DAY
    return new.start == old.start or 2 * overlap > shorter


def _choose_detail(name: str, listed: Sequence[NonStaff]) -> object:
    values = {str(value).casefold(): value for entry in listed if (value := getattr(entry, name))}
    if not values or (name in _IDENTIFYING and len(values) > 1):
        return None if name == "date_of_birth" else ""
    return values[max(values)]


def _join_periods(entries: Sequence[NonStaff]) -> list[tuple[date, date]]:
    """Return the first and last day of each unbroken span."""
    spans = [(entries[0].start, entries[0].end)]
    for entry in entries[1:]:
        first_day, last_day = spans[-1]
        if entry.start - last_day <= _ONE_DAY:
            spans[-1] = (first_day, max(last_day, entry.end))
        else:
            spans.append((entry.start, entry.end))
    return spans
