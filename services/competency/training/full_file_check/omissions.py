"""Deletes the achievements of current staff that a full file omits, as ESR's own deletion would."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import date
from itertools import islice
from typing import Final

import msgspec

from services.competency.training.full_file_check import store
from services.competency.training.store import people, queue
from services.competency.training.store.definitions import load_definitions
from services.competency.training.translation.catalogue import Catalogue
from services.competency.training.translation.training_records import Element
from shared.db.engine import Connection
from shared.db.facts import FactStore
from shared.events import CurrentStaffListed
from shared.facts import Deletion, Fact, Version
from shared.formats.framework.meanings import load_built_in

PEOPLE_PER_PAGE: Final = 200

_ENTITY: Final = "competency_element"
_FACTS: Final = FactStore(people.SCHEMA)


@dataclass(frozen=True, slots=True)
class _Achievement:
    owner: str
    key: str
    file_no: int
    competence: str
    achieved_on: date
    valid_until: date


async def delete_omitted(connection: Connection, event: CurrentStaffListed) -> None:
    """Store a deletion that comes before the file's first line, and queue its person to be derived."""
    owners = iter(await store.list_with_older_elements(connection, event.vpd, event.people, event.cause.file_no))
    missing: list[tuple[_Achievement, str]] = []
    catalogue = None
    while page := [(event.vpd, owner) for owner in islice(owners, PEOPLE_PER_PAGE)]:
        # Only names and periods are needed, so the trust's own framework makes no difference.
        catalogue = catalogue or Catalogue(await load_definitions(connection, event.vpd, load_built_in()))
        for facts in (await _FACTS.load_live(connection, page)).values():
            missing += _classify_missing(list(_read_achievements(facts, catalogue)), event)
    if not missing:
        return
    listed = await store.count_achievements_since(connection, event.vpd, event.cause.file_no)
    file_numbers = event.choose_file_numbers(len(missing), listed)
    omitted = [item for item, record_class in missing if item.file_no < file_numbers.get(record_class, 0)]
    version = Version(event.cause.file, event.cause.file_no, 0)
    await _FACTS.delete(connection, [Deletion(event.vpd, _ENTITY, item.key, version) for item in omitted])
    await queue.enqueue_people(connection, {(event.vpd, item.owner) for item in omitted})


def _read_achievements(facts: Sequence[Fact], catalogue: Catalogue) -> Iterator[_Achievement]:
    for fact in facts:
        element = msgspec.convert(fact.data, Element) if fact.entity == _ENTITY else None
        if element and element.achieved and element.date_from:
            definition = catalogue.find_achieved(element.competence_id, element.competency_name, element.date_from)
            competence = definition.competence_id if definition else element.competence_id or element.competency_name
            expiry = element.date_to or (definition.calculate_expiry(element.date_from).day if definition else None)
            yield _Achievement(
                fact.owner, fact.key, fact.version.file_no, competence, element.date_from, expiry or date.max
            )


def _classify_missing(held: Sequence[_Achievement], event: CurrentStaffListed) -> Iterator[tuple[_Achievement, str]]:
    """Yield those of one person's achievements that the file should have had, with their class in ``complete_for``."""
    listed = [item for item in held if item.file_no >= event.cause.file_no]
    for item in held:
        if item.file_no >= event.cause.file_no or item.key in event.failed_ids or item.achieved_on > event.day:
            continue
        same = (other for other in listed if other.competence == item.competence)
        days = [other.achieved_on for other in same if other.valid_until >= item.valid_until]
        if item.achieved_on in days:  # it is there under another ID, as after its competence was renamed
            continue
        is_earlier = item.valid_until < event.day or any(day > item.achieved_on for day in days)
        record_class = "earlier_achievements" if is_earlier else "achievements"
        if record_class in event.complete_for:
            yield item, record_class
