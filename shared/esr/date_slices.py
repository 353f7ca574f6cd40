"""The date slices of ESR's records: which slice a record is, and which slices ESR has dropped. No I/O."""

from collections.abc import Iterable, Mapping
from typing import Final

from shared.esr.translation.vocabulary import DETAILS, REPLACES_EARLIER
from shared.facts import Fact

DETAIL_ENTITY: Final = "person_detail"
MINIMISED: Final = "is_minimised"
"""The key that marks a fact which has been reduced to what decides its person's scope."""
OMITTED_ON: Final = "omitted_on"
"""The key that marks a fact whose record a full file has omitted, with that file's day."""

_START_COLUMNS: Final = {"person": "effective_start", "assignment": "effective_start", "position": "effective_from"}
_OPEN_END: Final = "4712-12-31"


def find_slice(entity: str, fields: Mapping[str, str]) -> str:
    """Return the slice under which a valid record of the feed is stored. It replaces the one that is there."""
    if entity == DETAIL_ENTITY:
        return fields.get(DETAILS, "")
    if REPLACES_EARLIER in fields:  # a current state is the only slice, whenever it began
        return ""
    return fields.get(_START_COLUMNS[entity], "") if entity in _START_COLUMNS else ""


def is_dropped(slice_: Fact, others: Iterable[Fact]) -> bool:
    """Whether a newer file has another slice of the same key that covers this slice's start date.

    Slices of one key never overlap in ESR, and no record deletes a single slice, so an overlap means that an end date
    was moved or a termination was reversed. A current state covers every date, which matters if the profile changes.
    """
    end_column = "effective_to" if slice_.entity == "position" else "effective_end"
    return any(
        other.key == slice_.key
        and other.version.file_no > slice_.version.file_no
        and (
            REPLACES_EARLIER in other.data
            or REPLACES_EARLIER in slice_.data
            or other.slice < slice_.slice <= (other.data.get(end_column) or _OPEN_END)
        )
        for other in others
    )
