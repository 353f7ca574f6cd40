"""Checks that an ESR full file contains the completions ESR confirmed. No I/O.

ESR confirms that it loaded a completion and names the resulting competency element. A full file lists every element, so
a file newer than the confirmation must contain it, with the achievement date and any expiry that was sent. ESR
calculates the expiry if none was sent.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import date
from typing import Final, Literal

from services.competency.meaning.learning import Element

Kind = Literal["missing", "other_day", "other_expiry"]

NOT_LOADED: Final = frozenset({"B209"})
"""Warning codes with which ESR confirms a record but does not change its data."""


@dataclass(frozen=True, slots=True)
class Confirmed:
    """A completion that ESR confirmed. Dates are ISO; an empty ``expires_on`` means ESR calculates it."""

    person_id: str
    key: str
    reference: str
    competence_id: str
    achieved_on: str
    expires_on: str
    element_id: str = ""
    """ESR's competency element ID; empty where ESR did not name it."""


@dataclass(frozen=True, slots=True)
class Shown:
    """An element and the number of the newest file that contains it."""

    file_no: int
    element: Element


@dataclass(frozen=True, slots=True)
class Difference:
    """A mismatch with the full file. ``held`` describes the file's record, using only IDs and dates."""

    confirmed: Confirmed
    kind: Kind
    held: str = ""


def compare(confirmed: Sequence[Confirmed], shown: Iterable[Shown], file_no: int) -> list[Difference]:
    """Return one person's confirmed completions that are missing or different in full file ``file_no``.

    An element last seen in an older file counts as missing.
    """
    held = [one.element for one in shown if one.file_no >= file_no and one.element.achieved]
    found = (_difference(one, held) for one in confirmed)
    return [one for one in found if one is not None]


def _difference(said: Confirmed, held: Sequence[Element]) -> Difference | None:
    same = [one for one in held if one.competency_element_id == said.element_id]
    same = same or [
        one for one in held if (one.competence_id, _day(one.date_from)) == (said.competence_id, said.achieved_on)
    ]
    if not same:
        return Difference(said, "missing")
    element = min(same, key=lambda one: (_day(one.date_to) != said.expires_on, one.competency_element_id))
    told = f"element {element.competency_element_id}, {_day(element.date_from)} to {_day(element.date_to) or 'no end'}"
    if _day(element.date_from) != said.achieved_on:
        return Difference(said, "other_day", told)
    if said.expires_on and _day(element.date_to) != said.expires_on:
        return Difference(said, "other_expiry", told)
    return None


def _day(day: date | None) -> str:
    return day.isoformat() if day else ""
