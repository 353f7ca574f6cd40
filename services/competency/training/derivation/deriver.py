"""Derives each person's decisions from their facts and publishes the changes, within a unit of work.

Rows are always locked in the same order: mapping versions, the queue, people.
"""

import asyncio
from collections.abc import Callable, Collection, Iterable, Sequence
from collections.abc import Mapping as Dictionary
from datetime import date
from functools import partial
from itertools import chain
from typing import Final, NamedTuple

from msgspec.structs import replace

from services.competency.training.coverage.awaited import list_awaited
from services.competency.training.coverage.presumption import Presumption
from services.competency.training.coverage.summary import build_coverage, update_local_passes
from services.competency.training.derivation.decision_events import publish_history
from services.competency.training.derivation.publishing import Changes, Publisher, publish_differences
from services.competency.training.derivation.stored_decisions import (
    StoredDecisions,
    active_decisions,
    all_decisions,
    list_refusals,
    stop_unconfirmed,
)
from services.competency.training.sharing.exporter import export_training
from services.competency.training.sharing.store import note_updates
from services.competency.training.store import mapping_versions as versions
from services.competency.training.store import people as store
from services.competency.training.store import queue
from services.competency.training.store.definitions import (
    load_catalogue,
)
from services.competency.training.store.people import PersonKey
from services.competency.training.translation.arrival import keep_arrivals
from services.competency.training.translation.decision import PreviousDecisions
from services.competency.training.translation.domain import Catalogue, Decision, PersonState, decide
from services.competency.training.translation.history import TrainingHistory, list_sent_competences, summarise_history
from services.competency.training.translation.holdings import compute_holdings
from services.competency.training.translation.lms_records import read_lms_records
from services.competency.training.translation.misread_elements import list_removed_as_misread
from services.competency.training.translation.shared_exports import TrainingSource
from services.competency.training.translation.spelling import respell_certifications
from shared.common.approvals import Approvals
from shared.common.clock import Clock
from shared.config import BridgeConfig
from shared.config.mappings import MappingSet, mappings_from_config, mappings_from_json
from shared.db.facts import FactStore
from shared.db.unit_of_work import UnitOfWork
from shared.esr.profile import list_profiles
from shared.events import NON_STAFF_PREFIX, Cause, MappingMissing
from shared.events.fates import FULL_COVERAGE
from shared.events.terms import NO_CAUSE
from shared.facts import Fact, newest
from shared.formats.framework.meanings import Framework

LMS_ENTITIES: Final = ("completion", "certification")
"""Entities whose files are numbered separately from ESR's."""

PEOPLE_IN_MEMORY: Final = 200
"""People whose whole histories are loaded at once. A batch may concern a different person in each message."""


class Rules(NamedTuple):
    """What a trust's people are derived with."""

    mappings: MappingSet
    approvals: Approvals


RulesByTrust = Dictionary[str, Rules]


class PersonTraining(NamedTuple):
    """What one person's decisions are derived from."""

    key: PersonKey
    state: PersonState
    facts: Sequence[Fact]
    stored: StoredDecisions


class _Derived(NamedTuple):
    earlier: PreviousDecisions
    decided: PreviousDecisions
    decide: Callable[[Sequence[Fact], Catalogue], dict[tuple[str, str], Decision]]


class DecisionDeriver:
    """Derives decisions for people under the active mappings."""

    def __init__(self, config: BridgeConfig, facts: FactStore, clock: Clock) -> None:
        self._config = config
        self._facts = facts
        self._clock = clock
        self.vpds = {trust.vpd for trust in config.trusts}
        built_in = list_profiles()
        self.with_own_profile = {trust.vpd for trust in config.trusts if trust.profile not in built_in}
        """The trusts whose ESR may not know our references, so that ``outbound`` needs to see its records."""

    def summarise(self, vpd: str, active: Iterable[Decision], ever: Iterable[Decision]) -> TrainingHistory:
        """Return a person's training history. ``ever`` includes the removed decisions."""
        return summarise_history(active, list_sent_competences(ever) if vpd in self.with_own_profile else ())

    def is_planning(self, vpd: str) -> bool:
        """Whether the trust has yet to go live."""
        return any(trust.vpd == vpd and trust.is_planning for trust in self._config.trusts)

    def get_framework(self, vpd: str) -> Framework:
        """Return the trust's framework."""
        return self._config.get_framework(vpd)

    def configured_mappings(self, vpd: str) -> MappingSet:
        """Return the mappings currently in ``bridge.yaml``."""
        trust = self._config.last_said_of(vpd)
        return mappings_from_config(trust)

    async def lock_mappings(self, uow: UnitOfWork, vpds: Iterable[str]) -> RulesByTrust:
        """Return the active rules of these trusts, locked until the unit of work ends."""
        rules = {}
        for vpd, locked in (await versions.lock_shared(uow.connection, vpds)).items():
            if locked.configured is None:
                mappings = await self.load_mappings(uow, vpd, locked.version)
            else:
                mappings = mappings_from_json(locked.configured)
            rules[vpd] = Rules(mappings, Approvals(locked.approved))
        return rules

    async def load_mappings(self, uow: UnitOfWork, vpd: str, number: int) -> MappingSet:
        """Return the mappings of a version. Raises DecisionError if it does not exist."""
        return await versions.load_mappings(uow.connection, vpd, number, lambda: self.configured_mappings(vpd))

    async def load_catalogue(self, uow: UnitOfWork, vpd: str, mappings: MappingSet) -> Catalogue:
        """Return a trust's competences and certifications, combined with these mappings."""
        return await load_catalogue(uow.connection, vpd, mappings, self.get_framework(vpd))

    async def derive_people(self, uow: UnitOfWork, rules: RulesByTrust, affected: Dictionary[PersonKey, Cause]) -> None:
        """Derive decisions for these people, publish the changes and record the outcomes of parked lines."""
        if not affected:
            return
        states = await store.lock_people(uow.connection, affected)
        presumptions = await self._load_presumptions(uow, rules, states)
        locked, unmapped = list(states.items()), dict[tuple[str, str], Cause]()
        for start in range(0, len(locked), PEOPLE_IN_MEMORY):
            part = dict(locked[start : start + PEOPLE_IN_MEMORY])
            unmapped = await self._derive_locked(uow, rules, presumptions, part, affected) | unmapped
        await note_updates(uow.connection, [key for key, known in locked if known.awaits_file])
        await _publish_missing_mappings(uow, unmapped)

    async def note_local_passes(
        self, uow: UnitOfWork, rules: RulesByTrust, keys: Collection[PersonKey]
    ) -> set[PersonKey]:
        """Publish the coverage of people whose only news is local, and return the others, who must be derived."""
        states = await store.lock_people(uow.connection, keys)
        presumptions = await self._load_presumptions(uow, rules, states)
        coverages = {}
        for (vpd, person_id), state in states.items():
            is_staff = state.state and not person_id.startswith(NON_STAFF_PREFIX)
            if is_staff and (coverage := update_local_passes(state, presumptions[vpd])):
                coverages[vpd, person_id] = coverage
        changed = {key: states[key] for key, coverage in coverages.items() if coverage != states[key].coverage}
        before = await store.load_decisions(uow.connection, changed) if changed else {}
        changes = Changes()
        for key in changed:
            stored = before.get(key, {})
            history = self.summarise(key[0], active_decisions(stored).values(), all_decisions(stored).values())
            changes.histories[key] = (replace(history, coverage=coverages[key]), NO_CAUSE)
        await _save_changes(uow, changes, {})
        return set(keys) - coverages.keys()

    async def _derive_locked(
        self,
        uow: UnitOfWork,
        rules: RulesByTrust,
        presumptions: Dictionary[str, Presumption],
        states: Dictionary[PersonKey, PersonState],
        affected: Dictionary[PersonKey, Cause],
    ) -> dict[tuple[str, str], Cause]:
        """Derive and store the decisions of locked people. Return the competences that no mapping covers."""
        changes = Changes()
        for person in await self.load_training(uow, states):
            state = person.state
            if not (person.stored or person.facts or state.unmappable or state.coverage != FULL_COVERAGE):
                continue
            # Long histories take seconds in all, during which calls to the broker would time out.
            await asyncio.sleep(0)
            vpd, _ = key = person.key
            presumption = presumptions[vpd]
            publisher = create_publisher(uow, person, rules[vpd], affected[key], changes)
            derived = self.decide_and_publish(person, presumption.catalogue, publisher)
            self._note_summaries(person, derived, presumption, publisher)
            if state.links.links or state.shared_with:
                source = _describe_source(person, presumption.catalogue, derived.decided, self._clock.today())
                await export_training(uow, self._config, key, state, source)
        await _save_changes(uow, changes, states)
        return changes.unmapped

    async def load_training(self, uow: UnitOfWork, states: Dictionary[PersonKey, PersonState]) -> list[PersonTraining]:
        """Return what these people's decisions are derived from."""
        facts = await self._facts.load_live(uow.connection, states)
        stored = await store.load_decisions(uow.connection, states)
        return [PersonTraining(key, state, facts.get(key, ()), stored.get(key, {})) for key, state in states.items()]

    def decide_and_publish(self, person: PersonTraining, catalogue: Catalogue, publisher: Publisher) -> _Derived:
        """Decide on one person's facts, and publish what that changes for the LMS and ESR. No I/O."""
        stored, vpd = person.stored, person.key[0]
        earlier = all_decisions(stored)
        if catalogue.unconfirmed:
            earlier |= stop_unconfirmed(stored, catalogue, is_planning=self.is_planning(vpd))
        decide_person = partial(
            decide,
            person.state,
            before=earlier,
            day=self._clock.today(),
            refusals=list_refusals(stored),
            confirmed={entry.decision.key: entry.confirmed_day for entry in stored.values() if entry.answer},
            has_own_profile=vpd in self.with_own_profile,
        )
        decided = decide_person(person.facts, catalogue)
        keep_arrivals(decided, earlier)
        active, approved = active_decisions(stored), [entry.decision for entry in stored.values() if entry.is_approved]
        publisher.awaited = list_awaited(decided, active, approved, catalogue)
        publish_differences(publisher, decided, active, stored)
        return _Derived(earlier, decided, decide_person)

    def _note_summaries(
        self, person: PersonTraining, derived: _Derived, presumption: Presumption, publisher: Publisher
    ) -> None:
        """Note the person's holdings, and their history if it has changed."""
        earlier, decided, decide_person = derived
        vpd, person_id = person.key
        changes = publisher.changes
        changes.holdings[person.key] = compute_holdings(presumption.catalogue, decided, person.state.recalls)
        history = self.summarise(vpd, decided.values(), chain(earlier.values(), decided.values()))
        coverage = FULL_COVERAGE
        if person.state.state and not person_id.startswith(NON_STAFF_PREFIX):
            coverage = build_coverage(person.state, person.facts, decided.values(), presumption, decide_person)
        published = self.summarise(vpd, active_decisions(person.stored).values(), earlier.values())
        if history != published or coverage != person.state.coverage:
            changes.histories[person.key] = (replace(history, coverage=coverage), publisher.cause)

    async def _load_presumptions(
        self, uow: UnitOfWork, rules: RulesByTrust, keys: Iterable[PersonKey]
    ) -> dict[str, Presumption]:
        today, trusts = self._clock.today(), sorted({vpd for vpd, _ in keys})
        return {vpd: Presumption(await self.load_catalogue(uow, vpd, rules[vpd].mappings), today) for vpd in trusts}


def create_publisher(
    uow: UnitOfWork, person: PersonTraining, rules: Rules, cause: Cause, changes: Changes
) -> Publisher:
    """Return the publisher of a person's changes. ``cause`` applies if no fact names a later file."""
    withdraws = rules.mappings.on_removal == "withdraw"
    misread = list_removed_as_misread(person.facts)
    cause = _latest_cause(cause, person.facts)
    return Publisher(uow, person.key, cause, withdraws, misread, person.state.recalls, rules.approvals, changes)


def _describe_source(
    person: PersonTraining, catalogue: Catalogue, decided: PreviousDecisions, day: date
) -> TrainingSource:
    completions = read_lms_records(respell_certifications(person.facts, catalogue), day).live
    return TrainingSource("-".join(person.key), list(decided.values()), completions, catalogue, person.state.recalls)


async def _save_changes(uow: UnitOfWork, changes: Changes, states: Dictionary[PersonKey, PersonState]) -> None:
    """Store a batch's changes, and publish the changed histories under their new revisions."""
    await store.save_decisions(uow.connection, changes.changed)
    await store.mark_removed(uow.connection, changes.removed)
    await store.mark_approved(uow.connection, changes.approved)
    await store.mark_recalls_derived(uow.connection, [key for key in states if states[key].recalls.list_due()])
    await store.schedule_reviews(uow.connection, changes.reviews)
    coverages = {key: history.coverage for key, (history, _) in changes.histories.items()}
    revisions = await store.advance_history_revisions(uow.connection, coverages)
    for key, revision in revisions.items():
        history, cause = changes.histories[key]
        publish_history(uow, key, history, revision, cause)
    await store.replace_holdings(uow.connection, changes.holdings)


async def _publish_missing_mappings(uow: UnitOfWork, unmapped: Dictionary[tuple[str, str], Cause]) -> None:
    """Publish one event per competence that people hold and no mapping covers. Counts come from the API."""
    for vpd, name in await queue.record_unmapped(uow.connection, unmapped):
        uow.emit(MappingMissing(vpd=vpd, cause=unmapped[vpd, name], kind="competence", name=name), "competence", name)


def _latest_cause(cause: Cause, facts: Sequence[Fact]) -> Cause:
    """Return the barrier for a person's decisions: the newest ESR file that they derive from."""
    version = newest([fact for fact in facts if fact.entity not in LMS_ENTITIES])
    return cause if cause.file_no >= version.file_no else Cause("feed", version.file, version.file_no)
