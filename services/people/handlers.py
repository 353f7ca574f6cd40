"""Message handlers: store records as facts, then derive from them; see ``deriver``.

Facts are committed first and derived in a second transaction. A crash in between loses nothing, because the
unacknowledged messages are redelivered.
"""

from collections.abc import Mapping, Sequence
from typing import Final

from sqlalchemy.ext.asyncio import AsyncConnection

from services.people import org_units, store
from services.people.derivation import non_staff
from services.people.derivation.result import DerivationRules
from services.people.derivation.slices import POST_ENTITY, UNMATCHED_ENTITY
from services.people.deriver import PersonDeriver
from services.people.duplicates import references
from services.people.duplicates.pairs import pair_key
from services.people.links.merging import merge_misread
from services.people.org_units import OrgUnitKey
from services.people.posts import joining
from services.people.record_parsing import parse_deletion, parse_fact
from services.people.schema import ORG_UNIT_COLUMNS, SCHEMA
from services.people.scope_reviewer import HAS_DUE_REVIEW, ScopeReviewer
from services.people.store import PersonKey
from shared import records
from shared.accounting import Fate
from shared.config import BridgeConfig
from shared.db.changed_facts import select_changed_facts
from shared.db.conditions import ALWAYS, any_of, check_condition, has_rows
from shared.db.facts import FactStore
from shared.db.sequencing.sequencer import has_old_counters
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.esr.translation.vocabulary import MISREAD_OWNER
from shared.events import Cause
from shared.events.terms import NO_CAUSE
from shared.facts import Deletion, Fact
from shared.messaging.message import Message
from shared.records import Batch, Record

Owners = Mapping[tuple[str, str, str], set[PersonKey]]
"""The owners of facts, by trust, entity and key."""

QUEUE: Final = "people.records"
BUNDLES_QUEUE: Final = "people.bundles"

REDERIVE_BATCH_SIZE: Final = 500
"""People or org units re-derived in one transaction of the daily tick."""


_HAS_DUE: Final = any_of(
    has_rows("people.hierarchy", "due <= :today"),
    has_rows("people.people", "due <= :today"),
    has_rows("people.again"),
    HAS_DUE_REVIEW,
)
HAS_DAILY_WORK: Final = any_of(_HAS_DUE, has_old_counters("people"))


class PeopleHandlers:
    """Message handlers and daily tick of the ``people`` service."""

    def __init__(self, work: UnitOfWorkFactory, config: BridgeConfig) -> None:
        self._work = work
        self._facts = FactStore(SCHEMA)
        self.deriver = PersonDeriver(work, config, self._facts)
        self._scope = ScopeReviewer(work, self.deriver)

    async def on_records(self, messages: Sequence[Message]) -> None:
        """Store a batch of records, then derive the affected people and org units."""
        await self.deriver.sync_settings()
        batch = records.sort_out(messages, parse_fact, parse_deletion)
        async with self._work.reading() as connection:
            erased = await joining.join_batch(connection, batch)
            former = await self._assignment_owners(connection, batch.facts)
        stored = await self._facts.commit(self._work.engine, batch, store.enqueue_former_owners, _prepare_batch)
        async with self._work.unit() as uow:
            changed_facts = await select_changed_facts(uow.connection, self._work.ledger, batch, stored)
            affected = await self._find_affected_people(uow, batch, changed_facts, former)
            rules = await self.deriver.lock_rules(uow, [vpd for vpd, _ in affected])
            await self.deriver.update_org_units(uow, _affected_org_units(batch, changed_facts))
            await self._merge_misread(uow, rules, batch, affected)
            await self.deriver.update_people(uow, rules, affected)
            for (record, fact), result in zip(batch.facts, stored, strict=True):
                is_waiting = fact.entity == UNMATCHED_ENTITY and result.fate is not Fate.SUPERSEDED
                uow.set_record_outcome(record.message, Fate.PARKED_PERSON_UNKNOWN if is_waiting else result.fate)
            for record in erased:
                uow.set_record_outcome(record.message, Fate.SUPERSEDED)
            for record, _ in batch.deletions:
                uow.set_record_outcome(record.message, Fate.APPLIED)
            for replaced in batch.replaced_lines:
                uow.set_outcome(*replaced, Fate.SUPERSEDED)
            for message, error in batch.faulty:
                uow.dead_letter(message, QUEUE, error)

    async def settle_scope(self, vpd: str, file_no: int) -> None:
        """Make the changes of scope that have waited for one of ESR's files to be complete."""
        is_restricted = await self._scope.note_file(vpd, file_no)
        while is_restricted and await self.tick(vpd):
            pass

    def get_tick_condition(self) -> str:
        """Return the SQL condition under which ``tick`` has something to do."""
        if not self.deriver.are_settings_synced:
            return ALWAYS
        return _HAS_DUE

    async def tick(self, vpd: str = "") -> int:
        """Re-derive a batch of due and queued items for one trust or all, or else review scope. Return their number."""
        await self.deriver.sync_settings()
        day = self._work.clock.today()
        async with self._work.reading() as connection:
            if not await check_condition(connection, _HAS_DUE, self._work.clock.now()):
                return 0
            items = await org_units.list_due_items(connection, day, REDERIVE_BATCH_SIZE, vpd)
            keys = await store.list_due(connection, day, REDERIVE_BATCH_SIZE, vpd)
            waiting = await store.list_queued(connection, REDERIVE_BATCH_SIZE, vpd)
        if items:
            async with self._work.unit() as uow:
                await self.deriver.update_org_units(uow, dict.fromkeys(items, NO_CAUSE))
        if keys or waiting:
            async with self._work.unit() as uow:
                rules = await self.deriver.lock_rules(uow, [vpd for vpd, _ in (*keys, *waiting)])
                causes = dict.fromkeys(keys, NO_CAUSE) | await store.claim(uow.connection, waiting)
                await self.deriver.update_people(uow, rules, causes)
        return len(items) + len(keys) + len(waiting) or await self._scope.run(vpd)

    async def _merge_misread(
        self, uow: UnitOfWork, rules: Mapping[str, DerivationRules], batch: Batch, affected: dict[PersonKey, Cause]
    ) -> None:
        """Let people whose ID is corrected keep their account and training, and add their old IDs to ``affected``."""
        keys = set()
        for record, fact in batch.facts:
            if misread_id := record.fields.get(MISREAD_OWNER):
                keys.add(pair_key(fact.vpd, fact.owner, misread_id))
                affected[fact.vpd, misread_id] = Cause("feed", fact.version.file, fact.version.file_no)
        if keys:
            await self.deriver.lock_people(uow, rules, affected)
            await merge_misread(uow, keys, self._work.clock.now())

    async def _assignment_owners(self, connection: AsyncConnection, facts: Sequence[tuple[Record, Fact]]) -> Owners:
        """Return the owners of assignments, which a correction may move to another person.

        Called before and after committing the facts, because another replica may commit in between.
        """
        assignments = [fact for _, fact in facts if fact.entity in ("assignment", POST_ENTITY)]
        return await self._facts.find_owners(connection, assignments)

    async def _find_affected_people(
        self, uow: UnitOfWork, batch: Batch, changed_facts: Sequence[tuple[Record, Fact]], former: Owners
    ) -> dict[PersonKey, Cause]:
        """Return the people this batch affects, each with the newest file that removed one of their facts.

        ``changed_facts`` excludes repeats. ``former`` holds the assignments' previous owners.
        """
        causes = {(fact.vpd, fact.owner): NO_CAUSE for _, fact in changed_facts if fact.owner}
        # A repeated row may undo what another list has changed since.
        causes |= {(fact.vpd, fact.owner): NO_CAUSE for _, fact in batch.facts if fact.entity == non_staff.ENTITY}
        newest = _newest_files(batch)
        for key, current_owners in (await self._assignment_owners(uow.connection, changed_facts)).items():
            for owner in current_owners | former.get(key, set()):
                causes.setdefault(owner, newest[owner[0]])
        deleted_owners = await self._facts.find_owners(uow.connection, [deletion for _, deletion in batch.deletions])
        for owner in set[PersonKey]().union(*deleted_owners.values()):
            causes[owner] = newest[owner[0]]
        return causes


async def _prepare_batch(connection: AsyncConnection, batch: Batch) -> None:
    await references.normalise_references(connection, batch)
    facts = [fact for _, fact in batch.facts]
    await org_units.keep_versions(connection, [*facts, *(deletion for _, deletion in batch.deletions)])


def _newest_files(batch: Batch) -> dict[str, Cause]:
    """Return the newest file of a batch for each trust."""
    causes: dict[str, Cause] = {}
    for record, _ in (*batch.facts, *batch.deletions):
        message = record.message
        if message.file_no >= causes.get(message.vpd, NO_CAUSE).file_no:
            causes[message.vpd] = Cause(message.stream or "feed", message.file, message.file_no)
    return causes


def _affected_org_units(batch: Batch, changed_facts: Sequence[tuple[Record, Fact]]) -> dict[OrgUnitKey, Cause]:
    """Return the positions and organisations that a batch changes, each with its newest file."""
    causes: dict[OrgUnitKey, Cause] = {}
    changes: list[Fact | Deletion] = [
        *(fact for _, fact in changed_facts),
        *(deletion for _, deletion in batch.deletions),
    ]
    for change in changes:
        if change.entity in ORG_UNIT_COLUMNS:
            key, version = (change.vpd, change.entity, change.key), change.version
            if version.file_no >= causes.get(key, NO_CAUSE).file_no:
                causes[key] = Cause("feed", version.file, version.file_no)
    return causes
