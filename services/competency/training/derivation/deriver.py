"""Derives each person's decisions from their facts and publishes the changes, within a unit of work.

Rows are always locked in the same order: mapping versions, the queue, people.
"""

import asyncio
from collections.abc import Collection, Iterable, Sequence
from collections.abc import Mapping as Dictionary
from dataclasses import dataclass, field
from datetime import date
from functools import partial
from itertools import chain
from typing import Final

from msgspec.structs import replace

from services.competency.training.coverage.awaited import list_awaited
from services.competency.training.coverage.presumption import Presumption
from services.competency.training.coverage.summary import build_coverage, update_local_passes
from services.competency.training.derivation.decision_events import (
    line_outcome,
    publish_decision,
    publish_ended_mirror,
    publish_history,
)
from services.competency.training.sharing.exporter import export_training
from services.competency.training.sharing.store import note_updates
from services.competency.training.store import mapping_versions as versions
from services.competency.training.store import people as store
from services.competency.training.store import queue
from services.competency.training.store.definitions import (
    load_catalogue,
)
from services.competency.training.store.people import PersonKey, StoredDecision
from services.competency.training.translation.arrival import keep_arrivals
from services.competency.training.translation.copy_statuses import UNSENT, note_copy_status
from services.competency.training.translation.domain import Catalogue, Decision, PersonState, decide
from services.competency.training.translation.history import TrainingHistory, list_sent_competences, summarise_history
from services.competency.training.translation.holdings import Holding, compute_holdings
from services.competency.training.translation.lms_records import read_lms_records
from services.competency.training.translation.misread_elements import list_removed_as_misread
from services.competency.training.translation.recall_effects import is_caused_by_recall
from services.competency.training.translation.recall_rulings import RecallRulings
from services.competency.training.translation.shared_exports import TrainingSource
from services.competency.training.translation.spelling import respell_certifications
from shared.accounting import Fate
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


Mappings = Dictionary[str, MappingSet]
"""The active mappings of each trust."""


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

    async def lock_mappings(self, uow: UnitOfWork, vpds: Iterable[str]) -> dict[str, MappingSet]:
        """Return the active mappings of these trusts, locked until the unit of work ends."""
        mappings = {}
        for vpd, locked in (await versions.lock_shared(uow.connection, vpds)).items():
            if locked.configured is None:
                mappings[vpd] = await self.load_mappings(uow, vpd, locked.version)
            else:
                mappings[vpd] = mappings_from_json(locked.configured)
        return mappings

    async def load_mappings(self, uow: UnitOfWork, vpd: str, number: int) -> MappingSet:
        """Return the mappings of a version. Raises DecisionError if it does not exist."""
        return await versions.load_mappings(uow.connection, vpd, number, lambda: self.configured_mappings(vpd))

    async def load_catalogue(self, uow: UnitOfWork, vpd: str, mappings: MappingSet) -> Catalogue:
        """Return a trust's competences and certifications, combined with these mappings."""
        return await load_catalogue(uow.connection, vpd, mappings, self.get_framework(vpd))

    async def derive_people(self, uow: UnitOfWork, mappings: Mappings, affected: Dictionary[PersonKey, Cause]) -> None:
        """Derive decisions for these people, publish the changes and record the outcomes of parked lines."""
        if not affected:
            return
        states = await store.lock_people(uow.connection, affected)
        trusts = sorted({vpd for vpd, _ in states})
        today = self._clock.today()
        presumptions = {vpd: Presumption(await self.load_catalogue(uow, vpd, mappings[vpd]), today) for vpd in trusts}
        locked, unmapped = list(states.items()), dict[tuple[str, str], Cause]()
        for start in range(0, len(locked), PEOPLE_IN_MEMORY):
            part = dict(locked[start : start + PEOPLE_IN_MEMORY])
            unmapped = await self._derive_locked(uow, mappings, presumptions, part, affected) | unmapped
        await note_updates(uow.connection, [key for key, known in locked if known.awaits_file])
        await _publish_missing_mappings(uow, unmapped)

    async def note_local_passes(
        self, uow: UnitOfWork, mappings: Mappings, keys: Collection[PersonKey]
    ) -> set[PersonKey]:
        """Publish the coverage of people whose only news is local, and return the others, who must be derived."""
        states = await store.lock_people(uow.connection, keys)
        today = self._clock.today()
        trusts = sorted({vpd for vpd, _ in states})
        presumptions = {vpd: Presumption(await self.load_catalogue(uow, vpd, mappings[vpd]), today) for vpd in trusts}
        coverages = {}
        for (vpd, person_id), state in states.items():
            is_staff = state.state and not person_id.startswith(NON_STAFF_PREFIX)
            if is_staff and (coverage := update_local_passes(state, presumptions[vpd])):
                coverages[vpd, person_id] = coverage
        changed = {key: states[key] for key, coverage in coverages.items() if coverage != states[key].coverage}
        before = await store.load_decisions(uow.connection, changed) if changed else {}
        changes = _Changes()
        for key in changed:
            stored = before.get(key, {})
            history = self.summarise(key[0], active_decisions(stored).values(), all_decisions(stored).values())
            changes.histories[key] = (replace(history, coverage=coverages[key]), NO_CAUSE)
        await _save_changes(uow, changes, {})
        return set(keys) - coverages.keys()

    async def _derive_locked(
        self,
        uow: UnitOfWork,
        mappings: Mappings,
        presumptions: Dictionary[str, Presumption],
        states: Dictionary[PersonKey, PersonState],
        affected: Dictionary[PersonKey, Cause],
    ) -> dict[tuple[str, str], Cause]:
        """Derive and store the decisions of locked people. Return the competences that no mapping covers."""
        facts = await self._facts.load_live(uow.connection, states)
        before = await store.load_decisions(uow.connection, states)
        changes, day = _Changes(), self._clock.today()
        for key, state in states.items():
            vpd, _ = key
            person = _Person(vpd, state, facts.get(key, ()), before.get(key, {}), presumptions[vpd])
            if not (person.stored or person.facts or state.unmappable or state.coverage != FULL_COVERAGE):
                continue
            # Long histories take seconds in all, during which calls to the broker would time out.
            await asyncio.sleep(0)
            withdraws = mappings[vpd].on_removal == "withdraw"
            cause = _latest_cause(affected[key], person.facts)
            misread = list_removed_as_misread(person.facts)
            publisher = _Publisher(uow, key, cause, withdraws, misread, state.recalls, changes)
            decided = self._derive_person(person, publisher, day)
            if state.links.links or state.shared_with:
                await export_training(uow, self._config, key, state, _describe_source(key, person, decided, day))
        await _save_changes(uow, changes, states)
        return changes.unmapped

    def _derive_person(self, person: "_Person", publisher: "_Publisher", day: date) -> dict[tuple[str, str], Decision]:
        """Decide on one person's facts, publish what changed, and note what has to be stored."""
        stored, changes = person.stored, publisher.changes
        earlier = all_decisions(stored)
        if person.catalogue.unconfirmed:
            earlier |= _stop_unconfirmed(stored, person.catalogue, is_planning=self.is_planning(person.vpd))
        confirmed = {entry.decision.key: entry.confirmed_day for entry in stored.values() if entry.answer}
        decide_person = partial(
            decide,
            person.state,
            before=earlier,
            day=day,
            refusals=list_refusals(stored),
            confirmed=confirmed,
            has_own_profile=person.vpd in self.with_own_profile,
        )
        decided = decide_person(person.facts, person.catalogue)
        keep_arrivals(decided, earlier)
        approved = [entry.decision for entry in stored.values() if entry.is_approved]
        publisher.awaited = list_awaited(decided, active_decisions(stored), approved, person.catalogue)
        changes.holdings[publisher.key] = compute_holdings(person.catalogue, decided, person.state.recalls)
        _apply_decisions(publisher, decided, stored)
        history = self.summarise(person.vpd, decided.values(), chain(earlier.values(), decided.values()))
        coverage = FULL_COVERAGE
        if person.state.state and not publisher.key[1].startswith(NON_STAFF_PREFIX):
            coverage = build_coverage(person.state, person.facts, decided.values(), person.presumption, decide_person)
        published = self.summarise(person.vpd, active_decisions(stored).values(), earlier.values())
        if history != published or coverage != person.state.coverage:
            changes.histories[publisher.key] = (replace(history, coverage=coverage), publisher.cause)
        return decided


@dataclass(slots=True)
class _Changes:
    """What one batch has to store."""

    changed: list[tuple[PersonKey, StoredDecision]] = field(default_factory=list)
    removed: list[tuple[PersonKey, Decision]] = field(default_factory=list)
    approved: list[tuple[PersonKey, Decision]] = field(default_factory=list)
    holdings: dict[PersonKey, Sequence[Holding]] = field(default_factory=dict)
    histories: dict[PersonKey, tuple[TrainingHistory, Cause]] = field(default_factory=dict)
    reviews: dict[PersonKey, date | None] = field(default_factory=dict)
    unmapped: dict[tuple[str, str], Cause] = field(default_factory=dict)


@dataclass(slots=True)
class _Publisher:
    """Publishes one person's changed decisions."""

    uow: UnitOfWork
    key: PersonKey
    cause: Cause
    withdraws: bool
    misread_elements: Collection[str]
    recalls: RecallRulings
    changes: _Changes
    awaited: Collection[tuple[str, str]] = ()
    """The decisions on training that was waiting for a change of the catalogue to be settled."""

    def publish(self, decision: Decision | None, before: Decision | None, revision: int, cause: Cause) -> None:
        subject = decision or before
        # Retiring an LMS copy is a correction, which has no limit.
        has_limit = decision is None or decision.source == "lms"
        is_recalled = subject is not None and has_limit and is_caused_by_recall(subject, self.recalls)
        is_approved = is_recalled or (decision is not None and decision.identity in self.awaited)
        if subject and is_approved:
            self.changes.approved.append((self.key, subject))
        withdraws = self.withdraws or (subject is not None and subject.key.partition("|")[0] in self.misread_elements)
        publish_decision(self.uow, self.key, decision, before, revision, cause, withdraws, is_approved=is_approved)


@dataclass(slots=True)
class _Person:
    """What one person's decisions are derived from."""

    vpd: str
    state: PersonState
    facts: Sequence[Fact]
    stored: Dictionary[tuple[str, str], StoredDecision]
    presumption: Presumption

    @property
    def catalogue(self) -> Catalogue:
        return self.presumption.catalogue


def _describe_source(
    key: PersonKey, person: _Person, decided: Dictionary[tuple[str, str], Decision], day: date
) -> TrainingSource:
    facts = respell_certifications(person.facts, person.catalogue)
    completions = read_lms_records(facts, day).live
    return TrainingSource("-".join(key), list(decided.values()), completions, person.catalogue, person.state.recalls)


async def _save_changes(uow: UnitOfWork, changes: _Changes, states: Dictionary[PersonKey, PersonState]) -> None:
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


def all_decisions(stored: Dictionary[tuple[str, str], StoredDecision]) -> dict[tuple[str, str], Decision]:
    """Return the decisions to derive the next ones from, including removed ones."""
    decisions = {}
    for identity, entry in stored.items():
        decision = _as_unseen(entry.decision) if entry.is_withdrawn_from_esr else entry.decision
        decisions[identity] = note_copy_status(decision, entry.copy_status, entry.revision)
    return decisions


def _stop_unconfirmed(
    stored: Dictionary[tuple[str, str], StoredDecision], catalogue: Catalogue, *, is_planning: bool
) -> dict[tuple[str, str], Decision]:
    """Return as never sent the completions that wait for a plan or an approval, under a mapping that is in doubt."""
    definitions = [(row, catalogue.definition_for(row)) for row in catalogue.unconfirmed]
    doubted = {(row.certification, found.competence_id) for row, found in definitions if found}
    stopped = {}
    for identity, entry in stored.items():
        decision = entry.decision
        is_waiting = is_planning or (entry.copy_status is not None and entry.copy_status.hold == "held")
        is_unsent = decision.verdict == "to_esr" and not (entry.answer or decision.provenance.seen_in_esr)
        if is_waiting and is_unsent and (decision.certification, decision.competence_id) in doubted:
            stopped[identity] = replace(decision, verdict="removed", why=UNSENT)
    return stopped


def list_refusals(stored: Dictionary[tuple[str, str], StoredDecision]) -> dict[str, str]:
    """Return the items whose content ESR refused, by decision key."""
    return {entry.decision.key: entry.refusal for entry in stored.values() if entry.refusal}


def _as_unseen(decision: Decision) -> Decision:
    """Forget that ESR has shown a completion, so that its absence is not taken for someone else's change."""
    was_seen = decision.provenance.seen_in_esr
    provenance = replace(decision.provenance, seen_in_esr=False, seen_before_withdrawal=was_seen)
    return replace(decision, provenance=provenance)


def active_decisions(stored: Dictionary[tuple[str, str], StoredDecision]) -> dict[tuple[str, str], Decision]:
    """Return the decisions that have not been removed."""
    return {identity: entry.decision for identity, entry in stored.items() if entry.decision.verdict != "removed"}


def _apply_decisions(
    publisher: _Publisher,
    decided: Dictionary[tuple[str, str], Decision],
    stored: Dictionary[tuple[str, str], StoredDecision],
) -> None:
    """Publish the differences between one person's stored and new decisions, and note them for storing."""
    uow, key, cause, changes = publisher.uow, publisher.key, publisher.cause, publisher.changes
    active = active_decisions(stored)
    for identity, decision in decided.items():
        changes.changed += _apply_decision(publisher, decision, stored.get(identity))
        if decision.why == "unmapped":
            changes.unmapped.setdefault((key[0], decision.competence_name), cause)
    mirrored = {decision.mirror_key for decision in decided.values() if decision.verdict == "mirror"}
    for identity, decision in active.items():
        revision = stored[identity].revision + 1
        if decision.verdict == "mirror" and decision.mirror_key not in mirrored:
            publish_ended_mirror(uow, key, decision, revision, cause)
        if identity not in decided:
            changes.removed.append((key, decision))
            publisher.publish(None, decision, revision, _withdrawal_cause(decision, decided) or cause)
            _supersede_parked_line(uow, key[0], decision)
    review_on = _next_review(decided.values())
    if review_on != _next_review(active.values()):
        changes.reviews[key] = review_on


def _next_review(decisions: Iterable[Decision]) -> date | None:
    days = [decision.provenance.review_on for decision in decisions if decision.provenance.review_on]
    return date.fromisoformat(min(days)) if days else None


def _withdrawal_cause(removed: Decision, decided: Dictionary[tuple[str, str], Decision]) -> Cause | None:
    """Return the LMS file that withdrew a completion, if that is why the decision was removed."""
    for decision in decided.values():
        is_same = (decision.certification, decision.provenance.day) == (removed.certification, removed.achieved_on)
        if decision.verdict == "withdrawn" and removed.source == "lms" and is_same:
            return Cause("lms", decision.version.file, decision.version.file_no)
    return None


async def _publish_missing_mappings(uow: UnitOfWork, unmapped: Dictionary[tuple[str, str], Cause]) -> None:
    """Publish one event per competence that people hold and no mapping covers. Counts come from the API."""
    for vpd, name in await queue.record_unmapped(uow.connection, unmapped):
        uow.emit(MappingMissing(vpd=vpd, cause=unmapped[vpd, name], kind="competence", name=name), "competence", name)


def _apply_decision(
    publisher: _Publisher, decision: Decision, stored: StoredDecision | None
) -> list[tuple[PersonKey, StoredDecision]]:
    """Publish a decision and record its line's outcome. Return it for storing if it is new or changed."""
    uow, key = publisher.uow, publisher.key
    outcome = line_outcome(decision)
    line = (key[0], decision.version.file, decision.version.line)
    before = stored.decision if stored and stored.decision.verdict != "removed" else None
    if before is not None and _repeats_parked_row(decision, before):
        uow.set_outcome(*line, Fate.UNCHANGED)
        return []
    if outcome is not None and (before != decision or uow.has_outcome(*line)):
        uow.set_outcome(*line, outcome)
    if before is not None and before.verdict.startswith("parked"):
        if outcome is None and before.version == decision.version:
            uow.set_outcome(*line, Fate.APPLIED)
        elif before.version != decision.version:
            _supersede_parked_line(uow, key[0], before)
    if stored is not None and before == decision:
        return []
    revision = stored.revision if stored else 0
    has_changed = before is None or before.content != decision.content or _has_news_of_copies(decision, before)
    if has_changed or (stored is not None and _has_news_for_hold(decision, stored)):
        revision += 1
        publisher.publish(decision, before, revision, publisher.cause)
    return [(key, StoredDecision(decision, revision))]


def _repeats_parked_row(decision: Decision, before: Decision) -> bool:
    """Whether an export has repeated a row whose person is unknown. Its first line goes on waiting, and so ages."""
    is_parked_row = decision.source == "lms" and decision.verdict == "parked_person"
    return is_parked_row and decision.content == before.content and decision.version.order > before.version.order


def _has_news_for_hold(decision: Decision, stored: StoredDecision) -> bool:
    """Whether its doubt, or the trust's choice, changed before ESR got it. Afterwards, a revision could resend it."""
    if decision.verdict != "to_esr" or (stored.answer and not stored.is_withdrawn_from_esr):
        return False
    new, old = decision.provenance, stored.decision.provenance
    return new.is_doubted != old.is_doubted or new.is_kept_back != old.is_kept_back


def _has_news_of_copies(decision: Decision, before: Decision) -> bool:
    """Whether copies must leave the LMS or last longer, or ESR may now load a completion that it turned down."""
    new, old = decision.provenance, before.provenance
    # A period had cut the copy short of ESR's Date To, and has been corrected.
    was_cut_short = "" < old.valid_until < decision.expires_on
    is_restored = decision.verdict == "certification" and was_cut_short and not new.valid_until
    return is_restored or not set(new.retired) <= set(old.retired) or new.newer_removed > old.newer_removed


def _supersede_parked_line(uow: UnitOfWork, vpd: str, before: Decision) -> None:
    """Mark a parked line as superseded by a newer record or a deletion."""
    if before.verdict.startswith("parked"):
        uow.set_outcome(vpd, before.version.file, before.version.line, Fate.SUPERSEDED)


def _latest_cause(cause: Cause, facts: Sequence[Fact]) -> Cause:
    """Return the barrier for a person's decisions: the newest ESR file that they derive from."""
    version = newest([fact for fact in facts if fact.entity not in LMS_ENTITIES])
    return cause if cause.file_no >= version.file_no else Cause("feed", version.file, version.file_no)
