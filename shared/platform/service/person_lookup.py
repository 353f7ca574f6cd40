"""Asks ``people`` whom a name or number means, and puts its answer into words."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from typing import Final

from shared.common.person_numbers import Number, NumberKind, refer_to
from shared.contracts.staff.lookup import (
    LOOK_UP_PERSON,
    Answer,
    Candidate,
    Choice,
    HeldNumber,
    LookupQuery,
    LookupResult,
)
from shared.db.engine import TrustReader
from shared.network.service_client import ServiceClient
from shared.platform.subject_access import PersonalDataTable, list_held

Ask = Callable[[str, LookupQuery], Awaitable[LookupResult]]
FindHeld = Callable[[str, str, Sequence[Number]], Awaitable[list[HeldNumber]]]
"""Given a service, a trust and numbers that ``people`` does not know, returns those that have data all the same."""

_MATCHED_AS: Final = {
    NumberKind.PERSON_ID: "has this person ID",
    NumberKind.EMPLOYEE: "has or had this employee number",
    NumberKind.APPLICANT: "has this applicant number",
    NumberKind.ASSIGNMENT: "has this assignment number",
    NumberKind.FOREIGN: "has this ID number in the LMS",
    None: "has such a name",
}


@dataclass(frozen=True, slots=True)
class PersonLookup:
    """One service's way to the lookup."""

    ask: Ask
    find_held: FindHeld

    async def find(self, service: str, vpd: str, query: LookupQuery) -> Answer:
        """Return whom a text means, counting those whom only ``service`` knows. Raises ServiceError."""
        result = await self.ask(vpd, query)
        held = await self.find_held(service, vpd, result.unmatched) if result.unmatched else []
        if held:
            result = await self.ask(vpd, query.model_copy(update={"held": held}))
        return result.found


async def ask_people(client: ServiceClient, vpd: str, query: LookupQuery) -> LookupResult:
    """Call the lookup's route. Raises ServiceError."""
    return await client.call(LOOK_UP_PERSON.at(vpd), **dict(query))


async def find_own(
    reader: TrustReader, tables: Sequence[PersonalDataTable], _service: str, vpd: str, numbers: Sequence[Number]
) -> list[HeldNumber]:
    """Return the numbers under which this service has personal data, such as parked records."""
    kinds = {number.owner_id: number.kind for number in numbers}
    async with reader.trust(vpd) as connection:
        held = await list_held(connection, vpd, list(kinds), tables)
    return [HeldNumber(kind=kinds[person_id], person_id=person_id) for person_id in held]


def describe_candidate(candidate: Candidate) -> str:
    """Return who a candidate is, as far as the caller may know, and why they are offered."""
    number = candidate.employee_number and f"employee number {candidate.employee_number}"
    details = ", ".join(filter(None, (candidate.name, number, candidate.post)))
    matched_as = _MATCHED_AS[candidate.kind]
    return f"{details} ({matched_as})" if details else matched_as


def describe_choice(choice: Choice) -> str:
    """Return a choice as lines of text, each beginning with what to enter."""
    lines = [f"  {refer_to(candidate.person_id)}  {describe_candidate(candidate)}" for candidate in choice.candidates]
    if unlisted := choice.total - len(lines):
        lines.append(f"  and {unlisted} more. Give the whole name")
    problem = "this could mean more than one person" if choice.total > 1 else "this is not anyone's whole name"
    return "\n".join([f"{problem}, so nothing was done. Say who is meant, with id: and their person ID:", *lines])
