"""Merges returners' records as an operator would, and takes its own merge back if ESR disproves it."""

from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import Final

from services.people import history
from services.people.duplicates import pairs
from services.people.duplicates.pairs import PairKey, PairState
from services.people.links.model import Records
from services.people.links.returners import RecordPair, choose_merges, is_disproved, is_returner
from services.people.links.within_trust import select_pairs
from shared.audit.entry import BRIDGE_ACTOR
from shared.db.unit_of_work import UnitOfWork

_REASONS: Final = {
    "same": "both names, the birth date and any NI number agree",
    "undo": "the records no longer agree",
}


async def merge_returners(
    uow: UnitOfWork, states: Mapping[PairKey, PairState], records: Records, at: datetime
) -> dict[PairKey, PairState]:
    """Decide those of these pairs that have one sensible answer, and return their new states."""
    merged = select_pairs(states, "same")
    disproved = [(one, other) for one, other in merged if is_disproved(records[one].identity, records[other].identity)]
    undecided = sorted(select_pairs(states, "open"))
    candidates = [(one, other) for one, other in undecided if is_returner(records[one], records[other])]
    if not (candidates or disproved):
        return {}
    by_operators = await pairs.load_decided_by_others(uow.connection, records, BRIDGE_ACTOR)
    decided: dict[PairKey, PairState] = {}
    for key in map(_get_key, disproved):
        if key not in by_operators:
            decided[key] = await _decide(uow, key, "undo", at)

    ni_numbers = {one: records[one].identity.ni_number for one, _ in candidates}
    with_shared_number = await pairs.find_with_shared_ni_number(uow.connection, ni_numbers)
    candidates = [pair for pair in candidates if with_shared_number.isdisjoint(pair)]
    kept_apart = select_pairs(by_operators, "different") + select_pairs(by_operators, "open")
    merged = select_pairs({**states, **decided}, "same")
    for key in map(_get_key, choose_merges(candidates, merged, kept_apart, records)):
        decided[key] = await _decide(uow, key, "same", at)
    return decided


async def merge_misread(uow: UnitOfWork, keys: Iterable[PairKey], at: datetime) -> None:
    """Merge records that two profiles made of one line. The caller must hold the locks on their people."""
    for key in sorted(keys):
        await _decide(uow, key, "same", at, "an earlier profile read another ID for this person")


async def _decide(uow: UnitOfWork, key: PairKey, decision: str, at: datetime, why: str = "") -> PairState:
    vpd, *people = key
    why = why or _REASONS[decision]
    state: PairState = "same" if decision == "same" else "open"
    before = await pairs.save_decision(uow.connection, key, state, BRIDGE_ACTOR, why, at)
    details = {"before": before, "decision": decision}
    await history.record_pair_decision(uow.connection, vpd, decision, people, BRIDGE_ACTOR, why, at, details)
    return state


def _get_key(pair: RecordPair) -> PairKey:
    (vpd, person_id), (_, other_id) = pair
    return pairs.pair_key(vpd, person_id, other_id)
