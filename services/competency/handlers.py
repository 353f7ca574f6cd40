"""Message handlers: store records and events as facts, derive decisions and publish the changes.

Facts are committed before deriving, so if two replicas each receive half of the relevant facts, the later one sees them
all.
"""

from collections import defaultdict
from collections.abc import Sequence
from functools import partial
from typing import Final

from services.competency import answers, queue, store
from services.competency.comparison.round import Comparing
from services.competency.compliance import store as compliance
from services.competency.deriver import NO_CAUSE, Deriver, Mappings
from services.competency.mappings import listed, versions
from services.competency.mappings.desk import MappingDesk
from services.competency.meaning.catalogue import names_of
from services.competency.reading import deletion_of, fact_of
from services.competency.store import PersonKey
from services.competency.uploads.round import Uploads
from shared import events, records
from shared.accounting import Fate
from shared.config import BridgeConfig
from shared.db.facts import FactStore
from shared.db.news import news
from shared.db.unit import Unit, Work
from shared.events import Cause
from shared.facts import Fact
from shared.messaging.message import Message
from shared.records import Batch, Record

RECORDS_QUEUE: Final = "competency.records"
BUNDLES_QUEUE: Final = "competency.bundles"
EVENTS_QUEUE: Final = "competency.events"

TICK_PEOPLE: Final = 500
"""People re-derived in one transaction."""


class CompetencyHandlers:
    """Message handlers of the ``competency`` service."""

    def __init__(self, work: Work, config: BridgeConfig) -> None:
        self._work = work
        self._facts = FactStore(store.SCHEMA)
        self.deriver = Deriver(config, self._facts, work.clock)
        self.desk = MappingDesk(work, self.deriver, self._facts)
        self.comparing = Comparing(work)
        self.uploads = Uploads(work, self.deriver, config.trusts)
        self._to_configure = {trust.vpd for trust in config.trusts}

    async def on_records(self, messages: Sequence[Message]) -> None:
        """Store definitions, elements and completions, then derive decisions for the affected people."""
        batch = records.sort_out(messages, partial(fact_of, today=self._work.clock.today()), deletion_of)
        stored = await self._facts.commit(self._work.engine, batch, queue.enqueue_people)
        for vpd in sorted({fact.vpd for _, fact in batch.facts if fact.entity == "competence"}):
            await self.desk.propose(vpd)
        async with self._work.unit() as unit:
            for (record, _), one in zip(batch.facts, stored, strict=True):
                unit.settle_record(record.message, one.fate)
            for record, _ in batch.deletions:
                unit.settle_record(record.message, Fate.APPLIED)
            told = await news(unit.connection, self._work.ledger, batch, stored)
            mappings = await self.deriver.hold(unit, _trusts(batch))
            await self.deriver.people(unit, mappings, await self._concerned(unit, mappings, batch, told))
            for message, fault in batch.faulty:
                unit.dead_letter(message, RECORDS_QUEUE, fault)

    async def on_events(self, messages: Sequence[Message]) -> None:
        """Store people's states and ESR's confirmations, then process records parked for those people."""
        people: dict[PersonKey, events.PersonEvent] = {}
        heard = [events.decode(one.type, one.body) for one in messages if one.type in events.TYPES]
        if lists := [one for one in heard if isinstance(one, events.CertificationsListed)]:
            await self._on_listed(lists)
        for event in heard:
            if isinstance(event, events.PersonEvent):
                key = (event.vpd, event.person.person_id)
                if key not in people or people[key].person.revision < event.person.revision:
                    people[key] = event
        if people:
            async with self._work.engine.begin() as connection:
                await store.learn(connection, {key: event.person for key, event in people.items()})
                await compliance.learn(connection, {key: event.person for key, event in people.items()})
        async with self._work.unit() as unit:
            mappings = await self.deriver.hold(unit, {vpd for vpd, _ in people}) if people else {}
            await self.deriver.people(unit, mappings, {key: event.cause for key, event in people.items()})
            await answers.note(unit.connection, answers.among(heard), self._work.clock.now())
            await self.uploads.on_events(unit, heard)
            await self.comparing.on_events(unit, messages, heard)

    async def give_up_event(self, message: Message, queue: str, error: Exception) -> None:
        """Dead-letter an event that can never be handled; no comparison waits for it."""
        await self.comparing.heard.give_up(self._work, message, queue, error)

    async def tick(self, vpd: str = "") -> int:
        """Activate changed or scheduled mappings, then re-derive a batch of queued people.

        Covers one trust, or all if ``vpd`` is empty. Returns the number of items processed.
        """
        configured = 0
        if self._to_configure:  # changed settings come with new handlers
            configured = await self.desk.configure(self._to_configure)
            self._to_configure.clear()
        async with self._work.reading() as connection:
            trusts = [one for one in await versions.begin(connection, self._work.clock.today()) if vpd in ("", one)]
            waiting = await queue.queued(connection, TICK_PEOPLE, vpd)
        for one in trusts:
            await self.desk.begin(one)
        if waiting:
            async with self._work.unit() as unit:
                mappings = await self.deriver.hold(unit, {vpd for vpd, _ in waiting})
                taken = await queue.take(unit.connection, waiting)
                await self.deriver.people(unit, mappings, dict.fromkeys(taken, NO_CAUSE))
        return configured + len(trusts) + len(waiting)

    async def _on_listed(self, said: Sequence[events.CertificationsListed]) -> None:
        """Store the LMS's certifications and queue the people affected by changed renewal terms."""
        async with self._work.unit() as unit:
            mappings = await self.deriver.hold(unit, {one.vpd for one in said})
            for vpd, changed in (await listed.note(unit.connection, said)).items():
                rows = [row for row in mappings[vpd].mappings if row.certification in changed]
                names = names_of(rows, await self.deriver.catalogue(unit, vpd, mappings[vpd]))
                await queue.enqueue(unit.connection, vpd, names, [row.certification for row in rows])

    async def _concerned(
        self, unit: Unit, mappings: Mappings, batch: Batch, told: Sequence[tuple[Record, Fact]]
    ) -> dict[PersonKey, Cause]:
        """Return the people this batch affects, each with a fallback cause for when no fact supplies one.

        A new or changed definition affects everyone who holds the competence. A repeated one affects nobody.
        """
        concerned = {(fact.vpd, fact.owner): NO_CAUSE for _, fact in told if fact.owner}
        definitions: dict[str, list[Record]] = defaultdict(list)
        for record, fact in told:
            if fact.entity == "competence":
                definitions[fact.vpd].append(record)
        for vpd, changed in definitions.items():
            names = {value for one in changed for value in (one.fields["competence_id"], one.fields["competence_name"])}
            certifications = [
                one.certification for one in mappings[vpd].mappings if {one.competence_id, one.competence} & names
            ]
            for key in await queue.concerned(unit.connection, vpd, sorted(names), certifications):
                concerned[key] = _cause(changed)
        gone = await self._facts.owners(unit.connection, [deletion for _, deletion in batch.deletions])
        for owner in set[PersonKey]().union(*gone.values()):
            concerned[owner] = _cause([record for record, _ in batch.deletions])
        return concerned


def _trusts(batch: Batch) -> set[str]:
    return {record.message.vpd for record, _ in (*batch.facts, *batch.deletions)}


def _cause(changed: Sequence[Record]) -> Cause:
    version = max((record.version for record in changed), key=lambda one: one.order)
    return Cause("feed", version.file, version.file_no)
