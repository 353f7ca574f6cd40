"""Finds the people whom a batch of records affects, and keeps the transactions that derive them small."""

from collections import defaultdict
from collections.abc import Collection, Container, Iterable, Mapping, Sequence
from typing import Final

from services.competency.training.derivation.deriver import PEOPLE_IN_MEMORY, DecisionDeriver
from services.competency.training.store import queue
from services.competency.training.store.people import PersonKey
from services.competency.training.translation.catalogue import Catalogue
from shared import events
from shared.db.changed_facts import select_changed_facts
from shared.db.facts import FactStore, StoreResult
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.esr.translation.vocabulary import MISREAD_NAME
from shared.events import Cause
from shared.events.terms import NO_CAUSE
from shared.facts import Fact
from shared.records import Batch, Record

HISTORIES_PER_TRANSACTION: Final = 200
"""A change of a person or a definition may publish a whole history, which stays in memory until it is committed."""


class AffectedPeople:
    """Chooses whom a handler derives."""

    def __init__(self, work: UnitOfWorkFactory, facts: FactStore, deriver: DecisionDeriver) -> None:
        self._work = work
        self._facts = facts
        self._deriver = deriver

    async def derive_excess(self, affected: Mapping[PersonKey, Cause]) -> dict[PersonKey, Cause]:
        """Derive the people for whom the caller's transaction has no room, and return the others.

        The caller commits last, so its messages count as handled only when everyone has been derived.
        """
        remaining = sorted(affected)
        while len(remaining) > HISTORIES_PER_TRANSACTION:
            part = {key: affected[key] for key in remaining[:HISTORIES_PER_TRANSACTION]}
            del remaining[:HISTORIES_PER_TRANSACTION]
            async with self._work.unit() as uow:
                rules = await self._deriver.lock_mappings(uow, {vpd for vpd, _ in part})
                await self._deriver.derive_people(uow, rules, part)
        return {key: affected[key] for key in remaining}

    async def note_local_passes(self, learners: Collection[PersonKey]) -> set[PersonKey]:
        """Account for new work in local courses, which is most of a night's news. Return those who must be derived."""
        ordered = sorted(learners)
        remaining = set()
        for start in range(0, len(ordered), PEOPLE_IN_MEMORY):
            part = ordered[start : start + PEOPLE_IN_MEMORY]
            async with self._work.unit() as uow:
                rules = await self._deriver.lock_mappings(uow, {vpd for vpd, _ in part})
                remaining |= await self._deriver.note_local_passes(uow, rules, part)
        return remaining

    async def find_redefined_holders(self, batch: Batch, stored: Sequence[StoreResult]) -> dict[PersonKey, Cause]:
        """Return everyone who holds a competence whose definition is new, changed or corrected."""
        if not any(fact.entity == "competence" for _, fact in batch.facts):
            return {}
        definitions: dict[str, list[Record]] = defaultdict(list)
        async with self._work.reading() as connection:
            for record, fact in await select_changed_facts(connection, self._work.ledger, batch, stored):
                if fact.entity == "competence":
                    definitions[fact.vpd].append(record)
        for record, fact in batch.facts:
            if MISREAD_NAME in record.fields:  # its earlier periods have gone, even if it is otherwise the same
                definitions[fact.vpd].append(record)
        holders: dict[PersonKey, Cause] = {}
        for vpd, changed in definitions.items():
            async with self._work.unit() as uow:
                rules = await self._deriver.lock_mappings(uow, [vpd])
                catalogue = await self._deriver.load_catalogue(uow, vpd, rules[vpd].mappings)
                holders |= dict.fromkeys(await _find_holders(uow, vpd, changed, catalogue), _cause(changed))
        return holders

    async def find_for_batch(
        self,
        uow: UnitOfWork,
        batch: Batch,
        changed_facts: Sequence[tuple[Record, Fact]],
        holders: Mapping[PersonKey, Cause],
    ) -> dict[PersonKey, Cause]:
        """Return ``holders`` and the people this batch affects, each with the cause to use if no fact names a file."""
        affected = {(fact.vpd, fact.owner): NO_CAUSE for _, fact in changed_facts if fact.owner}
        affected |= {(fact.vpd, fact.owner): NO_CAUSE for _, fact in batch.facts if _is_news_when_repeated(fact)}
        # An unchanged completion matters if it takes back a correction of itself.
        others = {(fact.vpd, fact.owner) for _, fact in batch.facts if fact.entity == "completion"} - affected.keys()
        if others:
            affected |= dict.fromkeys(await queue.find_with_repeated_references(uow.connection, others), NO_CAUSE)
        affected.update(holders)
        deleted_owners = await self._facts.find_owners(uow.connection, [deletion for _, deletion in batch.deletions])
        for owner in set[PersonKey]().union(*deleted_owners.values()):
            affected[owner] = _cause([record for record, _ in batch.deletions])
        self._publish_unseen_deletions(uow, batch, deleted_owners)
        return affected

    def _publish_unseen_deletions(self, uow: UnitOfWork, batch: Batch, known: Container[tuple[str, str, str]]) -> None:
        """Publish the deletions of unknown elements.

        An ESR that does not echo what the bridge loaded may still report that its administrator deleted it.
        """
        for record, deletion in batch.deletions:
            is_followed = deletion.entity == "competency_element" and deletion.vpd in self._deriver.with_own_profile
            if is_followed and (deletion.vpd, deletion.entity, deletion.key) not in known:
                event = events.UnseenRecordDeleted(vpd=deletion.vpd, cause=_cause([record]), record_id=deletion.key)
                uow.emit(event, deletion.key, record.version.file_no)


def _cause(changed: Sequence[Record]) -> Cause:
    version = max((record.version for record in changed), key=lambda candidate: candidate.order)
    return Cause("feed", version.file, version.file_no)


def _is_news_when_repeated(fact: Fact) -> bool:
    """Whether a fact overrules those between it and its last time, as when a completion is removed once more.

    ``ingest`` leaves out the rows of a report that have not changed.
    """
    return fact.entity == "certification" or (fact.entity == "completion" and bool(fact.data.get("withdrawn")))


async def _find_holders(
    uow: UnitOfWork, vpd: str, definitions: Sequence[Record], catalogue: Catalogue
) -> Iterable[PersonKey]:
    """Return the people who have these competences, under any name, or a certification mapped to one."""
    names: set[str] = set()
    for definition in definitions:
        names |= {definition.fields["competence_id"], definition.fields["competence_name"]}
    for known in catalogue.definitions.values():
        if known.competence_id in names:
            names.update(known.all_names)
    certifications = [
        row.certification for row in catalogue.mapping_set.mappings if {row.competence_id, row.competence} & names
    ]
    return await queue.find_affected(uow.connection, vpd, sorted(names), certifications)
