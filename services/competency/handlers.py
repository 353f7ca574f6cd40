"""Message handlers: store records and events as facts, derive decisions and publish the changes.

Facts are committed before deriving, so if two replicas each receive half of the relevant facts, the later one sees them
all.
"""

from __future__ import annotations

from collections.abc import Sequence
from datetime import date
from functools import cached_property, partial
from typing import TYPE_CHECKING, Final

from services.competency.reporting.compliance.store import staff as compliance
from services.competency.reporting.lms_assignments import store as lms_assignments
from services.competency.reporting.month_closing.store.reports import save_reports
from services.competency.reporting.requirement_changes import store as watch
from services.competency.training.derivation import reinstatement
from services.competency.training.derivation.affected_people import AffectedPeople
from services.competency.training.derivation.corrected_rows import may_correct_rows, withdraw_corrected
from services.competency.training.derivation.deriver import DecisionDeriver
from services.competency.training.derivation.record_parsing import (
    add_misread_elements,
    add_named_deletions,
    drop_repeated_definitions,
    list_unreadable_periods,
    parse_deletion,
    parse_fact,
)
from services.competency.training.employee_numbers.joining import join_batch, join_waiting
from services.competency.training.employee_numbers.store import HAS_NEW_HOLDERS, remember_changes
from services.competency.training.full_file_check.comparer import FullFileComparer
from services.competency.training.full_file_check.omissions import delete_omitted
from services.competency.training.mappings.commands import MappingCommands
from services.competency.training.sharing import store as sharing
from services.competency.training.store import (
    copy_statuses,
    esr_confirmations,
    lms_certifications,
    mapping_versions,
    queue,
)
from services.competency.training.store import people as store
from services.competency.training.store.definitions import (
    remember_definitions,
)
from services.competency.training.store.people import PersonKey
from services.competency.training.translation.catalogue import competence_names
from services.competency.training.uploads.verifier import UploadVerifier
from services.competency.versioning.store import MAPPINGS, REQUIREMENTS
from shared import events, records
from shared.accounting import Fate
from shared.config import BridgeConfig
from shared.db.changed_facts import select_changed_facts
from shared.db.conditions import ALWAYS, any_of, check_conditions
from shared.db.engine import autocommit
from shared.db.facts import FactStore
from shared.db.sequencing.sequencer import has_old_counters
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.events import Cause
from shared.events.terms import NO_CAUSE
from shared.messaging.message import Message
from shared.platform.erasure.screening import ERASED_OUTCOME
from shared.records import Batch

if TYPE_CHECKING:
    from services.competency.reporting.requirement_editing.commands import RequirementCommands

RECORDS_QUEUE: Final = "competency.records"
BUNDLES_QUEUE: Final = "competency.bundles"
EVENTS_QUEUE: Final = "competency.events"

REDERIVE_BATCH_SIZE: Final = 500
"""Queued people re-derived in one transaction."""


_HAS_DUE: Final = any_of(sharing.HAS_UPDATES, MAPPINGS.has_due, queue.HAS_QUEUED, HAS_NEW_HOLDERS)
_HAS_REVIEWS: Final = any_of(queue.HAS_REVIEWS, REQUIREMENTS.has_due)
HAS_DAILY_WORK: Final = any_of(
    _HAS_DUE,
    _HAS_REVIEWS,
    has_old_counters(store.SCHEMA),
    lms_assignments.HAS_OLD_HISTORY,
    mapping_versions.HAS_APPROVED,
)


class CompetencyHandlers:
    """Message handlers of the ``competency`` service."""

    def __init__(self, work: UnitOfWorkFactory, config: BridgeConfig) -> None:
        self._work = work
        self._facts = FactStore(store.SCHEMA)
        self.deriver = DecisionDeriver(config, self._facts, work.clock)
        self._affected = AffectedPeople(work, self._facts, self.deriver)
        self.mapping_commands = MappingCommands(work, self.deriver)
        self._config = config
        self.comparer = FullFileComparer(work, config.trusts)
        self.uploads = UploadVerifier(work, self.deriver, config.trusts)
        self._to_configure = {trust.vpd for trust in config.trusts}
        self._reviewed_on: date | None = None

    @cached_property
    def requirement_commands(self) -> RequirementCommands:
        """The commands on requirements, which most runs never load."""
        from services.competency.reporting.requirement_editing.commands import RequirementCommands  # noqa: PLC0415

        return RequirementCommands(self._work, self._config)

    async def on_records(self, messages: Sequence[Message]) -> None:
        """Store definitions, elements and completions, then derive decisions for the affected people."""
        await self._configure()
        batch = records.sort_out(messages, partial(parse_fact, today=self._work.clock.today()), parse_deletion)
        drop_repeated_definitions(batch)
        add_named_deletions(batch)
        add_misread_elements(batch)
        erased = await join_batch(self._work, batch)
        remember = partial(remember_definitions, today=self._work.clock.today())
        stored = await self._facts.commit(self._work.engine, batch, queue.enqueue_people, remember)
        for vpd in sorted({fact.vpd for _, fact in batch.facts if fact.entity == "competence"}):
            await self.mapping_commands.draft_successors(vpd)
        holders = await self._affected.find_redefined_holders(batch, stored)
        holders = await self._affected.derive_excess(holders)
        async with self._work.unit() as uow:
            for (record, _), result in zip(batch.facts, stored, strict=True):
                uow.set_record_outcome(record.message, result.fate)
            for record, _ in batch.deletions:
                uow.set_record_outcome(record.message, Fate.APPLIED)
            for record in erased:
                uow.set_record_outcome(record.message, ERASED_OUTCOME)
            for replaced in batch.replaced_lines:
                uow.set_outcome(*replaced, Fate.SUPERSEDED)
            changed_facts = await select_changed_facts(uow.connection, self._work.ledger, batch, stored)
            rules = await self.deriver.lock_mappings(uow, _trusts(batch))
            affected = await self._affected.find_for_batch(uow, batch, changed_facts, holders)
            await self.deriver.derive_people(uow, rules, affected)
            for message, error in (*batch.faulty, *list_unreadable_periods(batch)):
                uow.dead_letter(message, RECORDS_QUEUE, error)

    async def on_events(self, messages: Sequence[Message]) -> None:
        """Store people's states, rejected withdrawals and ESR's confirmations, and derive the people affected."""
        await self._configure()
        received = [events.decode(message.type, message.body) for message in messages]
        listings = [event for event in received if isinstance(event, events.CertificationsListed)]
        if listings:
            await self._on_certifications_listed(listings)
        await self._end_outdated(received)
        learners = await self._save_lms_assignments(received)
        reinstated = await self._save_rejections(received)
        await self._save_org_units(received)
        changed = await self._save_people(received)
        answered = await self._save_confirmations(received)
        stopped = await self._save_copy_statuses(received)
        affected = dict.fromkeys(answered | reinstated | stopped, NO_CAUSE) | changed
        learners = await self._affected.note_local_passes(learners - affected.keys())
        affected = await self._affected.derive_excess(dict.fromkeys(learners, NO_CAUSE) | affected)
        async with self._work.unit() as uow:
            rules = await self.deriver.lock_mappings(uow, {vpd for vpd, _ in affected}) if affected else {}
            await self.deriver.derive_people(uow, rules, affected)
            await self.uploads.on_events(uow, received)
            await watch.record_files(uow.connection, received, self._work.clock.today())
            await self.comparer.on_events(uow, messages, received)
        await save_reports(self._work.engine, received, self._work.clock.today())

    async def dead_letter_event(self, message: Message, queue: str, error: Exception) -> None:
        """Dead-letter an event that failed permanently, so that it does not block comparisons."""
        await self.comparer.barrier.dead_letter(self._work, message, queue, error)

    def get_tick_condition(self) -> str:
        """Return the SQL condition under which ``tick`` has something to do."""
        if self._to_configure or self._reviewed_on != self._work.clock.today():
            return ALWAYS
        return _HAS_DUE

    async def tick(self, vpd: str = "") -> int:
        """Activate changed or scheduled mappings, then re-derive a batch of queued people.

        Covers one trust, or all if ``vpd`` is empty. Returns the number of items processed.
        """
        configured = await self._configure()
        today = self._work.clock.today()
        async with self._work.reading() as connection:
            holds = await check_conditions(
                connection, (_HAS_DUE, _HAS_REVIEWS, HAS_NEW_HOLDERS), self._work.clock.now()
            )
        is_new_day = self._reviewed_on != today
        has_reviews = is_new_day and holds[_HAS_REVIEWS]
        if has_reviews:
            await self._start_reviews(today)
        if is_new_day:
            self._reviewed_on = today
            self._to_configure |= self.mapping_commands.with_refused_edit
        if not (has_reviews or holds[_HAS_DUE]):
            return configured
        joined = await join_waiting(self._work, self.deriver) if holds[HAS_NEW_HOLDERS] else 0
        await self._queue_shared_updates()
        async with self._work.reading() as connection:
            trusts = [
                trust_vpd for trust_vpd in await MAPPINGS.list_due_trusts(connection, today) if vpd in ("", trust_vpd)
            ]
            waiting = await queue.list_queued(connection, REDERIVE_BATCH_SIZE, vpd)
        for trust_vpd in trusts:
            await self.mapping_commands.activate_scheduled(trust_vpd)
        if waiting:
            async with self._work.unit() as uow:
                rules = await self.deriver.lock_mappings(uow, {vpd for vpd, _ in waiting})
                taken = await queue.claim(uow.connection, waiting)
                await self.deriver.derive_people(uow, rules, dict.fromkeys(taken, NO_CAUSE))
        return configured + joined + len(trusts) + len(waiting)

    async def prune(self, vpd: str) -> None:
        """Delete data that a trust no longer needs."""
        await self._work.prune_counters(vpd)
        async with autocommit(self._work.engine) as connection:
            await lms_assignments.prune_history(connection, vpd, self._work.clock.today())
            await mapping_versions.forget_approved(connection, vpd)

    async def _configure(self) -> int:
        """Take on edited settings, before anyone is derived under the old ones. Return how many trusts changed."""
        if not self._to_configure:  # handlers are recreated when settings change
            return 0
        vpds = set(self._to_configure)
        configured = await self.mapping_commands.sync_configured(vpds)
        self._to_configure -= vpds
        return configured

    async def _start_reviews(self, today: date) -> None:
        async with autocommit(self._work.engine) as connection:
            await queue.enqueue_reviews(connection, today)
            with_new_requirements = await REQUIREMENTS.list_due_trusts(connection, today)
        for vpd in with_new_requirements:
            await self.requirement_commands.activate_scheduled(vpd)

    async def _save_rejections(self, received: Sequence[events.Event]) -> set[PersonKey]:
        """Store rejected withdrawals, and return the people whose completions count again."""
        rejections = [event for event in received if isinstance(event, events.WithdrawalRejected)]
        if not rejections:
            return set()
        async with self._work.engine.begin() as connection:
            return await reinstatement.reject_removals(connection, self._facts, rejections)

    async def _save_copy_statuses(self, received: Sequence[events.Event]) -> set[PersonKey]:
        """Store which training is held, rejected or unsent, and return its people."""
        changes = [event for event in received if isinstance(event, events.CopyStatusChanged)]
        if changes:
            async with autocommit(self._work.engine) as connection:
                await copy_statuses.save_statuses(connection, changes)
        return {(event.vpd, event.person_id) for event in changes}

    async def _end_outdated(self, received: Sequence[events.Event]) -> None:
        """End what only a whole file can show to be outdated."""
        for event in received:
            if isinstance(event, events.FileCompleted) and may_correct_rows(event):
                async with self._work.engine.begin() as connection:
                    await withdraw_corrected(connection, event)
            elif isinstance(event, events.CurrentStaffListed):
                async with self._work.engine.begin() as connection:
                    await delete_omitted(connection, event)

    async def _save_org_units(self, received: Sequence[events.Event]) -> None:
        org_units = [event for event in received if isinstance(event, events.HierarchyChanged)]
        if not org_units:
            return
        organisations = [unit for unit in org_units if unit.kind == "organisation"]
        async with self._work.engine.begin() as connection:
            await compliance.upsert_organisations(connection, organisations)
            await compliance.remember_unit_names(connection, org_units, self._work.clock.today())

    async def _save_people(self, received: Sequence[events.Event]) -> dict[PersonKey, Cause]:
        """Store each person's newest state. Return the people whose decisions it may change, with its cause."""
        changes = [event for event in received if isinstance(event, events.PersonEvent)]
        if not changes:
            return {}
        newest: dict[PersonKey, events.PersonEvent] = {}
        for event in changes:
            key = (event.vpd, event.person.person_id)
            if key not in newest or newest[key].person.revision < event.person.revision:
                newest[key] = event
        async with self._work.engine.begin() as connection:
            relevant = await store.select_training_changes(connection, changes)
            await store.upsert_people(connection, newest)
            await remember_changes(connection, changes)
            await compliance.upsert_staff(connection, {key: event.person for key, event in newest.items()})
        return {key: event.cause for key, event in newest.items() if key in relevant}

    async def _save_confirmations(self, received: Sequence[events.Event]) -> set[PersonKey]:
        """Store ESR's confirmations, and return the people whose decisions they may change."""
        confirmations = esr_confirmations.filter_confirmations(received)
        if not confirmations:
            return set()
        async with self._work.engine.begin() as connection:
            await esr_confirmations.save_confirmations(connection, confirmations, self._work.clock.now())
            with_doubts = await esr_confirmations.find_people_with_doubts(connection, confirmations)
        return with_doubts | esr_confirmations.list_affected_people(confirmations)

    async def _save_lms_assignments(self, received: Sequence[events.Event]) -> set[PersonKey]:
        """Store the LMS's assignments, and return the people whose coverage they may change."""
        read_events = [event for event in received if isinstance(event, lms_assignments.ReadEvent)]
        if not read_events:
            return set()
        changes = [event for event in read_events if isinstance(event, events.AssignmentsChanged)]
        async with autocommit(self._work.engine) as connection:
            learners = await store.save_unmappable(connection, changes)
            await lms_assignments.save_events(connection, read_events)
            await lms_assignments.mark_arrived(connection, read_events)
        return learners

    async def _queue_shared_updates(self) -> None:
        async with self._work.reading() as connection:
            if not await sharing.has_updates(connection):
                return
        async with self._work.engine.begin() as connection:
            await self.comparer.barrier.open_ready(connection, self._work.metrics)
        async with self._work.engine.begin() as connection:
            await queue.enqueue_people(connection, await sharing.claim_updates(connection))

    async def _on_certifications_listed(self, listings: Sequence[events.CertificationsListed]) -> None:
        """Store the LMS's certifications and queue the people affected by changed renewal terms."""
        async with self._work.unit() as uow:
            rules = await self.deriver.lock_mappings(uow, {listing.vpd for listing in listings})
            for vpd, changed in (await lms_certifications.save_listings(uow.connection, listings)).items():
                rows = [row for row in rules[vpd].mappings.mappings if row.certification in changed]
                names = competence_names(rows, await self.deriver.load_catalogue(uow, vpd, rules[vpd].mappings))
                await queue.enqueue(uow.connection, vpd, names, [row.certification for row in rows])
        self._to_configure |= self.mapping_commands.with_refused_edit
        # The settings may already have a certification's new ID number.
        renamed = {listing.vpd for listing in listings if any(item.renamed_to for item in listing.certifications)}
        for vpd in sorted(renamed & {trust.vpd for trust in self._config.trusts}):
            await self.mapping_commands.follow_idnumbers(vpd)
            self._to_configure.add(vpd)


def _trusts(batch: Batch) -> set[str]:
    return {record.message.vpd for record, _ in (*batch.facts, *batch.deletions)}
