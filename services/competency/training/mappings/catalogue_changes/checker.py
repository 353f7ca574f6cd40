"""Compares a trust's catalogue each day, and whenever it or the mappings have changed."""

import asyncio
from collections.abc import Collection
from datetime import date, timedelta
from typing import Final

from msgspec.structs import replace

from services.competency.training.coverage.presumption import Presumption
from services.competency.training.mappings.catalogue_changes import store
from services.competency.training.mappings.catalogue_changes.comparison import (
    ComparisonResult,
    compare_catalogue,
)
from services.competency.training.mappings.catalogue_changes.entries import Observation
from services.competency.training.mappings.catalogue_changes.model import CatalogueMemory
from services.competency.training.store import queue
from services.competency.training.translation.catalogue import Catalogue, competence_names
from services.competency.training.translation.definitions import list_references
from services.competency.training.translation.unsettled import UNASSIGNED, UnsettledEntry, is_entry_key, make_entry_key
from shared.config.mappings import MappingSet
from shared.db.engine import Connection

_SETTLING_TIME: Final = timedelta(days=2)
"""An LMS moves learners after a change, and the bridge then looks after every read."""


async def check_catalogue(
    connection: Connection, vpd: str, catalogue: Catalogue, today: date, *, is_planning: bool
) -> None:
    """Store what is unsettled, and queue the people for whom that has changed. The mappings must be locked."""
    state = await store.load_state(connection, vpd, today)
    has_answers = any(row.settled for row in catalogue.mapping_set.mappings)
    learners = await store.load_learners(connection, vpd, has_answers=has_answers)
    observed = Observation(catalogue, state.unmappable, learners, today, is_planning)
    result = await asyncio.to_thread(compare_catalogue, observed, state.memory)
    pace = _choose_pace(result, today)
    await store.save_check(connection, vpd, state._replace(memory=result.memory), pace, result.unsettled)
    if _list_handovers(result.memory, today) - _list_handovers(state.memory, today):
        await store.recheck_requirements(connection, vpd)
    changed = _list_changed(catalogue, result, state.memory)
    if changed:
        rows = [row for key in changed for row in catalogue.list_rows(key)]
        await queue.enqueue(connection, vpd, competence_names(rows, catalogue), sorted(changed))
        await store.enqueue_learners(connection, vpd, _list_work_keys(changed, catalogue))


async def enqueue_concerned(
    connection: Connection, vpd: str, before: MappingSet, after: Catalogue, today: date
) -> None:
    """Queue the people whose coverage new mappings change, although their decisions stay."""
    mappings = after.mapping_set
    if bool(before.mappings) != bool(mappings.mappings):
        keys = set(await store.load_learners(connection, vpd))
        competence_ids = set(after.definitions)
    else:
        keys = set(before.not_for_esr) ^ set(mappings.not_for_esr)
        old = Presumption(after.with_mappings(before), today).versions
        new = Presumption(after, today).versions
        competence_ids = {key for key in old.keys() | new.keys() if old.get(key) != new.get(key)}
        competence_ids |= set(before.not_for_lms) ^ set(mappings.not_for_lms)
    names = list_references(after.definitions[key] for key in competence_ids & after.definitions.keys())
    if names or keys:
        await queue.enqueue(connection, vpd, names, sorted(keys))
        await store.enqueue_learners(connection, vpd, _list_work_keys(keys, after))


def _list_work_keys(keys: Collection[str], catalogue: Catalogue) -> list[str]:
    """Return the keys under which the daily read lists work in these entries."""
    entry_keys = list(filter(is_entry_key, keys))
    ids = [item.id for key, item in (catalogue.listed or {}).items() if key in keys and item.id]
    ids += [int(key.partition(":")[2]) for key in entry_keys if key.startswith("certification:")]
    return [*entry_keys, *(make_entry_key(UNASSIGNED, lms_id) for lms_id in ids)]


def _choose_pace(result: ComparisonResult, today: date) -> store.Pace:
    memory = result.memory
    if not result.has_unmapped:
        return "nothing"
    is_stirring = memory.stirred_on is not None and today - memory.stirred_on <= _SETTLING_TIME
    return "files" if is_stirring or not memory.has_listing else "days"


def _list_handovers(memory: CatalogueMemory, today: date) -> set[str]:
    since = today - _SETTLING_TIME
    return {key for key, course in memory.mapped.items() if (course.handed_over_on or date.min) >= since}


def _list_changed(catalogue: Catalogue, result: ComparisonResult, before: CatalogueMemory) -> set[str]:
    """Return the entries whose people have to be derived again."""
    entries = _describe(catalogue.unsettled) ^ _describe(result.unsettled)
    changed = {key for entry in entries for key in (entry.key, entry.mapped_as) if key}
    if before.has_listing:
        changed |= before.listed ^ result.memory.listed
    for key, course in result.memory.mapped.items():
        if key in before.mapped and before.mapped[key].is_closed != course.is_closed:
            changed.add(key)
    return changed


def _describe(entries: Collection[UnsettledEntry]) -> set[UnsettledEntry]:
    """Leave out what no person's coverage depends on."""
    return {replace(entry, name="", retired=(), is_asked=False) for entry in entries}
