"""Decides which events tell how a person's rows have changed between two sets. No I/O."""

from collections.abc import Iterator, Mapping
from datetime import date, timedelta
from typing import Final, NamedTuple

from msgspec.structs import asdict

from shared.common.json_types import Json
from shared.contracts.warehouse.feed import FeedEventType
from shared.warehouse.packing import unpack
from shared.warehouse.tables import NameRow, PersonRow, PostRow, RequirementRow, TableName, TrainingRow

RECENT_HIRE: Final = timedelta(days=30)
"""HR often enters a starter late. Someone whom the bridge first sees later than this was not just hired."""
RECENT_TRAINING: Final = timedelta(days=90)
"""Older training that begins to count is history, which a new mapping or a starter has brought."""

_ABOUT_PERSON: Final[tuple[TableName, ...]] = ("people", "posts", "names")
_STANDING: Final = ("counts", "replaced")
"""The states of training that was really done, whether or not other training lasts longer."""

PersonRows = Mapping[TableName, bytes]
"""A person's packed rows, by table."""


class Event(NamedTuple):
    """An event of the feed."""

    type: FeedEventType
    person_id: str
    data: Json


def list_events(person_id: str, before: PersonRows, after: PersonRows, day: date, since: date | None) -> list[Event]:
    """Return a person's events. ``since`` is the day of the set before, without which nothing is news."""
    old = next(iter(unpack(PersonRow, before.get("people"))), None)
    new = next(iter(unpack(PersonRow, after.get("people"))), None)
    found: list[tuple[FeedEventType, Json]] = []
    if any(before.get(name) != after.get(name) for name in _ABOUT_PERSON):
        found.append((_name_change(old, new, since), {}))
    if new and since:
        found += _compare_training(before.get("training"), after.get("training"), day)
        found += _compare_requirements(before.get("requirements"), after.get("requirements"))
    if not found:
        return []
    state: Json = {"person": new and asdict(new), "posts": list(map(asdict, unpack(PostRow, after.get("posts"))))}
    for names in unpack(NameRow, after.get("names")):
        state["names"] = asdict(names)
    return [Event(kind, person_id, state | details) for kind, details in found]


def _name_change(old: PersonRow | None, new: PersonRow | None, since: date | None) -> FeedEventType:
    old_state = old.state if old else ""
    new_state = new.state if new else ""
    if since and new_state != old_state:
        if new and new_state == "employee" and (old or (new.hired_on or date.min) >= since - RECENT_HIRE):
            return FeedEventType.EMPLOYEE_HIRED
        if new_state == "applicant":
            return FeedEventType.APPLICANT_OFFERED
        if old_state == "applicant":
            return FeedEventType.APPLICANT_WITHDRAWN
        if (old_state, new_state) == ("employee", "leaver"):
            return FeedEventType.EMPLOYEE_TERMINATED
    if old is None:
        return FeedEventType.PERSON_ADDED
    return FeedEventType.PERSON_CHANGED if new else FeedEventType.PERSON_REMOVED


def _compare_training(before: bytes | None, after: bytes | None, day: date) -> Iterator[tuple[FeedEventType, Json]]:
    if before == after or after is None:  # the rows of merged records are under one of them
        return
    old, new = _index_standing(before), _index_standing(after)
    for key, row in old.items():
        if key not in new and row.state == "counts" and (row.expires_on or day) >= day:
            yield FeedEventType.CERTIFICATION_WITHDRAWN, {"training": asdict(row)}
    for key, row in new.items():
        if key not in old and row.state == "counts" and (row.achieved_on or date.min) >= day - RECENT_TRAINING:
            yield FeedEventType.CERTIFICATION_COMPLETED, {"training": asdict(row)}


def _index_standing(content: bytes | None) -> dict[tuple[str, date | None], TrainingRow]:
    return {(row.training_id, row.achieved_on): row for row in unpack(TrainingRow, content) if row.state in _STANDING}


def _compare_requirements(before: bytes | None, after: bytes | None) -> Iterator[tuple[FeedEventType, Json]]:
    if before == after:
        return
    lacked = {row.requirement_id for row in unpack(RequirementRow, before) if row.valid < row.required}
    required = [row for row in unpack(RequirementRow, after) if row.required]
    lacking = [row for row in required if not row.valid]
    if new := [asdict(row) for row in lacking if row.requirement_id not in lacked]:
        yield FeedEventType.BECAME_NON_COMPLIANT, {"requirements": new}
    elif lacked and required and not lacking:
        yield FeedEventType.BECAME_COMPLIANT, {}
