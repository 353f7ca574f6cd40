"""Stores the feed. Whoever adds events holds the trust's lock, so they commit in the order of their numbers."""

from collections.abc import Sequence
from datetime import UTC, date, datetime, timedelta
from typing import Any, Final

from sqlalchemy import Row, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.schema import FEED
from services.console.warehouse.events import Event
from shared.contracts.warehouse.feed import FeedEventType
from shared.db.bulk import build_unnest, execute_bulk, to_json
from shared.db.conditions import one_of

_NUMBERS_PER_SECOND: Final = 1_000_000


def is_possible(number: int) -> bool:
    """Whether an event can have a number by now. The database's clock may be ahead of this one."""
    return number <= (datetime.now(UTC) + timedelta(days=1)).timestamp() * _NUMBERS_PER_SECOND


async def add_events(connection: AsyncConnection, vpd: str, events: Sequence[Event], now: datetime) -> None:
    """Add events to the end of a trust's feed."""
    rows = [(place, event.person_id, event.type, to_json(event.data)) for place, event in enumerate(events, 1)]
    await execute_bulk(connection, _ADD, ("place", "person_id", "type", "data"), rows, vpd=vpd, now=now)


async def list_events(connection: AsyncConnection, vpd: str, after: int, limit: int) -> Sequence[Row[Any]]:
    """Return the events that follow a number."""
    query = select(FEED).where(FEED.c.vpd == vpd, FEED.c.number > after).order_by(FEED.c.number)
    return (await connection.execute(query.limit(limit))).all()


async def list_announced(connection: AsyncConnection, vpd: str, person_ids: Sequence[str]) -> list[str]:
    """Return those of these people whom the feed has told of, since any erasure."""
    query = select(FEED.c.person_id).distinct().where(FEED.c.vpd == vpd, one_of(FEED.c.person_id, person_ids))
    return sorted(await connection.scalars(query.where(FEED.c.type != FeedEventType.PERSON_ERASED)))


async def delete_old_events(connection: AsyncConnection, vpd: str, oldest: date) -> None:
    """Delete the events before a day, except erasures and each person's last, which a late reader still needs."""
    await connection.execute(_DELETE_OLD, {"vpd": vpd, "oldest": oldest})


_ADD: Final = text(f"""
INSERT INTO console.feed (vpd, number, person_id, type, at, data)
SELECT :vpd, place + (
    SELECT greatest(max(number), CAST(extract(epoch FROM now()) * {_NUMBERS_PER_SECOND} AS bigint))
    FROM console.feed WHERE vpd = :vpd
), person_id, type, :now, CAST(data AS jsonb) FROM {build_unnest("person_id", "type", "data", place="integer")}
""")
"""Numbers follow the clock, so that after a restore new events still come after every reader's cursor."""

_DELETE_OLD: Final = text(f"""
DELETE FROM console.feed f WHERE vpd = :vpd AND at < CAST(:oldest AS date) AND type <> '{FeedEventType.PERSON_ERASED}'
    AND EXISTS (SELECT FROM console.feed n WHERE (n.vpd, n.person_id) = (f.vpd, f.person_id) AND n.number > f.number)
""")
