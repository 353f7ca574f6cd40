"""Derives people for a preview, by the steps that a night takes, and asks what their events would do."""

import asyncio
from collections import Counter
from collections.abc import AsyncGenerator, Collection, Sequence
from typing import NamedTuple

from services.competency.training.derivation.deriver import (
    PEOPLE_IN_MEMORY,
    DecisionDeriver,
    PersonTraining,
    Rules,
    create_publisher,
)
from services.competency.training.derivation.publishing import Changes
from services.competency.training.store import people as store
from services.competency.training.store.people import PersonKey
from shared.common.approvals import PreviewedApprovals
from shared.common.read_ahead import read_ahead
from shared.config.mappings import MappingSet
from shared.contracts.lms.effects import Effect
from shared.db.unit_of_work import UnitOfWork
from shared.events.terms import NO_CAUSE
from shared.network.service_client import ServiceClient
from shared.platform.previews import EventTrial


class TrialResult(NamedTuple):
    """What the LMS and ESR would receive, and the digests with which to approve it."""

    effects: list[Effect]
    digests: list[str]
    differences: Counter[str]
    """How many people would have a new conflict, by its code."""


async def try_mappings(
    deriver: DecisionDeriver,
    client: ServiceClient,
    trial: UnitOfWork,
    vpd: str,
    mappings: MappingSet,
    keys: Sequence[PersonKey],
) -> TrialResult:
    """Derive some of a trust's people under these mappings, in a unit of work that is never committed."""
    rules = Rules(mappings, PreviewedApprovals())
    catalogue = await deriver.load_catalogue(trial, vpd, mappings)
    linked, differences = set[PersonKey](), Counter[str]()
    async with EventTrial(client, vpd) as outbound:
        async with read_ahead(_read_people(deriver, trial, keys)) as pages:
            async for people in pages:
                for person in people:
                    await asyncio.sleep(0)  # so that the next page is read meanwhile
                    if person.state.links.links or person.state.shared_with:
                        linked |= {person.key, *_list_other_records(person)}
                    else:
                        publisher = create_publisher(trial, person, rules, NO_CAUSE, Changes())
                        deriver.decide_and_publish(person, catalogue, publisher)
                        differences.update(_list_new_conflicts(person, publisher.changes))
                await outbound.send_if_many(trial.messages)
        # Linked records pass training on through the database, so they are derived in full: to give, then to receive.
        for _ in range(2):
            await deriver.derive_people(trial, {vpd: rules}, dict.fromkeys(linked, NO_CAUSE))
        effects = await outbound.finish(trial.messages)
    return TrialResult(effects, sorted(rules.approvals.digests), differences)


async def _read_people(
    deriver: DecisionDeriver, trial: UnitOfWork, keys: Sequence[PersonKey]
) -> AsyncGenerator[list[PersonTraining], None]:
    for start in range(0, len(keys), PEOPLE_IN_MEMORY):
        states = await store.load_people(trial.connection, keys[start : start + PEOPLE_IN_MEMORY])
        yield await deriver.load_training(trial, states)


def _list_new_conflicts(person: PersonTraining, changes: Changes) -> set[str]:
    codes = set()
    for _, changed in changes.changed:
        conflict, stored = changed.decision.provenance.conflict, person.stored.get(changed.decision.identity)
        if conflict and not (stored and stored.decision.provenance.conflict):
            codes.add(str(conflict[0]))
    return codes


def _list_other_records(person: PersonTraining) -> Collection[PersonKey]:
    vpd, _ = person.key
    others = [
        key.partition("-") for key in (*person.state.shared_with, *(link.key for link in person.state.links.links))
    ]
    return [(vpd, person_id) for other_vpd, _, person_id in others if other_vpd == vpd]
