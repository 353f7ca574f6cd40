"""Decides whether two records may be the same person, and which is then the primary record. No I/O.

ESR's own matching identified people by NI number, birth date and last name. Agreement on two of the three is only a
suspicion, because twins share birth date and last name. An operator decides, unless the match is certain.
"""

import hashlib
from collections.abc import Iterable, Sequence
from datetime import date
from typing import Final

import msgspec

from services.people.derivation.non_staff import list_entries
from services.people.derivation.slices import PersonSlice, parse_facts
from shared.events import Person
from shared.facts import Fact
from shared.identity import compare_records, list_to_confirm

_RANKS: Final = {"employee": 0, "applicant": 1, "non_staff": 2, "leaver": 3}
_NI_LENGTH: Final = 9


class Identity(msgspec.Struct, frozen=True, gc=False):
    """The fields that identify a person. ``names`` holds their current and former last names, normalised."""

    ni_number: str = ""
    birth_date: str = ""
    names: frozenset[str] = frozenset()

    @property
    def digest(self) -> str:
        """A stable hash of the identity, or empty if it has too few fields to match anyone."""
        if sum(map(bool, (self.ni_number, self.birth_date, self.names))) < 2:
            return ""
        joined = "\x1f".join((self.ni_number, self.birth_date, *sorted(self.names)))
        return hashlib.blake2b(joined.encode(), digest_size=16).hexdigest()


def build_identity(facts: Sequence[Fact], day: date) -> Identity:
    """Return the identity from a person's live facts. An earlier slice's name counts as a previous name."""
    people = sorted(parse_facts(facts, "person", PersonSlice), key=lambda record: record.effective_start)
    non_staff_entries = list_entries(facts)
    if not people and not non_staff_entries:
        return Identity()
    if not people:
        birth = non_staff_entries[0].date_of_birth
        return Identity(
            "", birth.isoformat() if birth else "", frozenset({normalise_name(non_staff_entries[0].last_name)} - {""})
        )
    begun = [record for record in people if record.effective_start <= day] or people[:1]
    latest = begun[-1]
    names = {normalise_name(record.last_name) for record in begun} | {normalise_name(latest.previous_last_name)}
    return Identity(
        _normalise_ni_number(latest.ni_number),
        latest.date_of_birth.isoformat() if latest.date_of_birth else "",
        frozenset(names - {""}),
    )


def agreeing_columns(first: Identity, second: Identity) -> tuple[str, ...]:
    """Return the columns in which two identities agree, or nothing if fewer than two do."""
    agree = [
        name
        for name, same in (
            ("ni_number", bool(first.ni_number) and first.ni_number == second.ni_number),
            ("birth_date", bool(first.birth_date) and first.birth_date == second.birth_date),
            ("last_name", bool(first.names & second.names)),
        )
        if same
    ]
    return tuple(agree) if len(agree) >= 2 else ()


def is_likely(first: Identity, second: Identity) -> bool:
    """Return whether two identities agree without contradiction. Twins agree too, but have different NI numbers."""
    is_contradicted = bool(first.ni_number and second.ni_number) and first.ni_number != second.ni_number
    return bool(agreeing_columns(first, second)) and not is_contradicted


def find_contradictions(first: tuple[Person, Identity], second: tuple[Person, Identity]) -> set[str]:
    """Return the details that suggest two people. A person is published without an NI number, so it is added."""
    ours, theirs = (
        msgspec.structs.replace(person, ni_number=identity.ni_number, birth_date=identity.birth_date)
        for person, identity in (first, second)
    )
    contradictions = list_to_confirm(compare_records(ours, theirs))
    return contradictions - {"last_name"} if first[1].names & second[1].names else contradictions


def normalise_name(name: str) -> str:
    """Normalise a name by removing case, spaces, hyphens and apostrophes."""
    folded = name.casefold()
    return folded if folded.isalnum() else "".join(char for char in folded if char.isalnum())


def choose_primary(group: Iterable[Person]) -> str:
    """Return the person ID of a group's primary record: employee before applicant before leaver.

    Ties go to the latest hire and then to the lowest person ID, so the result is deterministic.
    """
    ranked = sorted(group, key=lambda person: person.person_id)
    ranked.sort(key=lambda person: person.hire_date, reverse=True)
    return min(ranked, key=lambda person: _RANKS.get(person.state, len(_RANKS))).person_id


def _normalise_ni_number(number: str) -> str:
    """Normalise an NI number. One of the wrong length, such as a temporary number, becomes empty."""
    folded = "".join(number.split()).upper()
    return folded if len(folded) == _NI_LENGTH else ""
