"""Estimate each component's capacity and the run time for many trusts from CPU time per record.

A two-core machine cannot show what sixteen cores do. But a process whose cost is proportional to the records reaches
its limit when it saturates one core, and that can be calculated on any machine.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

STAFF: Final = 7_000
"""Number of people in a typical trust."""

RECORDS: Final = 10 * STAFF
"""Records in its full file: a person, an assignment and eight competences per person."""

CHANGES: Final = 300
"""Records in a typical nightly changes file."""

TRUSTS: Final = (30, 300)
CORES: Final = (2, 8, 16)
CPU_UTILISATION: Final = 0.8
"""Fraction of the cores in use: the components sometimes wait for each other."""

FIRST_NIGHT_SECONDS: Final = 12 * 60
"""The slowest first night of such a trust that ``bench.first_night`` has measured on a real site."""

FIRST_NIGHT_CPU_SECONDS: Final = 0.041 * STAFF
"""The processor time of such a first night, from the file to the read after the last write, in ``bench.typical``."""

NIGHT_CPU_SECONDS: Final = 0.0027 * STAFF
"""What a night with starters costs there however little has changed: the checks, and the search of the site."""

SINGLE_CORE_SERVICES: Final = ("ingest", "people", "competency", "outbound")
"""Processes that use at most one core each and are scaled with replicas."""


@dataclass(frozen=True, slots=True)
class Cost:
    """CPU microseconds per record, by process."""

    first: Mapping[str, float]
    """For a new or changed record."""
    again: Mapping[str, float]
    """For an unchanged record."""


def format_capacity_table(cost: Cost) -> str:
    """Return a table of the maximum throughput of each component on one core."""
    rows = ["| One core of | Estimated records a second |", "|---|---:|"]
    names = {name: f"`{name}`, one replica" for name in SINGLE_CORE_SERVICES}
    names |= {"rabbitmq": "RabbitMQ", "postgres": "PostgreSQL"}
    for name, label in names.items():
        rows.append(f"| {label} | {_round_to_hundreds(1e6 / cost.first[name]):,} |")
    return "\n".join(rows)


def format_duration_table(cost: Cost) -> str:
    """Return a table of nightly run times by number of trusts and cores.

    The sites work side by side, so their time counts once. Adding it assumes that it overlaps with nothing else.
    """
    headings = " | ".join(f"{cores} cores" for cores in CORES)
    rows = [
        f"| Trusts | Estimated time if each sends | Records | The LMS alone | {headings} |",
        "|---:|---|---:|---:|" + "---:|" * len(CORES),
    ]
    for trusts in TRUSTS:
        for scenario, records, changed in (
            (f"a changes file of {CHANGES}", CHANGES, CHANGES),
            ("a full file with 1 % changed", RECORDS, RECORDS // 100),
            ("its first full file", RECORDS, RECORDS),
        ):
            lms_seconds = FIRST_NIGHT_SECONDS * changed / RECORDS
            unchanged_seconds = (records - changed) * sum(cost.again.values()) / 1e6
            changed_seconds = FIRST_NIGHT_CPU_SECONDS * changed / RECORDS
            cpu_seconds = trusts * (NIGHT_CPU_SECONDS + unchanged_seconds + changed_seconds)
            totals = [lms_seconds + cpu_seconds / cores / CPU_UTILISATION for cores in CORES]
            times = " | ".join(_format_duration(seconds) for seconds in (lms_seconds, *totals))
            rows.append(f"| {trusts} | {scenario} | {trusts * records:,} | {times} |")
    return "\n".join(rows)


def _round_to_hundreds(number: float) -> int:
    return round(number / 100) * 100


def _format_duration(seconds: float) -> str:
    """Format a duration in seconds, minutes or hours."""
    if seconds < 60:
        return f"{max(1, round(seconds))} s"
    return f"{round(seconds / 60)} min" if seconds < 5_400 else f"{seconds / 3600:.1f} h"
