"""Ends the offers that nobody took up. ESR keeps an offer until someone withdraws it, which may be never. No I/O."""

from collections.abc import Sequence
from datetime import date, timedelta
from typing import Final, TypeVar

from msgspec.structs import replace

from services.people.derivation.omissions import read_slices
from services.people.derivation.slices import END_OF_TIME, AssignmentSlice, PersonSlice
from shared.esr.translation.vocabulary import SINCE_EVER
from shared.facts import Fact

NOTE_ENTITY: Final = "undated_offer"
"""The bridge's own fact of when it learned of an offer. The offer's fact cannot tell, as each repeat renews that."""
LEARNED_ON: Final = "learned_on"
ENDED_ON: Final = "ended_on"

Notes = dict[str, dict[str, str]]
"""The data of a person's notes, by the name of the offer."""

_AFTER_EXPECTED_START: Final = timedelta(days=29)
"""An offer lasts for 30 days from its expected start, because hires are entered late."""
_AFTER_UNDATED_OFFER: Final = timedelta(days=365)
"""Doctors and newly qualified nurses get their offers many months ahead."""
_SAME_OFFER_WITHIN: Final = timedelta(days=7)
"""An offer that is back so soon keeps its day, because its end is never seen if the later line is handled first."""

SliceT = TypeVar("SliceT", PersonSlice, AssignmentSlice)


def read_notes(facts: Sequence[Fact]) -> Notes:
    """Return the notes among a person's facts."""
    return {fact.slice: fact.data for fact in facts if fact.entity == NOTE_ENTITY}


def update_notes(facts: Sequence[Fact], day: date) -> Notes:
    """Return the notes that a person's offers need on a day."""
    today = day.isoformat()
    recent = (day - _SAME_OFFER_WITHIN).isoformat()
    known = {name: note for name, note in read_notes(facts).items() if note.get(ENDED_ON, today) >= recent}
    # An offer that comes and goes in one day leaves nothing, as it would in the other order.
    notes = {name: {ENDED_ON: today} | note for name, note in known.items() if note[LEARNED_ON] != today}
    for name in _list_undated_offers(facts, day):
        notes[name] = {LEARNED_ON: known[name][LEARNED_ON] if name in known else today}
    return notes


def _list_undated_offers(facts: Sequence[Fact], day: date) -> list[str]:
    if not any(fact.data["effective_start"] <= SINCE_EVER for fact in facts if "effective_start" in fact.data):
        return []
    people, assignments = read_slices(facts)
    offers: list[PersonSlice | AssignmentSlice] = [record for record in people if _is_offered(record)]
    offers += [item for item in assignments if item.in_scope_application]
    return [_name_offer(offer) for offer in offers if _is_undated(offer) and offer.effective_end >= day]


def end_lapsed_offers(
    people: Sequence[PersonSlice], assignments: Sequence[AssignmentSlice], notes: Notes
) -> tuple[list[PersonSlice], list[AssignmentSlice]]:
    """Return the slices with each offer ending on its last day. A new expected start or a hire prolongs it."""
    hires = [record.hire_date or record.effective_start for record in people if record.employed]
    # A later slice of an application need not repeat its expected start.
    by_start = sorted(assignments, key=lambda item: item.effective_start)
    applications = (item for item in by_start if not item.of_employment)
    starts = {item.assignment_id: item.projected_hire_date for item in applications if item.projected_hire_date}
    latest_start = max(starts.values(), default=None)
    people = [_end(record, latest_start, hires, notes) if _is_offered(record) else record for record in people]
    assignments = [
        _end(item, starts.get(item.assignment_id), hires, notes) if item.in_scope_application else item
        for item in assignments
    ]
    return people, assignments


def find_offer_day(
    current: PersonSlice, assignments: Sequence[AssignmentSlice], notes: Notes, day: date
) -> date | None:
    """Return the day of an applicant's latest offer: ESR's date, or else the day on which the bridge learned of it."""
    applications = [item for item in assignments if item.in_scope_application and item.effective_start <= day]
    first_slices: dict[str, PersonSlice | AssignmentSlice] = {}
    for item in sorted(applications, key=lambda item: item.effective_start):
        first_slices.setdefault(item.assignment_id, item)
    days = []
    for offer in first_slices.values() or [current]:
        if not _is_undated(offer):
            days.append(offer.effective_start)
        elif note := notes.get(_name_offer(offer)):
            days.append(date.fromisoformat(note[LEARNED_ON]))
    return max(days, default=None)


def _end(offer: SliceT, expected_start: date | None, hires: Sequence[date], notes: Notes) -> SliceT:
    if expected_start:
        last_day = min(expected_start, END_OF_TIME) + _AFTER_EXPECTED_START
    elif not _is_undated(offer):
        last_day = min(offer.effective_start, END_OF_TIME) + _AFTER_UNDATED_OFFER
    elif note := notes.get(_name_offer(offer)):
        last_day = date.fromisoformat(note[LEARNED_ON]) + _AFTER_UNDATED_OFFER
    else:
        return offer
    next_hire = min((day for day in hires if day >= offer.effective_start), default=last_day)
    return replace(offer, effective_end=min(offer.effective_end, max(last_day, next_hire)))


def _is_offered(record: PersonSlice) -> bool:
    return record.has_offer and not record.employed


def _is_undated(offer: PersonSlice | AssignmentSlice) -> bool:
    return offer.effective_start.isoformat() <= SINCE_EVER


def _name_offer(offer: PersonSlice | AssignmentSlice) -> str:
    return f"assignment {offer.assignment_id}" if isinstance(offer, AssignmentSlice) else "person"
