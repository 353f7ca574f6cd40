"""Benchmark sizes, read from the environment. The defaults take about 15 minutes on two idle cores."""

import os
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

PREFIX: Final = "ESRBRIDGE_BENCH_"
RESULTS: Final = Path(__file__).parents[1] / "results"
FULL_SCALE_RECORDS: Final = 1_000_000
"""Records needed to evaluate the goals for memory, cost per record and latency beside a full file."""


def _env_number(name: str, default: float) -> Callable[[], float]:
    return lambda: float(os.environ.get(PREFIX + name, default))


def _env_numbers(name: str, default: str) -> Callable[[], tuple[int, ...]]:
    return lambda: tuple(int(float(part)) for part in os.environ.get(PREFIX + name, default).split(","))


@dataclass(frozen=True, slots=True)
class Sizes:
    """Stage sizes, each read from ``ESRBRIDGE_BENCH_`` followed by its name in capitals."""

    records: tuple[int, ...] = field(default_factory=_env_numbers("RECORDS", "10000,100000,300000"))
    """Records in each end-to-end run; 10000,100000,1000000,5000000 evaluates every goal."""
    trusts: float = field(default_factory=_env_number("TRUSTS", 1))
    """Number of trusts that share the records of an end-to-end run."""
    alone_records: float = field(default_factory=_env_number("ALONE_RECORDS", 100_000))
    """Records in the run that is compared with peers and limits. It has no event tap."""
    again_records: float = field(default_factory=_env_number("AGAIN_RECORDS", 50_000))
    part_records: float = field(default_factory=_env_number("PART_RECORDS", 180_000))
    part_rounds: float = field(default_factory=_env_number("PART_ROUNDS", 3))
    limit_records: float = field(default_factory=_env_number("LIMIT_RECORDS", 200_000))
    peer_records: float = field(default_factory=_env_number("PEER_RECORDS", 10_000))
    changes_quiet: float = field(default_factory=_env_number("CHANGES_QUIET", 100))
    changes_beside: float = field(default_factory=_env_number("CHANGES_BESIDE", 100))
    full_beside: float = field(default_factory=_env_number("FULL_BESIDE", 60_000))
    """Records in the full file processed alongside the changes files; the goal specifies a million."""
    idle_trusts: float = field(default_factory=_env_number("IDLE_TRUSTS", 300))
    idle_seconds: float = field(default_factory=_env_number("IDLE_SECONDS", 60))
    nights: float = field(default_factory=_env_number("NIGHTS", 1))
    nights_trusts: float = field(default_factory=_env_number("NIGHTS_TRUSTS", 10))
    """Trusts simulated through ``nights`` nights without files; the goal specifies 300 trusts and 7 nights."""
    week_seconds: float = field(default_factory=_env_number("WEEK_SECONDS", 60))
    """Time limit for the accelerated idle run, which stops once the services have polled as often as in a week."""
    letters: float = field(default_factory=_env_number("LETTERS", 5_000))
    """Dead letters to replay; the goal specifies 100,000."""
    outage_seconds: float = field(default_factory=_env_number("OUTAGE_SECONDS", 20))
    outage_records: float = field(default_factory=_env_number("OUTAGE_RECORDS", 5_000))
    """Records of each file that arrives in an outage."""
    replicas: tuple[int, ...] = field(default_factory=_env_numbers("REPLICAS", "1,2,3"))
    replica_records: float = field(default_factory=_env_number("REPLICA_RECORDS", 20_000))
