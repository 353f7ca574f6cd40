"""Previews the effect of different mappings on the stored data, without changing anything."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from services.competency import queue, store
from services.competency.deriver import brought_by_us, said_of
from services.competency.domain import Decision, Known, decide
from services.competency.meaning.catalogue import names_of
from services.competency.store import PersonKey
from shared.config.mappings import MappingSet, Row
from shared.db.facts import FactStore
from shared.db.unit import Work

STEP: Final = 500
"""People whose facts are in memory at once."""

Change = tuple[str, str, str, str]
"""Direction, competence id, competence name, certification."""

WAYS: Final = ("to-lms", "to-esr", "evidence")


def changed_rows(one: MappingSet, other: MappingSet) -> list[Row]:
    """Return the mappings that differ between two sets, or all of them if their shared rules differ."""
    if one.rules != other.rules:
        return list({*_keyed(one), *_keyed(other)})
    return [*(_keyed(one) - _keyed(other)), *(_keyed(other) - _keyed(one))]


def _keyed(said: MappingSet) -> set[Row]:
    return set(said.mappings)


class Preview:
    """Compares current decisions with those under other mappings, for everyone affected."""

    def __init__(self, work: Work, facts: FactStore) -> None:
        self._work = work
        self._facts = facts

    async def of(self, vpd: str, now: MappingSet, then: MappingSet, limit: int) -> dict[str, Any]:
        """Return the gains and losses for each mapping, with up to ``limit`` person IDs each."""
        rows, day = changed_rows(now, then), self._work.clock.today()
        people = 0
        gains: dict[Change, list[str]] = defaultdict(list)
        losses: dict[Change, list[str]] = defaultdict(list)
        async with self._work.reading() as connection:
            catalogue = await store.catalogue(connection, vpd, then)
            names, after = names_of(rows, catalogue), ""
            certifications = sorted({row.certification for row in rows})
            while True:
                keys = await queue.concerned(connection, vpd, names, certifications, after, STEP)
                known = await store.known(connection, keys)
                facts = await self._facts.live(connection, keys)
                held = await store.decisions(connection, keys)
                for key in keys:
                    mine = held.get(key, {})
                    before, brought = said_of(mine), brought_by_us(mine)
                    decided = decide(known.get(key, Known()), facts.get(key, ()), catalogue, before, day, brought)
                    _compare(key, before.values(), decided.values(), gains, losses)
                people += len(keys)
                if len(keys) < STEP:
                    break
                after = keys[-1][1]
        return {
            "people_looked_at": people,
            "people": {way: {"gain": _people(gains, way), "lose": _people(losses, way)} for way in WAYS},
            "changes": _as_json(gains, losses, limit),
        }


def _compare(
    key: PersonKey,
    before: Iterable[Decision],
    after: Iterable[Decision],
    gains: dict[Change, list[str]],
    losses: dict[Change, list[str]],
) -> None:
    had, has = _effects(before), _effects(after)
    for change in has - had:
        gains[change].append(key[1])
    for change in had - has:
        losses[change].append(key[1])


def _people(changes: Mapping[Change, Iterable[str]], way: str) -> int:
    """Count the distinct people with changes in one direction."""
    return len(set[str]().union(*(ids for change, ids in changes.items() if change[0] == way)))


def _effects(decisions: Iterable[Decision]) -> set[Change]:
    """Return the effects of a person's decisions. Records that ESR already holds are not gains for ESR."""
    ways = {"certification": "to-lms", "mirror": "to-lms", "to_esr": "to-esr", "evidence": "evidence"}
    return {
        (ways[one.verdict], one.competence_id, one.competence_name, one.certification)
        for one in decisions
        if one.verdict in ways
    }


def _as_json(gains: dict[Change, list[str]], losses: dict[Change, list[str]], limit: int) -> Sequence[dict[str, Any]]:
    return [
        {
            "direction": change[0],
            "competence_id": change[1],
            "competence": change[2],
            "certification": change[3],
            "gain": {"people": len(gains[change]), "person_ids": gains[change][:limit]},
            "lose": {"people": len(losses[change]), "person_ids": losses[change][:limit]},
        }
        for change in sorted({*gains, *losses})
    ]
