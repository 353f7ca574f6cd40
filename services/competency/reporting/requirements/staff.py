"""The details of a person that compliance needs: which requirements apply and where they are counted.

No I/O. A person is described by *traits*, strings that requirements refer to, such as ``position:4001``.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from datetime import date
from typing import Final

import msgspec

from services.competency.training.renewal.periods import parse_optional_day
from shared.events import Job, OtherPost, Person

EVERYONE: Final = "everyone:"
"""The trait shared by all employees, and only by employees."""


class Staff(msgspec.Struct, frozen=True, gc=False):
    """A person's compliance record. A person without traits has no requirements and is not counted."""

    person_id: str
    human: str
    """Person ID of the primary record. Duplicate records of one person are counted together."""
    traits: tuple[str, ...]
    revision: int = 0
    employee_number: str = ""
    name: str = ""
    organisation_id: str = ""
    organisation_name: str = ""
    staff_group: str = ""
    position_name: str = ""
    state: str = ""
    email: str = ""
    manager_person_id: str = ""
    job_role: str = ""
    is_absent: bool = False
    """Whether all of the person's assignments are on extended leave."""
    starts_on: date | None = None
    """The hire date, or the day on which an applicant is expected to start."""
    organisation_ids: tuple[str, ...] = ()
    """The organisations of all assignments."""
    expected_traits: tuple[str, ...] = ()
    """The traits that an applicant will have once hired."""


class Individual(Staff, frozen=True, gc=False):
    """All records of one person: the details of the current record, and the traits and organisations of all."""

    person_ids: tuple[str, ...] = ()

    def has_started(self, day: date) -> bool:
        """Whether they were hired by a day, or it is not known when."""
        return (self.starts_on or day) <= day


def make_trait(kind: str, value: str) -> str:
    """Return a case-insensitive trait."""
    return f"{kind}:{value.strip().casefold()}"


def index_by_record(individuals: Iterable[Individual]) -> dict[str, Individual]:
    """Return each person under the person ID of each of their records."""
    by_record = {}
    for individual in individuals:
        for person_id in individual.person_ids:
            by_record[person_id] = individual
    return by_record


def to_staff(person: Person) -> Staff:
    """Convert a person from the ``people`` service into a compliance record.

    Applicants, leavers and people out of scope have no traits. Employees on maternity or similar leave keep theirs.
    Non-staff have only the trait of their kind, so only rules that name it apply to them.
    """
    is_applicant = person.state == "applicant"
    organisations = (person.organisation_id, *(job.organisation_id for job in person.jobs))
    return Staff(
        person_id=person.person_id,
        human=person.same_as or person.person_id,
        traits=_current_traits(person),
        revision=person.revision,
        employee_number=person.employee_number,
        name=" ".join(part for part in (person.preferred_name or person.first_name, person.last_name) if part),
        organisation_id=person.organisation_id,
        organisation_name=person.organisation_name,
        staff_group=person.staff_group,
        position_name=person.position_name,
        state=person.state,
        email=person.email,
        manager_person_id=person.manager_person_id,
        job_role=person.job_role,
        is_absent=all(job.paused for job in person.jobs) if person.jobs else person.paused,
        starts_on=_find_start(person),
        organisation_ids=_unique(key for key in organisations if key),
        expected_traits=_unique(_employee_traits(person)) if is_applicant else (),
    )


def combine_records(records: Iterable[Individual]) -> list[Individual]:
    """Return one individual for each person, given one for each record."""
    # Only merged people get a list: one for everyone would trigger a full garbage collection in every report.
    first: dict[str, Individual] = {}
    others: dict[str, list[Individual]] = defaultdict(list)
    for record in records:
        if first.setdefault(record.human, record) is not record:
            others[record.human].append(record)
    return [_combine([record, *others[human]]) if human in others else record for human, record in first.items()]


def _combine(records: Sequence[Individual]) -> Individual:
    ordered = sorted(records, key=_rank_record)
    current = ordered[0]
    traits: list[str] = []
    expected_traits: list[str] = []
    organisation_ids: list[str] = []
    for record in ordered:
        traits += record.traits
        expected_traits += record.expected_traits
        if record is current or record.traits or record.expected_traits:
            organisation_ids += record.organisation_ids
    return msgspec.structs.replace(
        current,
        person_ids=tuple(record.person_id for record in ordered),
        traits=_unique(traits),
        expected_traits=_unique(expected_traits),
        organisation_ids=_unique(organisation_ids),
        is_absent=current.is_absent and all(record.is_absent for record in ordered if record.traits),
    )


def _rank_record(record: Individual) -> tuple[bool, bool, bool, str]:
    """Put a record with a post first, then an applicant's, then the primary one."""
    return (not record.traits, not record.expected_traits, record.person_id != record.human, record.person_id)


def _find_start(person: Person) -> date | None:
    """Return the hire date, or the day on which an applicant is expected."""
    if person.state == "applicant":
        if person.projected_hire_date:
            return date.fromisoformat(person.projected_hire_date)
        if person.hire_date <= person.termination_date:  # of an employment that they have already left
            return None
    return parse_optional_day(person.hire_date)


def _current_traits(person: Person) -> tuple[str, ...]:
    if person.state == "non_staff":
        return (make_trait("non_staff", person.kind or "other"),)
    return _unique(_employee_traits(person)) if person.state == "employee" else ()


def _employee_traits(person: Person) -> Iterator[str]:
    yield EVERYONE
    yield make_trait("person", person.person_id)
    posts: list[Person | OtherPost] = [person, *person.other_posts]
    jobs: list[Person | Job] = [person, *person.jobs]
    for post in posts:
        yield from _traits_for("staff_group", [post.staff_group])
        yield from _traits_for("job_role", [post.job_role])
        yield from _traits_for("assignment_category", [post.assignment_category])
    for job in jobs:
        yield from _traits_for("organisation", [job.organisation_id])
        yield from _traits_for("position", [job.position_id, job.position_name])


def _traits_for(kind: str, values: Iterable[str]) -> Iterator[str]:
    return (make_trait(kind, value) for value in values if value.strip())


def _unique(values: Iterable[str]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(values))
