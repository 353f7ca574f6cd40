"""Builds each trust's recent nightly history from ``ingest``'s file data and the recorded issues."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from datetime import date, datetime, timedelta
from typing import TYPE_CHECKING, Final, Literal

from sqlalchemy import delete, func, select
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.schema import NIGHT_ISSUES
from shared.common.clock import LONDON
from shared.contracts.attention.issues import Issue, IssueKind, merge_issues
from shared.db.conditions import one_of
from shared.network.service_client import ServiceClient, ServiceError

if TYPE_CHECKING:
    from shared.contracts.feeds.ingest import FeedDay

NIGHTS_SHOWN: Final = 14
"""The number of nights shown on the history pages."""

RETENTION: Final = timedelta(days=60)

NOON: Final = timedelta(hours=12)
"""A night ends at noon. Anything later belongs to the next night."""

FeedDays = Sequence["FeedDay"]
"""The response from ``ingest``'s ``feed-days`` route."""


@dataclass(slots=True)
class Night:
    """The outcome of one night for a trust."""

    day: date
    """The date on which the night ended."""
    applied: bool | None = None
    """Whether that day's ESR file was applied on time, or None if ``ingest`` is unavailable."""
    issues: list[Issue] = field(default_factory=list)

    @property
    def state(self) -> Literal["act", "see", "good", "idle", "unknown"]:
        """The night's overall status.

        This is ``act`` for an incident and ``see`` for any other issue. With no issues, it is ``good`` if a file
        was applied, ``idle`` if not, and ``unknown`` if ``ingest`` is unavailable.
        """
        if self.issues:
            return "act" if any(issue.is_incident for issue in self.issues) else "see"
        return "unknown" if self.applied is None else "good" if self.applied else "idle"


def night_of(now: datetime) -> date:
    """Return the end date of the night that contains ``now``."""
    return (now.astimezone(LONDON).replace(tzinfo=None) + NOON).date()


async def record_night_issues(connection: AsyncConnection, issues: Iterable[Issue], now: datetime) -> None:
    """Record issues against the current night, keeping the highest count for each."""
    rows = [
        {"vpd": issue.vpd, "day": night_of(now), "what": issue.what, "code": issue.code, "number": issue.number}
        for issue in merge_issues(issues)
        if not issue.is_transient(now)
    ]
    if rows:
        upsert = insert(NIGHT_ISSUES)
        highest = {"number": func.greatest(NIGHT_ISSUES.c.number, upsert.excluded.number)}
        await connection.execute(upsert.on_conflict_do_update(NIGHT_ISSUES.primary_key, set_=highest), rows)
    await connection.execute(delete(NIGHT_ISSUES).where(NIGHT_ISSUES.c.day < night_of(now) - RETENTION))


async def fetch_feed_days(client: ServiceClient, vpds: Sequence[str]) -> FeedDays | None:
    """Fetch file data for the displayed nights, or return None if ``ingest`` is unavailable."""
    from shared.contracts.feeds import ingest  # noqa: PLC0415

    operation = ingest.LIST_FEED_DAYS.at(vpds[0]) if len(vpds) == 1 else ingest.LIST_ALL_FEED_DAYS
    try:
        return await client.call(operation, days=NIGHTS_SHOWN)
    except ServiceError:
        return None


async def list_nights(
    connection: AsyncConnection, vpds: Sequence[str], feed_days: FeedDays | None, now: datetime
) -> dict[str, list[Night]]:
    """Return each trust's recent nights, newest first."""
    days = [night_of(now) - timedelta(days=days_ago) for days_ago in range(NIGHTS_SHOWN)]
    grid = {(vpd, day): Night(day, None if feed_days is None else False) for vpd in vpds for day in days}
    query = select(NIGHT_ISSUES).where(one_of(NIGHT_ISSUES.c.vpd, vpds), NIGHT_ISSUES.c.day.between(days[-1], days[0]))
    for row in await connection.execute(query):
        grid[row.vpd, row.day].issues.append(Issue(row.vpd, IssueKind(row.what), row.number, row.code))
    for feed_day in feed_days or ():
        if night := grid.get((feed_day.vpd, feed_day.day)):
            night.applied = feed_day.applied
            seen = {issue.what for issue in night.issues}
            derived = {IssueKind(what): number for what, number in feed_day.issues.items() if what not in seen}
            night.issues += [Issue(feed_day.vpd, what, number) for what, number in derived.items()]
    return {vpd: [grid[vpd, day] for day in days] for vpd in vpds}
