"""Checks that an ESR full file contains the completions ESR confirmed. No I/O.

ESR confirms that it loaded a completion and names the resulting competency element. A full file lists every element, so
a file newer than the confirmation must contain it, with the achievement date and any expiry that was sent. ESR
calculates the expiry if none was sent.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import date
from typing import Final, Literal

import msgspec

from services.competency.training.renewal.periods import format_optional_day
from services.competency.training.translation.catalogue import Catalogue
from services.competency.training.translation.training_records import Element

Kind = Literal["missing", "other_day", "other_expiry"]

NOT_LOADED_CODES: Final = frozenset({"B209"})
"""Warning codes with which ESR confirms a record but does not change its data."""


@dataclass(frozen=True, slots=True)
class ConfirmedCompletion:
    """A completion that ESR confirmed. Dates are ISO; an empty ``expires_on`` means ESR calculates it."""

    person_id: str
    key: str
    reference: str
    competence_id: str
    achieved_on: str
    expires_on: str
    element_id: str = ""
    """ESR's competency element ID, or empty if ESR did not provide one."""


@dataclass(frozen=True, slots=True)
class ElementInFile:
    """An element and the number of the newest file that contains it."""

    file_no: int
    element: Element


@dataclass(frozen=True, slots=True)
class Difference:
    """A mismatch with the full file. ``held`` describes the file's record, using only IDs and dates."""

    confirmed: ConfirmedCompletion
    kind: Kind
    held: str = ""


def identify_competence(element: Element, catalogue: Catalogue) -> Element:
    """Return an element with its competence's ID, if ESR gave only the name."""
    if element.competence_id:
        return element
    definition = catalogue.find("", element.competency_name, element.date_from)
    if definition is None:
        return element
    return msgspec.structs.replace(element, competence_id=definition.competence_id)


def compare(confirmed: Sequence[ConfirmedCompletion], shown: Iterable[ElementInFile], file_no: int) -> list[Difference]:
    """Return one person's confirmed completions that are missing or different in full file ``file_no``.

    An element last seen in an older file counts as missing.
    """
    elements = [entry.element for entry in shown if entry.file_no >= file_no and entry.element.achieved]
    differences = (_find_difference(completion, elements) for completion in confirmed)
    return [difference for difference in differences if difference is not None]


def _find_difference(completion: ConfirmedCompletion, elements: Sequence[Element]) -> Difference | None:
    matches = [candidate for candidate in elements if candidate.competency_element_id == completion.element_id]
    matches = matches or [
        candidate
        for candidate in elements
        if (candidate.competence_id, _format_date(candidate.date_from))
        == (completion.competence_id, completion.achieved_on)
    ]
    if not matches:
        return Difference(completion, "missing")
    element = min(
        matches,
        key=lambda candidate: (
            _format_date(candidate.date_to) != completion.expires_on,
            candidate.competency_element_id,
        ),
    )
    description = (
        f"element {element.competency_element_id}, {_format_date(element.date_from)} to "
        f"{_format_date(element.date_to) or 'no end date'}"
    )
    if _format_date(element.date_from) != completion.achieved_on:
        return Difference(completion, "other_day", description)
    if completion.expires_on and _format_date(element.date_to) != completion.expires_on:
        return Difference(completion, "other_expiry", description)
    return None


def _format_date(day: date | None) -> str:
    return format_optional_day(day)
