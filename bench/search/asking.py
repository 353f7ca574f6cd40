"""Time queries by running each many times with different values."""

import time
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from typing import Any, Final

TIMES: Final = 40
GOAL: Final = 300.0
"""The goal for the 95th percentile of every list and search."""

Ask = Callable[[], Awaitable[Any]]


@dataclass(frozen=True, slots=True)
class Question:
    """A query to time. Each call of ``run`` uses different values where possible."""

    group: str
    name: str
    ask: Ask


@dataclass(frozen=True, slots=True)
class Asked:
    """How long a query took, in milliseconds."""

    group: str
    name: str
    p95: float
    slowest: float

    @property
    def met(self) -> bool:
        """Whether the 95th percentile is within the goal."""
        return self.p95 < GOAL


async def asked(question: Question, times: int = TIMES) -> Asked:
    """Run a query many times and return its timing."""
    took = []
    for _ in range(times):
        begin = time.perf_counter()
        await question.ask()
        took.append(1000 * (time.perf_counter() - begin))
    return Asked(question.group, question.name, round(percentile(took), 1), round(max(took), 1))


def percentile(took: Sequence[float], share: float = 0.95) -> float:
    """Return the nearest-rank percentile of the values."""
    place = -(-round(share * len(took) * 1000) // 1000)
    return sorted(took)[max(0, min(len(took), place) - 1)]
