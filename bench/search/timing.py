"""Time queries by running each many times with different values."""

import time
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from typing import Any, Final

REPETITIONS: Final = 40
GOAL_MS: Final = 300.0
"""The goal for the 95th percentile of every list and search."""

RunQuery = Callable[[], Awaitable[Any]]


@dataclass(frozen=True, slots=True)
class Query:
    """A query to time. Each call of ``run`` uses different values where possible."""

    group: str
    name: str
    run: RunQuery


@dataclass(frozen=True, slots=True)
class QueryTiming:
    """How long a query took, in milliseconds."""

    group: str
    name: str
    p95: float
    slowest: float

    @property
    def met(self) -> bool:
        """Whether the 95th percentile is within the goal."""
        return self.p95 < GOAL_MS


async def time_query(query: Query, times: int = REPETITIONS) -> QueryTiming:
    """Run a query many times and return its timing."""
    durations = []
    for _ in range(times):
        started = time.perf_counter()
        await query.run()
        durations.append(1000 * (time.perf_counter() - started))
    return QueryTiming(query.group, query.name, round(percentile(durations), 1), round(max(durations), 1))


def percentile(durations: Sequence[float], share: float = 0.95) -> float:
    """Return the nearest-rank percentile of the values."""
    rank = -(-round(share * len(durations) * 1000) // 1000)
    return sorted(durations)[max(0, min(len(durations), rank) - 1)]
