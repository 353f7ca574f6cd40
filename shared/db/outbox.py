"""The transactional outbox: messages are committed with the transaction that produced them, then published.

They are published straight after the commit; a sweep publishes those left behind by a crash or a broker outage. Message
ids are derived from their causes, so publishing twice is harmless.

A bundle of events has a row of its own, which stays until its receipt comes. To the sweep it is a row like any other.
"""

import itertools
import time
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from operator import attrgetter
from typing import Any, Final

import msgspec
import structlog
from msgspec.structs import replace
from sqlalchemy import MetaData, Row, text
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from shared.db import tables
from shared.db.bulk import build_bulk_insert, to_columns
from shared.db.conditions import ALWAYS, has_rows
from shared.db.engine import ASYNC_COMMIT
from shared.errors import BrokerRefusedError, TransientError, UndeliverableError
from shared.messaging.broker import Broker
from shared.messaging.event_bundles import MIN_EVENTS, Receipt, can_bundle, pack_events
from shared.messaging.message import Message

SWEEP_AFTER_SECONDS: Final = 5
"""The age at which the sweep takes a row. A younger one is still being published by its own process."""

SWEEP_ROWS: Final = 50

RECEIPT_WAIT_SECONDS: Final = 30
"""A published bundle's row is dated this far ahead, which makes the sweep of every release wait for the receipt."""

MAX_ROWS_FOR_BUNDLING: Final = 100
"""With more rows waiting, events go singly, because queue lengths and prefetch limits count a bundle as one message."""

FULL_QUEUE_DELAY_SECONDS: Final = 60.0
"""The delay before retrying rows that a full queue refused. Each retry duplicates them in the other queues."""

_START_CURSOR: Final = ("", 0)
"""Sorts before every row."""

_QUEUE_FULL_MESSAGE: Final = "a queue is full, so publishing must wait for its consumer to catch up"

_KEY: Final = ("vpd", "id")
_BY_TRUST: Final = attrgetter("vpd")
_ENCODER: Final = msgspec.msgpack.Encoder()
_DECODER: Final = msgspec.msgpack.Decoder(list[Message])

log = structlog.get_logger(__name__)


@dataclass(frozen=True, slots=True)
class PendingMessages:
    """What a transaction has stored, to be published once it has committed."""

    singles: Sequence[Message] = ()
    keys: Sequence[tuple[str, int]] = ()
    bundles: Sequence[Message] = ()
    bundle_keys: Sequence[tuple[str, int]] = ()
    bundled_events: Sequence[Message] = ()


class Outbox:
    """Stores messages in one schema's ``outbox`` table and publishes them to the broker."""

    def __init__(self, schema: str, engine: AsyncEngine, broker: Broker) -> None:
        self._engine = engine
        self._autocommit = engine.execution_options(isolation_level="AUTOCOMMIT")
        self._broker = broker
        self._schema = schema
        self.bundles_events = False
        """Whether every running process can read bundles."""
        self.stuck: dict[str, str] = {}
        """Trusts with undeliverable messages, and the error code."""
        self._cursor = _START_CURSOR
        """The row after which the sweep continues, when a full queue refused earlier rows."""
        self._queue_full = False
        self._retry_at = 0.0
        table = f"{schema}.outbox"
        self.has_published = has_rows(table, "published_at IS NOT NULL")
        self.has_unpublished = has_rows(table, "published_at IS NULL")
        self.has_overdue = has_rows(
            table, f"published_at IS NULL AND written_at <= now() - interval '{SWEEP_AFTER_SECONDS} seconds'"
        )
        self._unconfirmed: set[tuple[str, int]] = set()
        """For a non-durable broker: the rows that were stored as published, and are not known to have been."""
        # By the default, now(), a long transaction's rows would be overdue at once, and be published twice.
        times = {"written_at": "clock_timestamp()"}
        if not broker.durable:  # which saves an update: after a crash, all rows are published again anyway
            times["published_at"] = "now()"
        self._insert = build_bulk_insert(
            tables.outbox(MetaData(schema=schema)),
            ("vpd", "messages"),
            expressions=times,
            returning=_KEY,
        )
        key_condition = "(vpd, id) IN (SELECT * FROM unnest(CAST(:vpd AS text[]), CAST(:id AS bigint[])))"
        # If this commit is lost, the messages are only published again.
        async_commit = f"(SELECT {ASYNC_COMMIT}) AS lazily"
        self._mark_published = text(
            f"DELETE FROM {table} USING {async_commit} WHERE {key_condition}"
            if broker.durable
            else f"UPDATE {table} SET published_at = now() FROM {async_commit} WHERE {key_condition}"
        )
        self._mark_unpublished = text(f"UPDATE {table} SET published_at = NULL WHERE {key_condition} RETURNING vpd, id")
        self._await_receipts = text(
            f"UPDATE {table} SET written_at = now() + interval '{RECEIPT_WAIT_SECONDS} seconds' FROM {async_commit} "
            f"WHERE (vpd, id) IN (SELECT vpd, id FROM {table} WHERE {key_condition} FOR UPDATE SKIP LOCKED)"
        )
        self._delete_received = text(
            f"DELETE FROM {table} USING {async_commit} WHERE CASE WHEN {key_condition} "
            "THEN sha256(messages) = ANY(CAST(:digests AS bytea[])) END"  # CASE: no other row is read and hashed
        )
        self._has_room = text(f"SELECT NOT EXISTS (SELECT FROM {table} OFFSET {MAX_ROWS_FOR_BUNDLING})")
        self._select_unpublished = text(
            f"SELECT vpd, id, messages FROM {table} WHERE published_at IS NULL "
            "AND written_at <= now() - make_interval(secs => :age) AND (vpd, id) > (:vpd, :behind) "
            "ORDER BY vpd, id LIMIT :rows FOR UPDATE SKIP LOCKED"
        )
        self._any_unpublished = text(
            f"SELECT EXISTS (SELECT FROM {table} WHERE published_at IS NULL "
            "AND written_at <= now() - make_interval(secs => :age))"
        )
        self._reopen = text(f"UPDATE {table} SET published_at = NULL")
        self._backlog = text(
            f"SELECT count(*), EXTRACT(epoch FROM now() - min(written_at)) FROM {table} WHERE published_at IS NULL"
        )

    async def add(self, connection: AsyncConnection, messages: Sequence[Message]) -> PendingMessages:
        """Insert messages in the caller's transaction, and return them for ``publish``."""
        if not messages:
            return PendingMessages()
        events = await self._choose_events_to_bundle(connection, messages)
        bundles = pack_events(events)
        singles = sorted(itertools.filterfalse(can_bundle, messages) if events else messages, key=_BY_TRUST)
        by_trust = {vpd: _ENCODER.encode(list(group)) for vpd, group in itertools.groupby(singles, key=_BY_TRUST)}
        columns = {
            "vpd": [*by_trust, *(bundle.vpd for bundle in bundles)],
            "messages": [*by_trust.values(), *(bundle.events for bundle in bundles)],
        }
        keys = [(row.vpd, row.id) for row in await connection.execute(self._insert, columns)]
        if not self._broker.durable:
            self._unconfirmed.update(keys)
        bundle_keys = keys[len(by_trust) :]
        stored_bundles = zip(bundles, bundle_keys, strict=True)
        return PendingMessages(
            singles=singles,
            keys=keys[: len(by_trust)],
            bundles=[bundle.to_message(self._schema, row) for bundle, (_, row) in stored_bundles],
            bundle_keys=bundle_keys,
            bundled_events=events,
        )

    async def publish(self, pending: PendingMessages) -> None:
        """Publish committed messages. On failure they stay in the table for the sweep.

        Nothing is raised then: the transaction has committed, and a broker failure must not dead-letter its input.
        """
        messages = [*pending.bundles, *pending.singles]
        if not messages:
            return
        try:
            if pending.bundles:  # other subscribers come first, because a receipt deletes the events
                await self._broker.publish([replace(event, bundled=True) for event in pending.bundled_events])
            await self._broker.publish(messages)
        except (TransientError, UndeliverableError) as error:
            log.warning("publishing postponed", code=error.code, messages=len(messages))
            await self._reopen_unconfirmed()
            return
        if not self._broker.durable:
            self._unconfirmed.difference_update(pending.keys)
            return
        async with self._autocommit.connect() as connection:
            await self._finish_rows(connection, pending.keys)
            if pending.bundles:
                await connection.execute(self._await_receipts, to_columns(_KEY, pending.bundle_keys))

    async def delete_received(self, receipts: Sequence[Receipt]) -> None:
        """Delete the rows of bundles whose events have all been handled or dead-lettered."""
        params = to_columns(_KEY, [(receipt.vpd, receipt.row) for receipt in receipts])
        params["digests"] = [receipt.digest for receipt in receipts]
        async with self._autocommit.connect() as connection:
            await connection.execute(self._delete_received, params)

    async def sweep(self, age: float = SWEEP_AFTER_SECONDS) -> int:
        """Publish rows that were left unpublished and return the count.

        Replicas share the work by skipping locked rows. If a queue is full, BrokerRefusedError is raised after all rows
        have been attempted.
        """
        self.stuck.clear()
        await self._reopen_unconfirmed()
        if time.monotonic() < self._retry_at:
            raise BrokerRefusedError(_QUEUE_FULL_MESSAGE)
        async with self._autocommit.connect() as connection:
            if not await connection.scalar(self._any_unpublished, {"age": age}):
                self._queue_full, self._cursor = False, _START_CURSOR
                return 0
        async with self._engine.begin() as connection:
            params = {"age": age, "rows": SWEEP_ROWS, "vpd": self._cursor[0], "behind": self._cursor[1]}
            rows = (await connection.execute(self._select_unpublished, params)).all()
            published = await self._publish_rows(rows) if rows else []
            if published:
                await self._finish_rows(connection, published)
        if self._queue_full and len(rows) == SWEEP_ROWS:
            self._cursor = (rows[-1].vpd, rows[-1].id)
        elif self._queue_full:
            self._queue_full, self._cursor, self._retry_at = (
                False,
                _START_CURSOR,
                time.monotonic() + FULL_QUEUE_DELAY_SECONDS,
            )
            raise BrokerRefusedError(_QUEUE_FULL_MESSAGE)
        return len(published)

    def get_sweep_condition(self) -> str:
        """Return the SQL condition under which a sweep of any age may find something."""
        return ALWAYS if self._unconfirmed else self.has_unpublished

    async def reopen(self) -> None:
        """For a non-durable broker: republish everything that was not known to be consumed at shutdown."""
        async with self._autocommit.connect() as connection:
            await connection.execute(self._reopen)

    async def count_unpublished(self) -> int:
        """Return the number of unpublished rows."""
        return (await self.measure_backlog())[0]

    async def measure_backlog(self) -> tuple[int, float]:
        """Return the number of unpublished rows, and the age in seconds of the oldest; 0 if there is none."""
        await self._reopen_unconfirmed()
        async with self._autocommit.connect() as connection:
            count, seconds = (await connection.execute(self._backlog)).one()
        return count, max(float(seconds or 0), 0)

    async def _reopen_unconfirmed(self) -> None:
        """Leave the rows to the sweep whose publishing has failed or was cancelled."""
        keys = sorted(self._unconfirmed)
        if keys:
            async with self._autocommit.connect() as connection:
                reopened = await connection.execute(self._mark_unpublished, to_columns(_KEY, keys))
            # The other rows may belong to a transaction that has not committed yet.
            self._unconfirmed -= {(row.vpd, row.id) for row in reopened}

    async def _choose_events_to_bundle(self, connection: AsyncConnection, messages: Sequence[Message]) -> list[Message]:
        """Return all the events that can be bundled, or none."""
        if not (self.bundles_events and self._broker.filters_events):
            return []
        events = [message for message in messages if can_bundle(message)]
        return events if len(events) >= MIN_EVENTS and await connection.scalar(self._has_room) else []

    async def _publish_rows(self, rows: Sequence[Row[*tuple[Any, ...]]]) -> list[tuple[str, int]]:
        """Publish rows and return their keys. A row that the broker refuses stays, without blocking the others."""
        try:
            await self._broker.publish([message for row in rows for message in _DECODER.decode(row.messages)])
        except (UndeliverableError, BrokerRefusedError) as error:
            if len(rows) == 1 and isinstance(error, BrokerRefusedError):
                self._queue_full = True
                return []
            if len(rows) == 1:
                log.exception("message undeliverable", code=error.code, vpd=rows[0].vpd)
                self.stuck[rows[0].vpd] = error.code
                return []
            middle = len(rows) // 2
            return await self._publish_rows(rows[:middle]) + await self._publish_rows(rows[middle:])
        return [(row.vpd, row.id) for row in rows]

    async def _finish_rows(self, connection: AsyncConnection, keys: Sequence[tuple[str, int]]) -> None:
        await connection.execute(self._mark_published, to_columns(_KEY, keys))


async def delete_published(connection: AsyncConnection, schemas: Iterable[str]) -> None:
    """For a non-durable broker whose queues are now empty: delete the published rows, which have been consumed."""
    deletions = [f"{schema} AS (DELETE FROM {schema}.outbox WHERE published_at IS NOT NULL)" for schema in schemas]
    await connection.execute(text(f"WITH {', '.join(deletions)} SELECT"))
