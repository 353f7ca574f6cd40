"""Republishes a trust's current state, page by page, after the broker has lost messages.

Services publish only changes, and delete a message once the broker has confirmed it. If the broker is restored empty,
those messages would never be published again. Every event carries full state and a revision, so receiving one twice is
harmless.

Each service leaves a marker on the broker. If the marker is gone, anything may be, and everything is republished.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Final, Protocol

import structlog
from sqlalchemy import MetaData, Row, delete, select, update
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.config import TrustConfig
from shared.db.conditions import ALWAYS, NEVER, any_of, check_condition, has_rows, has_trust_rows
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.messaging.broker import Broker
from shared.messaging.consumer import BUSY_MESSAGES
from shared.messaging.topology import QUEUES
from shared.platform.progress.store import has_marks
from shared.platform.republish.digests import Digests, load_digests

JOB: Final = "retelling"

ALL_PARTS: Final = "all parts"
"""Stands for every part in a request that is stored from outside the service, as by an import."""

PAGE_SIZE: Final = 500
"""Items republished in one transaction."""

log = structlog.get_logger(__name__)


class StatePublisher(Protocol):
    """Publishes one page of one part of a trust's state, within a unit of work."""

    async def __call__(self, uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
        """Publish up to ``limit`` items after the cursor ``after``; return the next cursor, or empty at the end."""
        ...


class StateRepublisher:
    """Republishes one service's state on request, or when the broker has lost its data."""

    def __init__(
        self,
        work: UnitOfWorkFactory,
        broker: Broker,
        trusts: Sequence[TrustConfig],
        publishers: Mapping[str, StatePublisher],
        metadata: MetaData,
    ) -> None:
        """Take ``publishers`` by part of the service's state, and the table from the service's ``metadata``."""
        self._work = work
        self._broker = broker
        self._vpds = tuple(trust.vpd for trust in trusts)
        self._publishers = dict(publishers)
        self._table = metadata.tables[f"{work.service}.retellings"]
        self._marker = f"{work.service}.mark"
        self._declared = 0
        is_marked = has_rows(f"{work.service}.told", "marked IS NOT NULL") if work.sequencer else NEVER
        self._is_pending = any_of(has_rows(self._table.fullname), is_marked)
        # A queue's depth counts a bundle of events as one message, but its row stays in the outbox until it is handled.
        has_unpublished = has_rows(f"{work.service}.outbox", "vpd = :vpd AND published_at IS NULL")
        self._is_publishing = any_of(has_trust_rows(self._table.fullname), has_unpublished)

    def get_condition(self) -> str:
        """Return the SQL condition under which ``run`` has something to do."""
        return self._is_pending if self._declared == self._broker.declared else ALWAYS

    async def request(self, vpd: str, who: str, why: str) -> Sequence[Row[Any]]:
        """Start republishing a trust's whole state; return the pending parts."""
        async with self._work.engine.begin() as connection:
            await self._add_requests(connection, [vpd], who, why)
            return await self.list_pending(connection, vpd)

    async def list_pending(self, connection: AsyncConnection, vpd: str) -> Sequence[Row[Any]]:
        """Return the parts of a trust's state that are still to be republished, with who asked and why."""
        table = self._table
        return (await connection.execute(select(table).where(table.c.vpd == vpd).order_by(table.c.part))).all()

    async def read_digests(self, vpd: str) -> Digests | None:
        """Return this service's side of what it shares of a trust, or None while much is known to be on its way."""
        queues = [queue.name for queue in QUEUES if queue.owner == self._work.service]
        if sum([await self._broker.depth(queue) for queue in queues]) > BUSY_MESSAGES:
            return None
        async with self._work.reading() as connection:
            return await load_digests(connection, self._work.service, vpd, unless=self._is_publishing)

    async def run(self) -> int:
        """Check the broker's marker, then republish one page; return 1 if there was one."""
        if self._declared != self._broker.declared:
            declared = self._broker.declared
            await self._check_marker()
            self._declared = declared
        async with self._work.reading() as connection:
            if not await check_condition(connection, self._is_pending, self._work.clock.now()):
                return 0
        table = self._table
        async with self._work.unit() as uow:
            await self._expand_requests(uow.connection)
            query = select(table).where(table.c.part.in_(self._publishers)).order_by(table.c.asked_at, table.c.vpd)
            row = (await uow.connection.execute(query.limit(1).with_for_update(skip_locked=True))).first()
            if row is None:
                if self._work.sequencer:
                    uow.republished_counts = await self._work.sequencer.finish_republish(uow.connection)
                return 0
            after = await self._publishers[row.part](uow, row.vpd, row.after, PAGE_SIZE)
            condition = (table.c.vpd == row.vpd) & (table.c.part == row.part)
            await uow.connection.execute(
                update(table).where(condition).values(after=after) if after else delete(table).where(condition)
            )
        if not after:
            log.info("republishing finished", vpd=row.vpd, part=row.part)
        return 1

    async def _expand_requests(self, connection: AsyncConnection) -> None:
        table = self._table
        taken = delete(table).where(table.c.part == ALL_PARTS, table.c.vpd.in_(self._vpds)).returning(table)
        for row in await connection.execute(taken):
            await self._add_requests(connection, [row.vpd], row.who, row.why)

    async def _check_marker(self) -> None:
        if await self._broker.knows(self._marker):
            return
        async with self._work.engine.begin() as connection:
            # A service's first marks come a minute after its start. It republishes without them too, to be safe.
            is_lost = self._declared > 0 or await has_marks(connection, self._work.service)
            why = "the broker lost its data" if is_lost else "the service is new to this broker"
            await self._add_requests(connection, self._vpds, "esrbridge", why)
        await self._broker.remember(self._marker)
        if is_lost:
            log.warning("broker state lost; republishing")
        else:
            log.info("first start on this broker")

    async def _add_requests(self, connection: AsyncConnection, vpds: Sequence[str], who: str, why: str) -> None:
        values = {"after": "", "asked_at": self._work.clock.now(), "who": who, "why": why}
        rows = [{"vpd": vpd, "part": part} | values for vpd in sorted(vpds) for part in self._publishers]
        if rows:
            row = insert(self._table)
            changed = {name: row.excluded[name] for name in values}
            await connection.execute(row.on_conflict_do_update(index_elements=["vpd", "part"], set_=changed), rows)
            if self._work.sequencer:
                await self._work.sequencer.start_republish(connection, vpds)
