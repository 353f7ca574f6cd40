"""Tells an offer, hire or leaving that has just happened from one that the bridge has only just seen. No I/O.

A nurse who was hired in 2015 is in a trust's first file. She is new to the bridge, but she has not just been hired.
"""

from datetime import date, timedelta
from typing import Final

from services.people.derivation.result import DerivedPerson
from shared.events import Person

LATE_ENTRY: Final = timedelta(days=31)
"""Offers, hires and leavers are entered in ESR late, often only for the month's payroll."""


def is_news(before: Person, before_file_no: int, derived: DerivedPerson, today: date, first_day: date) -> bool:
    """Return whether a change of state has just happened. ``first_day`` is the trust's first with the bridge."""
    began_on = _find_first_day_of_state(derived)
    if before.state == "employee" or (before.state, derived.person.state) == ("applicant", "employee"):
        # The bridge saw this happen, however late, unless the state before came from only some lines of the same file.
        is_same_file = before_file_no == derived.cause.file_no
        is_history = began_on is not None and began_on <= first_day
        return not (is_same_file and is_history)
    return began_on is not None and min(began_on, today) > first_day and began_on >= today - LATE_ENTRY


def _find_first_day_of_state(derived: DerivedPerson) -> date | None:
    person = derived.person
    if person.state == "applicant":
        return derived.offered_on
    if person.state == "employee" and person.hire_date:
        return date.fromisoformat(person.hire_date)
    if person.state == "leaver" and person.termination_date:
        last_day = date.fromisoformat(person.termination_date)
        return last_day + timedelta(days=1) if last_day < date.max else None
    return None
