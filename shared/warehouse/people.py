"""Turns a person's state into the rows about them and their posts, for a night and for a closed month. No I/O."""

from datetime import date
from typing import Final

from shared.events import Job, Person
from shared.formats.positions import position_title
from shared.warehouse.tables import NameRow, PersonRow, PostRow, Row, TableName

LISTED_STATES: Final = ("applicant", "employee", "leaver", "non_staff")
"""The tables leave out whoever is out of scope, withdrawn or deleted."""


def build_person_rows(person: Person) -> dict[TableName, list[Row]]:
    """Return the rows of each table that ``people`` is the source of."""
    email = "" if person.has_home_email else person.email
    return {
        "people": [_describe_person(person)],
        "posts": [_describe_post(job) for job in person.jobs],
        "names": [NameRow(person.first_name, person.preferred_name, person.last_name, email)],
    }


def parse_day(text: str) -> date | None:
    """Return the day of an ISO date, or None if that is empty."""
    return date.fromisoformat(text) if text else None


def _describe_person(person: Person) -> PersonRow:
    is_applicant = person.state == "applicant"  # any other dates are those of an earlier employment
    return PersonRow(
        main_person_id=person.same_as or person.person_id,
        state=person.state,
        kind=person.kind,
        employee_number=person.employee_number,
        hired_on=parse_day(person.projected_hire_date if is_applicant else person.hire_date),
        left_on=None if is_applicant else parse_day(person.termination_date),
        is_absent=person.paused,
        organisation_id=person.organisation_id,
        organisation=person.organisation_name,
        position_id=person.position_id,
        position=position_title(person.position_name),
        staff_group=person.staff_group,
        job_role=person.job_role,
        assignment_category=person.assignment_category,
    )


def _describe_post(job: Job) -> PostRow:
    return PostRow(
        assignment_id=job.assignment_id,
        is_primary=job.primary,
        is_absent=job.paused,
        organisation_id=job.organisation_id,
        position_id=job.position_id,
        position=position_title(job.position_name),
        manager_person_id=job.manager_person_id,
        starts_on=parse_day(job.start),
        ends_on=parse_day(job.end),
    )
