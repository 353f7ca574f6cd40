"""Mix-ups of a person's numbers that mypy must refuse. It reports an unused ``ignore`` if one gets through."""

from shared.common.person_numbers import EmployeeNumber, PersonId
from shared.contracts.staff.erasure import PersonQuery
from shared.contracts.staff.lookup import OnePerson, PersonNumbers


def compare(person_id: PersonId, number: EmployeeNumber) -> bool:
    return person_id == number  # type: ignore[comparison-overlap]


def search(person: OnePerson) -> bool:
    return person.person_id in person.employee_numbers  # type: ignore[comparison-overlap]


def store_as_the_other(person_id: PersonId, number: EmployeeNumber) -> None:
    PersonNumbers(person_ids=[number])  # type: ignore[list-item]
    PersonNumbers(person_ids=[], employee_numbers=[person_id])  # type: ignore[list-item]


def request(number: EmployeeNumber, text: str) -> None:
    PersonQuery(person_id=number)  # type: ignore[arg-type]
    PersonQuery(person_id=text)  # type: ignore[arg-type]
