"""Chooses the starts of a period. No I/O."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from typing import Literal

import msgspec

from services.competency.reporting.requirements.staff import Individual, to_staff
from shared.contracts.reporting.starters import AccountStatus, OtherStart
from shared.events import NON_STAFF_PREFIX, Person


@dataclass(frozen=True, slots=True)
class Start:
    """One start of one person. ``person`` has the post and traits of that start."""

    person: Individual
    is_expected: bool = False
    """Whether the person has yet to start."""
    has_left: bool = False
    is_placement: bool = False

    @property
    def traits(self) -> tuple[str, ...]:
        """The traits that decide what training is required."""
        return self.person.traits or self.person.expected_traits

    @property
    def kind(self) -> Literal["employee", "non_staff", "placement"]:
        """How the person comes to the trust."""
        if self.is_placement:
            return "placement"
        return "non_staff" if self.person.person_id.startswith(NON_STAFF_PREFIX) else "employee"

    def find_account(self, accounts: Mapping[str, AccountStatus] | None) -> AccountStatus:
        """Return the status of the person's account, which any of their records may hold."""
        if self.has_left:
            return "left"
        if accounts is None:
            return "unknown"
        statuses = [accounts[key] for key in (self.person.human, *self.person.person_ids) if key in accounts]
        if "ready" in statuses:
            return "ready"
        if statuses:
            return statuses[0]
        return "on_first_day" if self.is_expected and not self.person.expected_traits else "waiting"


def select_starts(
    individuals: Sequence[Individual], others: Iterable[OtherStart], first: date, last: date, today: date
) -> tuple[list[Start], list[Start]]:
    """Return the period's starts by date, and the applicants whose start date is missing or has passed.

    A hire that ESR has already recorded for a later day takes precedence over the applicant's projected date.
    """
    by_record = {key: person for person in individuals for key in (person.human, *person.person_ids)}
    starts = {(start.person.human, start.person.starts_on): start for start in _convert(others, by_record, today)}
    expected = {human for (human, _), start in starts.items() if start.is_expected}
    undated = []
    for person in individuals:
        is_applicant = person.state == "applicant"
        if not (is_applicant or person.traits) or (is_applicant and person.human in expected):
            continue
        if is_applicant and (person.starts_on is None or person.starts_on < today):
            undated.append(Start(person, is_expected=True))
        elif person.starts_on is not None:
            starts[person.human, person.starts_on] = Start(person, is_expected=is_applicant)
    dated = [start for (_, day), start in starts.items() if day and first <= day <= last]
    if last < today:
        undated = []
    return sorted(dated, key=_order), sorted(undated, key=_order)


def _convert(others: Iterable[OtherStart], by_record: Mapping[str, Individual], today: date) -> Iterator[Start]:
    for other in others:
        staff = to_staff(msgspec.convert(other.model_dump(mode="json"), Person))
        known = by_record.get(staff.person_id) or by_record.get(staff.human)
        is_here = known is not None and bool(known.traits)
        is_expected = other.hire_date > today
        if known and is_here and staff.person_id != known.person_id and (known.starts_on or today) <= other.hire_date:
            continue  # a further record of someone who was already here
        fields = msgspec.structs.asdict(staff)
        fields.update(person_ids=(staff.person_id,), expected_traits=())
        if known:
            person_ids = tuple(dict.fromkeys((staff.person_id, *known.person_ids)))
            fields.update(human=known.human, person_ids=person_ids, expected_traits=known.expected_traits)
        person = Individual(**fields)
        yield Start(person, is_expected, other.has_left, other.is_placement)


def _order(start: Start) -> tuple[date, str, str]:
    return (start.person.starts_on or date.max, start.person.organisation_name, start.person.person_id)
