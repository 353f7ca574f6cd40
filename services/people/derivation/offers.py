"""Ends the offers that nobody took up. ESR keeps an offer until someone withdraws it, which may be never. No I/O."""

from collections.abc import Sequence
from datetime import date, timedelta
from typing import Final, TypeVar

from msgspec.structs import replace

from services.people.derivation.slices import END_OF_TIME, AssignmentSlice, PersonSlice
from shared.esr.translation.vocabulary import SINCE_EVER

_AFTER_EXPECTED_START: Final = timedelta(days=29)
"""An offer lasts for 30 days from its expected start, because hires are entered late."""
_AFTER_UNDATED_OFFER: Final = timedelta(days=365)
"""Doctors and newly qualified nurses get their offers many months ahead."""

SliceT = TypeVar("SliceT", PersonSlice, AssignmentSlice)


def end_lapsed_offers(
    people: Sequence[PersonSlice], assignments: Sequence[AssignmentSlice]
) -> tuple[list[PersonSlice], list[AssignmentSlice]]:
    """Return the slices with each offer ending on its last day. A new expected start or a hire prolongs it."""
    hires = [record.hire_date or record.effective_start for record in people if record.employed]
    # A later slice of an application need not repeat its expected start.
    by_start = sorted(assignments, key=lambda item: item.effective_start)
    applications = (item for item in by_start if not item.of_employment)
    starts = {item.assignment_id: item.projected_hire_date for item in applications if item.projected_hire_date}
    latest_start = max(starts.values(), default=None)
    people = [
        _end(record, latest_start, hires) if record.has_offer and not record.employed else record for record in people
    ]
    assignments = [
        _end(item, starts.get(item.assignment_id), hires) if item.in_scope_application else item for item in assignments
    ]
    return people, assignments


def _end(offer: SliceT, expected_start: date | None, hires: Sequence[date]) -> SliceT:
    if expected_start:
        last_day = min(expected_start, END_OF_TIME) + _AFTER_EXPECTED_START
    elif offer.effective_start.isoformat() > SINCE_EVER:
        last_day = min(offer.effective_start, END_OF_TIME) + _AFTER_UNDATED_OFFER
    else:
        return offer
    next_hire = min((day for day in hires if day >= offer.effective_start), default=last_day)
    return replace(offer, effective_end=min(offer.effective_end, max(last_day, next_hire)))
