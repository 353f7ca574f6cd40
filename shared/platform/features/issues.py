"""Finds the issues that features declare."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from functools import cache
from typing import Any

from sqlalchemy import TextClause, text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.config import TrustConfig
from shared.contracts.attention.issues import Issue, IssueKind
from shared.platform.features.declaration import IssueCheck, IssueQuery, Service
from shared.platform.progress.store import WorkReader


class IssueFinder:
    """Finds the issues of some services. A running service has one for itself, and a folder has one for all."""

    def __init__(self, *services: Service) -> None:
        self._sources = [source for service in services for source in service.issues]
        self._queries = tuple(source for source in self._sources if isinstance(source, IssueQuery))
        self.conditions = [source.when for source in self._sources if isinstance(source, IssueCheck)]
        backlogs = [backlog for service in services for backlog in service.backlogs]
        self.work = WorkReader([service.name for service in services], backlogs)

    async def find_all(self, connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime) -> list[Issue]:
        """Return the declared issues, followed by those of stopped work."""
        declared = await self.find_declared(connection, trusts, now)
        return await self.work.add_issues(connection, trusts, now, declared)

    async def find_declared(
        self,
        connection: AsyncConnection,
        trusts: Sequence[TrustConfig],
        now: datetime,
        holds: Mapping[str, bool] | None = None,
    ) -> list[Issue]:
        """Return the issues in the order of their declaration. ``holds`` answers ``conditions``, to skip checks."""
        by_query = await self._run_queries(connection, trusts, now)
        issues: list[Issue] = []
        for source in self._sources:
            if isinstance(source, IssueQuery):
                issues += by_query[source]
            elif holds is None or holds[source.when]:
                issues += await source.find(connection, trusts, now)
        return [issue for issue in issues if issue.number]

    async def _run_queries(
        self, connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime
    ) -> defaultdict[IssueQuery, list[Issue]]:
        by_query: defaultdict[IssueQuery, list[Issue]] = defaultdict(list)
        if not self._queries:
            return by_query
        parameters = collect_parameters(self._queries, trusts, now)
        for row in await connection.execute(_join_queries(self._queries), parameters):
            query = self._queries[row.query]
            by_query[query].append(_read_issue(query, row.issue))
        return by_query


def collect_parameters(
    queries: Sequence[IssueQuery], trusts: Sequence[TrustConfig], now: datetime
) -> dict[str, object]:
    """Return the values of the common parameters, and of the queries' own."""
    values: dict[str, object] = {
        "vpds": [trust.vpd for trust in trusts],
        "planning": [trust.vpd for trust in trusts if trust.is_planning],
        "now": now,
        "day": now.date(),
    }
    for build_parameters in {query.parameters for query in queries if query.parameters}:
        for name, value in build_parameters(trusts, now).items():
            if values.setdefault(name, value) != value:
                raise ValueError(f"two queries for issues have a parameter named {name}. Rename one")
    return values


@cache
def _join_queries(queries: tuple[IssueQuery, ...]) -> TextClause:
    """Return one statement for all. Rows are JSON, so that a query selects only the columns that it has."""
    parts = [
        f"SELECT {index} AS query, to_json(found.*) AS issue FROM ({query.sql}\n) found "  # noqa: S608 - constants
        "WHERE vpd = ANY(CAST(:vpds AS text[]))"
        for index, query in enumerate(queries)
    ]
    return text(" UNION ALL ".join(parts))


def _read_issue(query: IssueQuery, row: Mapping[str, Any]) -> Issue:
    kind = query.kind or IssueKind(row["what"])
    since = _parse_time(row.get("since"))
    latest = _parse_time(row.get("latest"))
    return Issue(row["vpd"], kind, row["number"], row.get("code") or "", since, latest)


def _parse_time(value: str | None) -> datetime | None:
    if value is None:
        return None
    return datetime.fromisoformat(value).astimezone(UTC)
