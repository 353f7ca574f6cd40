"""Stores the services' marks, and reads them together with the backlogs."""

from collections.abc import Collection, Mapping, Sequence
from datetime import datetime, timedelta
from functools import cache
from typing import Final, NamedTuple

import msgspec
from sqlalchemy import TextClause, text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.config import TrustConfig
from shared.contracts.attention.issues import GRACE_PERIOD, Issue
from shared.db.bulk import build_unnest, execute_bulk, to_json
from shared.platform.progress.model import BOTH, Backlog, Direction, Mark, WaitingWork, WorkState, find_stopped_work


class MarkKey(NamedTuple):
    """Identifies a mark."""

    vpd: str
    service: str
    direction: Direction


async def save_marks(
    connection: AsyncConnection,
    causes: Mapping[MarkKey, Collection[str]],
    now: datetime,
    *,
    is_final: bool,
    quiet_period: timedelta = timedelta(0),
) -> None:
    """Move each mark that has no causes up to ``now``, and store the causes of the others.

    A stored failure stays until no replica has reported it for ``quiet_period``.
    """
    rows = [(*key, to_json(sorted(causes[key]))) for key in sorted(causes)]
    lifetime = None if is_final else GRACE_PERIOD
    await execute_bulk(
        connection, _SAVE, (*MarkKey._fields, "causes"), rows, now=now, lifetime=lifetime, quiet_period=quiet_period
    )


async def has_marks(connection: AsyncConnection, service: str) -> bool:
    """Return whether a service has ever stored a mark, and so has run on this database."""
    query = text("SELECT EXISTS (SELECT FROM settings.marks WHERE service = :service)")
    return bool(await connection.scalar(query, {"service": service}))


class WorkReader:
    """Reads the marks and backlogs of some services. Each also has its outbox as a backlog."""

    def __init__(self, services: Sequence[str], backlogs: Sequence[Backlog] = ()) -> None:
        self._services = list(services)
        self._backlogs = (*backlogs, *map(_describe_outbox, services))

    async def load(self, connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime) -> WorkState:
        """Return the state of these trusts' work."""
        params = {
            "vpds": [trust.vpd for trust in trusts],
            "planning": [trust.vpd for trust in trusts if trust.is_planning],
            "services": self._services,
            "now": now,
            "day": now.date(),
        }
        marks = (await connection.execute(_MARKS, params)).mappings()
        rows = await connection.execute(_join_queries(self._backlogs), params)
        return WorkState(
            msgspec.convert([*map(dict, marks)], list[Mark]),
            [WaitingWork(self._backlogs[row.backlog], row.vpd, row.number, row.since, row.latest) for row in rows],
        )

    async def add_issues(
        self, connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime, others: Sequence[Issue]
    ) -> list[Issue]:
        """Return ``others``, followed by the issues of stopped work."""
        state = await self.load(connection, trusts, now)
        return [*others, *find_stopped_work(state, others, now)]


def to_business_time(column: str) -> str:
    """Return SQL that turns a time on the database's clock into one of the same age on the business clock."""
    return f"({column} + date_trunc('minute', CAST(:now AS timestamptz) - now()))"


def _describe_outbox(service: str) -> Backlog:
    query = f"""
    SELECT vpd, 1 AS number, {to_business_time("min(written_at)")} AS since, NULL AS latest
    FROM {service}.outbox WHERE published_at IS NULL GROUP BY vpd"""  # noqa: S608 - made of constants
    return Backlog(service, "unpublished", BOTH, query)


@cache
def _join_queries(backlogs: tuple[Backlog, ...]) -> TextClause:
    parts = [
        f"SELECT {index} AS backlog, vpd, number, since, CAST(latest AS timestamptz) AS latest "  # noqa: S608
        f"FROM ({backlog.query}) b WHERE vpd = ANY(CAST(:vpds AS text[])) AND number > 0"
        for index, backlog in enumerate(backlogs)
    ]
    return text(" UNION ALL ".join(parts))


_MARKS: Final = text("""
SELECT vpd, service, direction, checked_at, complete_up_to, failing_since, causes, expires_at IS NULL AS is_final,
    COALESCE(expires_at < now(), false) AS is_expired
FROM settings.marks WHERE vpd = ANY(CAST(:vpds AS text[])) AND service = ANY(CAST(:services AS text[])) ORDER BY 1, 2, 3
""")

_SAVE: Final = text(f"""
INSERT INTO settings.marks AS stored
    (vpd, service, direction, checked_at, complete_up_to, failing_since, causes, expires_at)
SELECT vpd, service, direction, at, CASE WHEN causes = '[]' THEN at END, CASE WHEN causes <> '[]' THEN at END,
    CAST(causes AS jsonb), now() + CAST(:lifetime AS interval)
FROM {build_unnest(*MarkKey._fields, "causes")}, CAST(:now AS timestamptz) AS at
ON CONFLICT (vpd, service, direction) DO UPDATE SET checked_at = excluded.checked_at, causes = excluded.causes,
    expires_at = excluded.expires_at, complete_up_to = COALESCE(excluded.complete_up_to, stored.complete_up_to),
    failing_since = CASE WHEN excluded.causes <> '[]' THEN LEAST(stored.failing_since, excluded.failing_since) END
WHERE excluded.causes <> '[]' OR stored.causes = '[]'
    OR (excluded.expires_at - stored.expires_at < CAST(:quiet_period AS interval)) IS NOT TRUE
""")  # noqa: S608 - made of constants
"""Two expiries are as far apart as their reports, on the one clock that all replicas share."""
