"""Opens a recall: stores the training that it selects, which then waits for approval."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import AsyncIterator, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from typing import TYPE_CHECKING, Final

from services.competency.training.recalls import store
from services.competency.training.recalls.entries import RecallEntry
from services.competency.training.recalls.selection import Criteria, select_records, select_shared_copies
from services.competency.training.translation.catalogue import Definition
from services.competency.training.translation.decision import Decision
from services.competency.training.translation.recall_rulings import RecalledRecord
from services.competency.versioning.store import MAPPINGS
from shared.db.engine import Connection

if TYPE_CHECKING:
    from shared.contracts.training.recalls import Selection

PEOPLE_PER_PAGE: Final = 500


def find_competence_ids(competence: str, definitions: Mapping[str, Definition]) -> set[str]:
    """Return the IDs of the competences with this name. Otherwise it is an ID, whose definition may have gone."""
    named = {item.competence_id for item in definitions.values() if competence in item.names}
    return named or {competence}


async def select_entries(connection: Connection, vpd: str, criteria: Criteria) -> list[RecallEntry]:
    """Return the training that meets the criteria, by person."""
    from services.competency.training.store.people import load_people  # noqa: PLC0415

    people = await store.list_candidates(connection, vpd, criteria.certification or criteria.course)
    linked = await store.list_linked(connection, vpd)
    placements: set[str] = set()
    for person in (await load_people(connection, [(vpd, person_id) for person_id in linked])).values():
        placements.update(link.key for link in person.links.links if link.purpose == "placement")
    criteria = replace(criteria, placements=placements)
    selected: dict[str, list[RecalledRecord]] = defaultdict(list)
    async for person_id, decisions in _read_decisions(connection, vpd, people):
        selected[person_id] += select_records(person_id, decisions, criteria)
    by_source = {f"{vpd}-{person_id}": list(records) for person_id, records in selected.items()}
    async for person_id, decisions in _read_decisions(connection, vpd, linked):
        shared = select_shared_copies(decisions, by_source)
        selected[person_id] += [record for record in shared if record not in selected[person_id]]
    entries: list[RecallEntry] = []
    for person_id in sorted(selected):
        for record in selected[person_id]:
            entries.append(RecallEntry(person_id, len(entries) + 1, record))
    return entries


async def _read_decisions(
    connection: Connection, vpd: str, people: Sequence[str]
) -> AsyncIterator[tuple[str, list[Decision]]]:
    from services.competency.training.store.people import load_decisions  # noqa: PLC0415

    for start in range(0, len(people), PEOPLE_PER_PAGE):
        keys = [(vpd, person_id) for person_id in people[start : start + PEOPLE_PER_PAGE]]
        for (_, person_id), stored in (await load_decisions(connection, keys)).items():
            yield person_id, [stored[identity].decision for identity in sorted(stored)]


async def save_recall(
    connection: Connection,
    vpd: str,
    selection: Selection,
    entries: Sequence[RecallEntry],
    *,
    who: str,
    why: str,
    at: datetime,
) -> int:
    """Store a recall with its records, and return its number."""
    await MAPPINGS.lock_exclusive(connection, vpd)
    number = await store.add_recall(connection, vpd, selection, who, why, at)
    await store.add_entries(connection, vpd, number, entries)
    return number
