"""Monitors the file calendar for silence, late files and early files. Each alarm is raised once."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from datetime import date, datetime, timedelta
from itertools import groupby
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import structlog
from sqlalchemy import delete, select, text, tuple_
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.arrival.calendar import (
    LOOKBACK_DAYS,
    CalendarAlarm,
    FeedArrival,
    find_alarms,
    list_recent_holidays,
)
from services.ingest.domain import FEED_STREAM, StreamFile
from services.ingest.esr.feed import build_feed_calendar
from services.ingest.schema import ALARMS, FEEDS, FILES
from shared import events
from shared.common.clock import LONDON
from shared.config import TrustConfig
from shared.db.bulk import execute_bulk
from shared.db.conditions import has_rows

if TYPE_CHECKING:
    from services.ingest.arrival.unread import UnreadCheck
    from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory

log = structlog.get_logger(__name__)


class CalendarMonitor:
    """Compares each trust's received files with its calendar."""

    def __init__(
        self,
        work: UnitOfWorkFactory,
        trusts: Sequence[TrustConfig],
        ingested_count: Callable[[], int],
        should_wait: UnreadCheck | None = None,
    ) -> None:
        """``should_wait`` postpones a trust's alarms, because the missing file may be among its unread ones."""
        self._should_wait = should_wait
        self._work = work
        self._calendars = {trust.vpd: build_feed_calendar(trust) for trust in trusts}
        self._ingested_count = ingested_count
        self._last_check: tuple[datetime, int] | None = None

    async def run(self) -> int:
        """Raise new alarms and return their number.

        Checks again only when the minute has changed or more files have been ingested, or while alarms are postponed.
        """
        now = self._work.clock.now().replace(tzinfo=None, second=0, microsecond=0)
        state = (now, self._ingested_count())
        if state == self._last_check:
            return 0
        raised, is_postponed = await self._raise_alarms(tuple(self._calendars), now)
        self._last_check = None if is_postponed else state
        return raised

    async def check(self, vpd: str, day: date) -> dict[str, int]:
        """Return whether a file was ``expected`` on a day, how many ``came``, and how many are accounted for.

        Also raises any alarms now due.
        """
        now = self._work.clock.now().replace(tzinfo=None, second=0, microsecond=0)
        if self._last_check != (now, self._ingested_count()):
            await self._raise_alarms((vpd,), now)
        async with self._work.reading() as connection:
            states = await _statuses_for_day(connection, vpd, day)
        expected = self._calendars[vpd].expects(day)
        return {"expected": int(expected), "came": len(states), "accounted_for": states.count("complete")}

    async def _raise_alarms(self, vpds: Sequence[str], now: datetime) -> tuple[int, bool]:
        """Return the number of alarms raised, and whether any were postponed."""
        await self._withdraw_holiday_alarms(vpds, now.date())
        new = await self._find_new(vpds, now)
        if not new or self._should_wait is None:
            return await self._publish(new), False
        concerned = sorted({vpd for vpd, _ in new})
        ready = [vpd for vpd in concerned if not await self._should_wait(vpd)]
        # Look again, because a file may have been read in between.
        return await self._publish(await self._find_new(ready, now)), ready != concerned

    async def _withdraw_holiday_alarms(self, vpds: Sequence[str], today: date) -> None:
        """A one-off holiday is often added only once its file is reported late. That must end the issue."""
        holidays = [(vpd, day.isoformat()) for vpd in vpds for day in list_recent_holidays(self._calendars[vpd], today)]
        if not holidays:
            return
        is_on_holiday = tuple_(ALARMS.c.vpd, ALARMS.c.subject).in_(holidays)
        async with self._work.engine.begin() as connection:
            await connection.execute(delete(ALARMS).where(ALARMS.c.kind == "late", is_on_holiday))

    async def _find_new(self, vpds: Sequence[str], now: datetime) -> list[tuple[str, CalendarAlarm]]:
        async with self._work.reading() as connection:
            feeds = await _load_feeds(connection, vpds, now)
            candidates = [
                (vpd, alarm)
                for vpd in vpds
                for alarm in find_alarms(self._calendars[vpd], feeds[vpd].arrivals, feeds[vpd].watched_since, now)
            ]
            return await _filter_new(connection, candidates)

    async def _publish(self, new: Sequence[tuple[str, CalendarAlarm]]) -> int:
        raised = 0
        for vpd, alarms in groupby(new, key=itemgetter(0)):
            async with self._work.unit() as uow:
                for _, alarm in alarms:
                    if await self._insert_alarm(uow.connection, vpd, alarm):
                        _publish_alarm(uow, vpd, alarm)
                        raised += 1
        return raised

    async def _insert_alarm(self, connection: AsyncConnection, vpd: str, alarm: CalendarAlarm) -> bool:
        row = insert(ALARMS).values(vpd=vpd, kind=alarm.kind, subject=alarm.subject, raised_at=self._work.clock.now())
        return bool((await connection.execute(row.on_conflict_do_nothing())).rowcount)


HAS_ALARMS: Final = has_rows(ALARMS.fullname)


async def list_alarms(connection: AsyncConnection, vpd: str) -> list[dict[str, Any]]:
    """Return a trust's alarms, newest first."""
    query = select(ALARMS).where(ALARMS.c.vpd == vpd).order_by(ALARMS.c.raised_at.desc(), ALARMS.c.subject)
    return [
        {"kind": row.kind, "subject": row.subject, "raised_at": row.raised_at.isoformat()}
        for row in await connection.execute(query)
    ]


class _Feed(NamedTuple):
    watched_since: datetime
    arrivals: list[FeedArrival]
    """The recent files, and the last one however old."""


async def _load_feeds(connection: AsyncConnection, vpds: Sequence[str], now: datetime) -> dict[str, _Feed]:
    """Return each trust's feed, and start monitoring those of new trusts now."""
    after = now.replace(tzinfo=LONDON) - timedelta(days=LOOKBACK_DAYS + 1)
    rows = (await connection.execute(_ARRIVALS, {"vpds": list(vpds), "stream": FEED_STREAM, "after": after})).all()
    new = sorted({row.vpd for row in rows if row.watched_since is None})
    if new:
        started = [{"vpd": vpd, "watched_since": now} for vpd in new]
        await connection.execute(insert(FEEDS).on_conflict_do_nothing(), started)
    feeds = {row.vpd: _Feed(row.watched_since or now, []) for row in rows}
    for row in rows:
        if row.name is not None:
            day = StreamFile(row.name, "", row.number, 0, "", "checked").day
            received = row.received_at.astimezone(LONDON).replace(tzinfo=None)
            feeds[row.vpd].arrivals.append(FeedArrival(row.name, row.number, day, received))
    return feeds


async def _filter_new(
    connection: AsyncConnection, candidates: Sequence[tuple[str, CalendarAlarm]]
) -> list[tuple[str, CalendarAlarm]]:
    """Filter out alarms that have already been raised."""
    keys = [(vpd, alarm.kind, alarm.subject) for vpd, alarm in candidates]
    raised = {tuple(row) for row in await execute_bulk(connection, _RAISED, ("vpd", "kind", "subject"), keys)}
    return [(vpd, alarm) for vpd, alarm in candidates if (vpd, alarm.kind, alarm.subject) not in raised]


async def _statuses_for_day(connection: AsyncConnection, vpd: str, day: date) -> list[str]:
    """Return the statuses of a day's feed files, whenever they arrived."""
    query = select(FILES.c.name, FILES.c.number, FILES.c.status)
    query = query.where(FILES.c.vpd == vpd, FILES.c.stream == FEED_STREAM, FILES.c.number > 0)
    after = datetime.combine(day - timedelta(days=LOOKBACK_DAYS), datetime.min.time(), LONDON)
    rows = await connection.execute(query.where(FILES.c.received_at > after))
    return [row.status for row in rows if StreamFile(row.name, "", row.number, 0, "", "checked").day == day]


def _publish_alarm(uow: UnitOfWork, vpd: str, alarm: CalendarAlarm) -> None:
    cause = events.Cause(FEED_STREAM, alarm.name, alarm.number)
    if alarm.kind == "silent":
        event: events.FileEvent = events.FeedSilent(vpd=vpd, cause=cause, status="silent", days=alarm.days)
    elif alarm.kind == "late":
        event = events.FileLate(vpd=vpd, cause=cause, status="late", day=alarm.subject)
    else:
        event = events.FileEarly(vpd=vpd, cause=cause, status="early")
    uow.emit(event, alarm.kind, alarm.subject)
    log.warning("file calendar alarm", vpd=vpd, kind=alarm.kind, file=alarm.name)


_ARRIVALS: Final = text("""
SELECT t.vpd, w.watched_since, f.*
FROM unnest(CAST(:vpds AS text[])) AS t(vpd) LEFT JOIN ingest.feeds w ON w.vpd = t.vpd LEFT JOIN LATERAL (
    SELECT name, number, received_at FROM ingest.files
    WHERE vpd = t.vpd AND stream = :stream AND number > 0 AND received_at > :after
    UNION (SELECT name, number, received_at FROM ingest.files
        WHERE vpd = t.vpd AND stream = :stream AND number > 0 ORDER BY received_at DESC LIMIT 1)
) f ON true
""")

_RAISED: Final = text("""
SELECT vpd, kind, subject FROM ingest.alarms WHERE (vpd, kind, subject) IN (
    SELECT * FROM unnest(CAST(:vpd AS text[]), CAST(:kind AS text[]), CAST(:subject AS text[])))
""")
