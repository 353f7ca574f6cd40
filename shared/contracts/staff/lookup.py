"""HTTP contract of the lookup, which says whom a name or number means, and the type of a field that needs it."""

from dataclasses import dataclass
from typing import Annotated, Final, Literal

from pydantic import Field

from shared.common.person_numbers import EmployeeNumber, Number, NumberKind, PersonId, read_owner
from shared.contracts.base import STORABLE, TRUST, RequestModel, ResponseModel
from shared.contracts.operation import Operation
from shared.contracts.personal import PERSONAL

MAX_PERSON_LENGTH: Final = 255
PERSON_HELP: Final = "A name or any of the person's numbers. id:NUMBER or employee:NUMBER says which kind it is."
PERSON_PARAMETERS: Final = ("person_id", "one", "other")
"""The path parameters that take a person."""


@dataclass(frozen=True, slots=True)
class TakesPerson:
    """Marks a request's field as a name or number, which is replaced by a person ID before the handler runs."""


_TEXT: Final = Field(max_length=MAX_PERSON_LENGTH, pattern=STORABLE, description=PERSON_HELP)

Person = Annotated[PersonId, _TEXT, Field(min_length=1), TakesPerson()]
PersonOrEmpty = Annotated[PersonId, _TEXT, TakesPerson()]
PersonOrNone = Annotated[PersonId | None, _TEXT, TakesPerson()]

NO_PERSON: Final = PersonId("")


class HeldNumber(RequestModel):
    """A number under which another service holds data, and whose data it is."""

    kind: NumberKind
    person_id: PersonId


class LookupQuery(RequestModel):
    """A name or number to look up. It is posted, so that it is in no URL."""

    text: str = Field(max_length=MAX_PERSON_LENGTH, pattern=STORABLE)
    within: str = Field(default="", max_length=10_000, description="Only people in these organisations.")
    shows_names: bool = Field(default=False, description="Whether a choice may have details, and partial matches.")
    hash_key: str = Field(
        default="",
        pattern=r"^([0-9a-f]{2}){0,64}$",
        description="If set, the text is a person ID's hash with this key.",
    )
    held: list[HeldNumber] = Field(
        default_factory=list, fail_fast=True, description="Those of `unmatched` that the caller knows."
    )


class PersonNumbers(ResponseModel):
    """The numbers of all of one person's records, past and present, except any that someone else has now.

    The primary record comes first. ``identities`` has check digits of their details, by person ID.
    """

    person_ids: list[PersonId]
    employee_numbers: list[EmployeeNumber] = Field(default_factory=list)
    applicant_numbers: list[str] = Field(default_factory=list)
    assignment_numbers: list[str] = Field(default_factory=list)
    identities: dict[str, str] = Field(default_factory=dict)

    def list_numbers(self) -> list[Number]:
        """Return all of them, each with its kind."""
        return [
            *map(read_owner, self.person_ids),
            *(Number(NumberKind.EMPLOYEE, number) for number in self.employee_numbers),
            *(Number(NumberKind.APPLICANT, number) for number in self.applicant_numbers),
            *(Number(NumberKind.ASSIGNMENT, number) for number in self.assignment_numbers),
        ]


class OnePerson(PersonNumbers):
    """The text can mean only this person. ``person_id`` is the record that it names, or else the primary one."""

    answer: Literal["one"]
    person_id: PersonId


class Candidate(ResponseModel):
    """Someone whom the text may mean. ``kind`` is that of the number that matched, and is missing for a name."""

    person_id: PersonId
    kind: NumberKind | None
    name: str = ""
    employee_number: EmployeeNumber = EmployeeNumber("")
    post: str = ""


class Choice(ResponseModel):
    """The text fits several people, or only resembles a name. ``total`` also counts those who are not listed."""

    answer: Literal["choice"]
    candidates: Annotated[list[Candidate], PERSONAL] = Field(default_factory=list)
    total: int


class Nobody(ResponseModel):
    """There is no such person."""

    answer: Literal["nobody"]


Answer = OnePerson | Choice | Nobody


class LookupResult(ResponseModel):
    """The answer, and the readings of the text that fit nobody here, but may fit a failed or parked record."""

    found: Annotated[Answer, Field(discriminator="answer")]
    unmatched: list[Number]


class HeldQuery(RequestModel):
    """Person IDs that ``people`` does not have."""

    person_ids: list[Annotated[PersonId, Field(pattern=STORABLE)]] = Field(max_length=20)


LOOK_UP_PERSON: Final = Operation("people", "POST", f"{TRUST}/people/lookup", LookupQuery, LookupResult)
LIST_HELD: Final = Operation("", "POST", f"{TRUST}/people/held", HeldQuery, list[PersonId])
