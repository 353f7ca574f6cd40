"""Derives the non-staff that a trust adds itself: volunteers, students, bank and honorary staff. No I/O."""

from collections.abc import Sequence
from datetime import date, timedelta

from services.people.derivation.hierarchy import NO_ORG_UNITS, OrgUnits
from services.people.derivation.jobs import org_unit_details
from services.people.derivation.result import TRUST_STREAM, DerivedPerson, latest_cause
from services.people.derivation.slices import END_OF_TIME, NonStaff
from shared import events
from shared.facts import Fact


def derive_non_staff(
    person_id: str, entry: NonStaff, facts: Sequence[Fact], day: date, places: OrgUnits
) -> DerivedPerson:
    """Derive someone who is not in ESR. Like staff, they become a leaver after their last day."""
    days = {entry.start} | ({entry.end + timedelta(days=1)} if entry.end < END_OF_TIME else set())
    due = min((candidate for candidate in days if candidate > day), default=None)
    cause = latest_cause(TRUST_STREAM, facts, NO_ORG_UNITS)
    if day < entry.start:
        return DerivedPerson(events.Person(person_id=person_id, state="unknown"), cause, due)
    person = events.Person(
        person_id=person_id,
        state="non_staff" if day <= entry.end else "leaver",
        kind=entry.kind,
        first_name=entry.first_name,
        middle_names=entry.middle_names,
        last_name=entry.last_name,
        email=entry.email,
        birth_date=entry.date_of_birth.isoformat() if entry.date_of_birth else "",
        hire_date=entry.start.isoformat(),
        termination_date=entry.end.isoformat() if entry.end < END_OF_TIME else "",
        position_name=entry.position_name,
        organisation_id=entry.organisation_id,
        organisation_name=org_unit_details(places, "organisation", entry.organisation_id).name,
    )
    return DerivedPerson(person, cause, due)
