"""Message handlers: store records as facts, then derive from them; see ``deriver``.

Facts are committed first and derived in a second transaction. A crash in between loses nothing, because the
unacknowledged messages are redelivered.
"""

from collections.abc import Mapping, Sequence
from typing import Final

from sqlalchemy.ext.asyncio import AsyncConnection

from services.people import places, store
from services.people.deriver import NO_CAUSE, Deriver
from services.people.desk import Desk
from services.people.duplicates import references
from services.people.places import PlaceKey
from services.people.reading import deletion_of, fact_of
from services.people.schema import PLACES, SCHEMA
from services.people.store import PersonKey
from shared import records
from shared.accounting import Fate
from shared.config import BridgeConfig
from shared.db.facts import FactStore
from shared.db.news import news
from shared.db.unit import Unit, Work
from shared.events import Cause
from shared.facts import Deletion, Fact
from shared.messaging.message import Message
from shared.records import Batch, Record

Owners = Mapping[tuple[str, str, str], set[PersonKey]]
"""The owners of facts, by trust, entity and key."""

QUEUE: Final = "people.records"
BUNDLES_QUEUE: Final = "people.bundles"

TICK_PEOPLE: Final = 500
"""People or org units re-derived in one transaction of the daily tick."""


class PeopleHandlers:
    """Message handlers and daily tick of the ``people`` service."""

    def __init__(self, work: Work, config: BridgeConfig) -> None:
        self._work = work
        self._facts = FactStore(SCHEMA)
        self.deriver = Deriver(work, config, self._facts)
        self.desk = Desk(work, self.deriver, self._facts)
        self._to_follow = {trust.vpd for trust in config.trusts}

    async def on_records(self, messages: Sequence[Message]) -> None:
        """Store a batch of records, then derive the affected people and org units."""
        batch = records.sort_out(messages, fact_of, deletion_of)
        async with self._work.reading() as connection:
            former = await self._owners(connection, batch.facts)
        stored = await self._facts.commit(self._work.engine, batch, store.enqueue_losers, references.settle)
        async with self._work.unit() as unit:
            told = await news(unit.connection, self._work.ledger, batch, stored)
            concerned = await self._concerned(unit, batch, told, former)
            rules = await self.deriver.hold(unit, [vpd for vpd, _ in concerned])
            await self.deriver.items(unit, _places(batch, told))
            await self.deriver.people(unit, rules, concerned)
            for (record, _), one in zip(batch.facts, stored, strict=True):
                unit.settle_record(record.message, one.fate)
            for record, _ in batch.deletions:
                unit.settle_record(record.message, Fate.APPLIED)
            for message, fault in batch.faulty:
                unit.dead_letter(message, QUEUE, fault)

    async def tick(self, vpd: str = "") -> int:
        """Re-derive a batch of due and queued items for one trust or all. Return their number."""
        if self._to_follow:  # changed settings come with new handlers
            await self.deriver.follow(self._to_follow)
            self._to_follow.clear()
        day = self._work.clock.today()
        async with self._work.reading() as connection:
            items = await places.due_items(connection, day, TICK_PEOPLE, vpd)
            keys = await store.due(connection, day, TICK_PEOPLE, vpd)
            waiting = await store.queued(connection, TICK_PEOPLE, vpd)
        if items:
            async with self._work.unit() as unit:
                await self.deriver.items(unit, dict.fromkeys(items, NO_CAUSE))
        if keys or waiting:
            async with self._work.unit() as unit:
                rules = await self.deriver.hold(unit, [vpd for vpd, _ in (*keys, *waiting)])
                causes = dict.fromkeys(keys, NO_CAUSE) | await store.take(unit.connection, waiting)
                await self.deriver.people(unit, rules, causes)
        return len(items) + len(keys) + len(waiting)

    async def _owners(self, connection: AsyncConnection, said: Sequence[tuple[Record, Fact]]) -> Owners:
        """Return the owners of assignments, which a correction may move to another person.

        Called before and after committing the facts, because another replica may commit in between.
        """
        return await self._facts.owners(connection, [fact for _, fact in said if fact.entity == "assignment"])

    async def _concerned(
        self, unit: Unit, batch: Batch, told: Sequence[tuple[Record, Fact]], former: Owners
    ) -> dict[PersonKey, Cause]:
        """Return the people this batch affects, each with the newest file that removed one of their facts.

        ``changed_facts`` excludes repeats. ``former`` holds the assignments' previous owners.
        """
        causes = {(fact.vpd, fact.owner): NO_CAUSE for _, fact in told if fact.owner}
        newest = _newest(batch)
        for key, now in (await self._owners(unit.connection, told)).items():
            for owner in now | former.get(key, set()):
                causes.setdefault(owner, newest[owner[0]])
        gone = await self._facts.owners(unit.connection, [deletion for _, deletion in batch.deletions])
        for owner in set[PersonKey]().union(*gone.values()):
            causes[owner] = newest[owner[0]]
        return causes


def _newest(batch: Batch) -> dict[str, Cause]:
    """Return the newest file of a batch for each trust."""
    found: dict[str, Cause] = {}
    for record, _ in (*batch.facts, *batch.deletions):
        message = record.message
        if message.file_no >= found.get(message.vpd, NO_CAUSE).file_no:
            found[message.vpd] = Cause(message.stream or "feed", message.file, message.file_no)
    return found


def _places(batch: Batch, told: Sequence[tuple[Record, Fact]]) -> dict[PlaceKey, Cause]:
    """Return the positions and organisations that a batch changes, each with its newest file."""
    found: dict[PlaceKey, Cause] = {}
    said: list[Fact | Deletion] = [*(fact for _, fact in told), *(gone for _, gone in batch.deletions)]
    for one in said:
        if one.entity in PLACES:
            key, version = (one.vpd, one.entity, one.key), one.version
            if version.file_no >= found.get(key, NO_CAUSE).file_no:
                found[key] = Cause("feed", version.file, version.file_no)
    return found
