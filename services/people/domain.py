"""Derives a person's state on a business day from all of their facts. No I/O.

The state is a pure function of the current date slices, the person's org units, the trust's rules and the day. Events
are the difference between two derivations (``transitions``).
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import date, timedelta

import msgspec

from services.people.derivation import non_staff
from services.people.derivation.hierarchy import NO_ORG_UNITS, OrgUnits
from services.people.derivation.jobs import (
    build_jobs,
    build_other_posts,
    build_post,
    current_assignments,
    main_assignment,
    org_unit_details,
    position_name,
    staff_group_and_role,
)
from services.people.derivation.last_assignment import add_leaving_date, apply_end_date
from services.people.derivation.offers import end_lapsed_offers, find_offer_day, read_notes
from services.people.derivation.omissions import read_slices
from services.people.derivation.posts import combine_posts, select_posts
from services.people.derivation.result import (
    DEFAULT_RULES,
    FEED_STREAM,
    DerivationRules,
    DerivedPerson,
    latest_cause,
)
from services.people.derivation.slices import (
    END_OF_TIME,
    LEFT_TYPES,
    AssignmentSlice,
    PersonSlice,
)
from shared import events
from shared.facts import Fact


@dataclass(frozen=True, slots=True)
class _PersonInputs:
    """One person's ESR records, and the day to derive for."""

    current: PersonSlice
    live: Sequence[AssignmentSlice]
    assignments: Sequence[AssignmentSlice]
    places: OrgUnits
    day: date
    posts: Sequence[AssignmentSlice] = ()


def derive_person(
    person_id: str,
    facts: Sequence[Fact],
    day: date,
    places: OrgUnits = NO_ORG_UNITS,
    rules: DerivationRules = DEFAULT_RULES,
) -> DerivedPerson:
    """Derive a person from their live facts as of ``day``, ignoring facts of other entities.

    ``places`` holds the positions and organisations that the facts refer to, as of the same day.
    """
    if any(fact.entity == non_staff.ENTITY for fact in facts):
        return non_staff.derive_non_staff(person_id, facts, day, places, rules.short_break_days)
    people, assignments = read_slices(facts)
    if any(record.leaves_with_last_assignment for record in people):
        assignments = [apply_end_date(assignment) for assignment in assignments]
        people = [add_leaving_date(record, assignments) for record in people]
    notes = read_notes(facts)
    people, assignments = end_lapsed_offers(people, assignments, notes)
    current, posts = _current_slice(people, day), select_posts(facts, day)
    person = events.Person(person_id=person_id, state="unknown")
    needs_details = False
    if current is not None:
        live = current_assignments(assignments, day)
        person = _build_person(_PersonInputs(current, live, assignments, places, day, posts), rules)
        if rules.requires_details and (current.is_minimised or _lacks_details(people, assignments, day)):
            needs_details = person.state in ("applicant", "employee")
            person = events.Person(person_id, "out_of_scope", termination_date=person.termination_date)
    if person.state == "employee" and any(record.effective_start > day for record in people):
        person = _add_leaving(person, _forecast_leaving(people, assignments, day))
    if rules.short_break_days and person.state in ("employee", "leaver"):
        returns_on = _forecast_return(person, people, assignments, day, rules.short_break_days)
        person = msgspec.structs.replace(person, returns_on=returns_on)
    cause, due = latest_cause(FEED_STREAM, facts, places), _next_change_day(people, [*assignments, *posts], day)
    upcoming = None
    if person.state in ("unknown", "out_of_scope"):
        upcoming = _forecast_hire(people, assignments, day, places, rules)
    offered_on = None
    if current and person.state == "applicant":
        offered_on = find_offer_day(current, assignments, notes, day)
    return DerivedPerson(person, cause, due, needs_details, upcoming, offered_on=offered_on)


def _forecast_hire(
    people: Sequence[PersonSlice],
    assignments: Sequence[AssignmentSlice],
    today: date,
    places: OrgUnits,
    rules: DerivationRules,
) -> events.Person | None:
    """Return someone who is hired from a later day, as they would be with an offer."""
    hires = [record for record in people if record.effective_start > today and record.employed]
    if not hires:
        return None
    hire = min(hires, key=lambda record: record.effective_start)
    first_day = hire.effective_start
    inputs = _PersonInputs(hire, current_assignments(assignments, first_day), assignments, places, first_day)
    employee = _build_person(inputs, rules)
    if employee.state != "employee" or hire.is_minimised or employee.hire_date <= today.isoformat():
        return None
    return msgspec.structs.replace(employee, state="applicant", jobs=(), other_posts=())


def _lacks_details(people: Sequence[PersonSlice], assignments: Sequence[AssignmentSlice], day: date) -> bool:
    """Whether an account would be built from minimised records, today or later: without a name or with half a job."""
    slices: list[PersonSlice | AssignmentSlice] = [*people, *(item for item in assignments if item.employs)]
    return any(item.is_minimised and item.effective_end >= day for item in slices)


def _forecast_leaving(
    people: Sequence[PersonSlice], assignments: Sequence[AssignmentSlice], today: date
) -> events.Leaving:
    """Return when the slices that ESR has sent so far make an employee a leaver."""
    day: date | None = today
    while day and (day := _next_change_day(people, assignments, day)):
        current = _current_slice(people, day)
        live = current_assignments(assignments, day)
        if current and _derive_state(_PersonInputs(current, live, assignments, NO_ORG_UNITS, day)) == "leaver":
            last_day = current.last_day(day)
            return events.Leaving(day.isoformat(), last_day.isoformat() if last_day else "")
    return events.Leaving("", "")


def _forecast_return(
    person: events.Person,
    people: Sequence[PersonSlice],
    assignments: Sequence[AssignmentSlice],
    today: date,
    max_days: int,
) -> str:
    """Return the day on which the slices end a person's present or next break, or nothing if that is not short."""
    last_day = person.leaving.last_day if person.leaving else person.termination_date
    if not last_day:
        return ""
    left_on = date.fromisoformat(last_day)
    day = _next_change_day(people, assignments, max(today, left_on))
    while day and (day - left_on).days <= max_days:
        current = _current_slice(people, day)
        live = current_assignments(assignments, day)
        state = current and _derive_state(_PersonInputs(current, live, assignments, NO_ORG_UNITS, day))
        if state in ("employee", "applicant"):
            return day.isoformat()
        day = _next_change_day(people, assignments, day)
    return ""


def _add_leaving(person: events.Person, leaving: events.Leaving) -> events.Person:
    """Add the forecast unless ``termination_date`` implies it, so that unrelated future slices publish no change."""
    eve = (date.fromisoformat(leaving.leaver_from) - timedelta(days=1)).isoformat() if leaving.leaver_from else ""
    is_implied = eve == leaving.last_day == person.termination_date
    return person if is_implied else msgspec.structs.replace(person, leaving=leaving)


def _build_person(inputs: _PersonInputs, rules: DerivationRules) -> events.Person:
    state = _derive_state(inputs)
    in_scope = state == "out_of_scope" or rules.restriction.admits(
        build_post(assignment, inputs.places) for assignment in _assignments_for_restriction(inputs, state)
    )
    if not in_scope:
        state = "out_of_scope"
    current, left = inputs.current, inputs.current.last_day(inputs.day)
    person = events.Person(
        person_id=current.person_id,
        state=state,
        employee_number=current.employee_number,
        applicant_number=current.applicant_number,
        title=current.title,
        first_name=current.first_name,
        middle_names=current.middle_names,
        last_name=current.last_name,
        preferred_name=current.preferred_name,
        email=current.office_email or current.contact_email,
        has_home_email=bool(current.contact_email) and not current.office_email,
        previous_last_name=current.previous_last_name,
        hire_date=current.hire_date.isoformat() if current.hire_date else "",
        termination_date=left.isoformat() if left else "",
        birth_date=current.date_of_birth.isoformat() if current.date_of_birth else "",
        ni_number=current.ni_number if rules.publish_ni_number else "",
        applying=state == "employee" and _is_applying(inputs),
    )
    if inputs.posts:
        combined = combine_posts(current, inputs.assignments, inputs.posts, inputs.day)
        inputs = replace(inputs, assignments=combined, live=current_assignments(combined, inputs.day))
    return _add_job_details(person, inputs)


def _add_job_details(person: events.Person, inputs: _PersonInputs) -> events.Person:
    """Add the details of the person's main assignment, and an employee's jobs."""
    main, places = main_assignment(inputs.live, person.state), inputs.places
    if main is None or person.state not in ("applicant", "employee", "leaver"):
        return person
    group, role = staff_group_and_role(main, places)
    projected = main.projected_hire_date if person.state == "applicant" else None
    return msgspec.structs.replace(
        person,
        assignment_number=main.assignment_number,
        position_id=main.position_id,
        position_name=position_name(main, places),
        organisation_id=main.organisation_id,
        organisation_name=org_unit_details(places, "organisation", main.organisation_id).name,
        location_id=main.assignment_location_id,
        staff_group=group,
        assignment_category=main.assignment_category,
        job_role=role,
        grade=main.grade,
        payroll=main.payroll_name,
        manager_person_id=main.supervisor_person_id,
        paused=main.paused,
        projected_hire_date=projected.isoformat() if projected else "",
        jobs=build_jobs(inputs.live, main, inputs.assignments, places) if person.state == "employee" else (),
        other_posts=build_other_posts(inputs.live, main, places) if person.state == "employee" else (),
    )


def _derive_state(inputs: _PersonInputs) -> events.PersonState:
    current, day = inputs.current, inputs.day
    left = current.has_left(day)
    is_working_notice = current.replaces_earlier and current.system_person_type in LEFT_TYPES and current.last_day(day)
    if (current.employed or is_working_notice) and not left:
        hired_later = current.hire_date is not None and current.hire_date > day
        return "applicant" if hired_later else "employee"
    if _is_applying(inputs):
        return "applicant"
    return "leaver" if left or current.system_person_type in LEFT_TYPES else "out_of_scope"


def _is_applying(inputs: _PersonInputs) -> bool:
    applications = [assignment for assignment in inputs.live if not assignment.of_employment]
    if applications and not inputs.current.applicant_status:
        return inputs.current.may_apply and any(assignment.in_scope_application for assignment in applications)
    return inputs.current.may_apply and inputs.current.has_offer and inputs.day <= inputs.current.effective_end


def _assignments_for_restriction(inputs: _PersonInputs, state: str) -> list[AssignmentSlice]:
    """Return the assignments that a restriction is tested against.

    For a leaver that is every assignment they have had. For an employee between jobs it is the last one.
    """
    begun = [
        assignment
        for assignment in inputs.assignments
        if assignment.of_employment and assignment.effective_start <= inputs.day
    ]
    if state == "leaver":
        return begun
    if state == "applicant" and not inputs.current.employed:
        return [assignment for assignment in inputs.live if assignment.in_scope_application]
    return [assignment for assignment in inputs.live if assignment.employs] or sorted(
        begun, key=lambda assignment: assignment.effective_start
    )[-1:]


def _current_slice(people: Sequence[PersonSlice], day: date) -> PersonSlice | None:
    """Return the slice that applies on ``day``, or None before the first one begins."""
    begun = [record for record in people if record.effective_start <= day or record.replaces_earlier]
    active = [record for record in begun if day <= record.effective_end]
    return max(active or begun, key=lambda record: record.effective_start, default=None)


def _next_change_day(people: Sequence[PersonSlice], assignments: Sequence[AssignmentSlice], day: date) -> date | None:
    """Return the next day on which the derivation may change: a slice's start, or the day after its end."""
    slices: list[PersonSlice | AssignmentSlice] = [*people, *assignments]
    days = {record.effective_start for record in slices}
    days |= {record.effective_end + timedelta(days=1) for record in slices if record.effective_end < END_OF_TIME}
    left = {record.actual_termination_date or END_OF_TIME for record in people}
    days |= {last_day + timedelta(days=1) for last_day in left if last_day < END_OF_TIME}
    days |= {record.hire_date for record in people if record.hire_date}
    return min((candidate for candidate in days if candidate > day), default=None)
