"""The details of a person that compliance needs: which requirements apply and where they are counted.

No I/O. A person is described by *traits*, strings that requirements refer to, such as ``position:4001``.
"""

from collections.abc import Iterable, Iterator
from typing import Final

import msgspec

from shared.events import Person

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


def make_trait(kind: str, value: str) -> str:
    """Return a case-insensitive trait."""
    return f"{kind}:{value.strip().casefold()}"


def to_staff(person: Person) -> Staff:
    """Convert a person from the ``people`` service into a compliance record.

    Applicants, leavers and people out of scope have no traits. Employees on maternity or similar leave keep theirs.
    Non-staff have only the trait of their kind, so only rules that name it apply to them.
    """
    return Staff(
        person_id=person.person_id,
        human=person.same_as or person.person_id,
        traits=tuple(dict.fromkeys(_person_traits(person))),
        revision=person.revision,
        employee_number=person.employee_number,
        name=" ".join(part for part in (person.preferred_name or person.first_name, person.last_name) if part),
        organisation_id=person.organisation_id,
        organisation_name=person.organisation_name,
        staff_group=person.staff_group,
        position_name=person.position_name,
    )


def _person_traits(person: Person) -> Iterator[str]:
    if person.state == "non_staff":
        yield make_trait("non_staff", person.kind or "other")
    if person.state != "employee":
        return
    yield EVERYONE
    yield make_trait("person", person.person_id)
    yield from _traits_for("staff_group", [person.staff_group])
    yield from _traits_for("assignment_category", [person.assignment_category])
    yield from _traits_for("organisation", [person.organisation_id, *(job.organisation_id for job in person.jobs)])
    yield from _traits_for("position", [person.position_id, *(job.position_id for job in person.jobs)])
    yield from _traits_for("position", [person.position_name, *(job.position_name for job in person.jobs)])


def _traits_for(kind: str, values: Iterable[str]) -> Iterator[str]:
    return (make_trait(kind, value) for value in values if value.strip())
