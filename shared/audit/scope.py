"""What the current request has shown or done so far, from which its audit entry is written."""

from collections.abc import Iterable
from contextvars import ContextVar
from typing import Final

_PEOPLE: Final[ContextVar[set[str] | None]] = ContextVar("audited people", default=None)


def note_people(person_ids: Iterable[str]) -> None:
    """Add people to the current request's entry, where its response has no field for their person IDs."""
    if (people := _PEOPLE.get()) is not None:
        people.update(person_ids)
