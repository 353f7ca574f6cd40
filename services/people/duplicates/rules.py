"""Decides whether two records may be the same person, and which is then the primary record. No I/O.

ESR's own matching identified people by NI number, birth date and last name. Agreement on two of the three is only a
suspicion, because twins share birth date and last name. Nothing is ever merged; an operator decides.
"""

import hashlib
from collections.abc import Iterable, Sequence
from datetime import date
from typing import Final

import msgspec

from services.people.derivation.slices import NonStaff, PersonSlice, of_kind
from shared.events import Person
from shared.facts import Fact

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
        said = "\x1f".join((self.ni_number, self.birth_date, *sorted(self.names)))
        return hashlib.blake2b(said.encode(), digest_size=16).hexdigest()


def identity_of(facts: Sequence[Fact], day: date) -> Identity:
    """Return the identity from a person's live facts. An earlier slice's name counts as a previous name."""
    people = sorted(of_kind(facts, "person", PersonSlice), key=lambda one: one.effective_start)
    listed = of_kind(facts, "non_staff", NonStaff)
    if not people and not listed:
        return Identity()
    if not people:
        birth = listed[0].date_of_birth
        return Identity("", birth.isoformat() if birth else "", frozenset({spelt(listed[0].last_name)} - {""}))
    begun = [one for one in people if one.effective_start <= day] or people[:1]
    now = begun[-1]
    names = {spelt(one.last_name) for one in begun} | {spelt(now.previous_last_name)}
    return Identity(
        _ni(now.ni_number), now.date_of_birth.isoformat() if now.date_of_birth else "", frozenset(names - {""})
    )


def agreement(one: Identity, other: Identity) -> tuple[str, ...]:
    """Return the columns in which two identities agree, or nothing if fewer than two do."""
    agree = [
        name
        for name, same in (
            ("ni_number", bool(one.ni_number) and one.ni_number == other.ni_number),
            ("birth_date", bool(one.birth_date) and one.birth_date == other.birth_date),
            ("last_name", bool(one.names & other.names)),
        )
        if same
    ]
    return tuple(agree) if len(agree) >= 2 else ()


def spelt(name: str) -> str:
    """Normalise a name by removing case, spaces, hyphens and apostrophes."""
    plain = name.casefold()
    return plain if plain.isalnum() else "".join(sign for sign in plain if sign.isalnum())


def stands_for(group: Iterable[Person]) -> str:
    """Return the person ID of a group's primary record: employee before applicant before leaver.

    Ties go to the latest hire and then to the lowest person ID, so the result is deterministic.
    """
    ranked = sorted(group, key=lambda one: one.person_id)
    ranked.sort(key=lambda one: one.hire_date, reverse=True)
    return min(ranked, key=lambda one: _RANKS.get(one.state, len(_RANKS))).person_id


def _ni(number: str) -> str:
    """Normalise an NI number. One of the wrong length, such as a temporary number, becomes empty."""
    plain = "".join(number.split()).upper()
    return plain if len(plain) == _NI_LENGTH else ""
