"""Print the results, save them as JSON and summarise them in ``docs/reference/performance.md``."""

import json
import os
import platform
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

from bench.search.timing import GOAL_MS, REPETITIONS, QueryTiming

RESULTS: Final = Path(__file__).parents[1] / "results" / "search.json"
DOCUMENT: Final = Path(__file__).parents[2] / "docs/reference/performance.md"
BEGIN: Final = "<!-- searched: written by `make bench-search`, not by hand -->"
END: Final = "<!-- end of searched -->"


@dataclass(frozen=True, slots=True)
class Results:
    """A run: the data volume, the machine's load at the start, and each query's timing."""

    letters: int
    lines: int
    postgresql: str
    load: float
    asked: Sequence[QueryTiming]


def save_results(results: Results) -> None:
    """Save the figures and write their summary into the document."""
    data = asdict(results) | {"goal_ms": GOAL_MS, "times": REPETITIONS, "at": f"{datetime.now(UTC):%Y-%m-%d %H:%M} UTC"}
    RESULTS.write_text(json.dumps(data, indent=2) + "\n")
    DOCUMENT.write_text(replace_section(DOCUMENT.read_text(), format_summary(results)))
    print(format_table(results))


def replace_section(document: str, section: str) -> str:
    """Return the document with ``section`` between its markers. Raises SystemExit if they are missing."""
    before, begin, rest = document.partition(BEGIN)
    _, end, after = rest.partition(END)
    if not (begin and end):
        raise SystemExit(f"The document has no markers for the measurements: {BEGIN} ... {END}")
    return f"{before}{BEGIN}\n\n{section}\n{END}{after}"


def format_summary(results: Results) -> str:
    """Return the size of the run and its slowest query, for the manual."""
    return (
        f"With {results.letters:,} failed records and {results.lines:,} lines in one trust, the slowest of "
        f"{len(results.asked)} lists, searches and pages took {max(timing.p95 for timing in results.asked):.0f} ms at "
        f"the 95th percentile.\nEach was requested {REPETITIONS} times. Measured on {datetime.now(UTC):%Y-%m-%d}: "
        f"{os.cpu_count()} cores, {platform.system()}, PostgreSQL {results.postgresql}, load average "
        f"{results.load:.1f}.\n"
    )


def format_table(results: Results) -> str:
    """Return the figures as Markdown: the summary, and every query with its group."""
    met = sum(timing.met for timing in results.asked)
    summary = f"{format_summary(results)}{met} of {len(results.asked)} are within the goal of {GOAL_MS:.0f} ms."
    lines = [summary, "", "| Query | | 95th percentile, ms | Slowest, ms |", "|---|---|---:|---:|"]
    lines += [
        f"| {timing.group} | {timing.name} | {_format_ms(timing.p95)} | {_format_ms(timing.slowest)} |"
        for timing in results.asked
    ]
    return "\n".join(lines) + "\n"


def _format_ms(value: float) -> str:
    formatted = f"{value:.0f}" if value >= 10 else f"{value:.1f}"
    return formatted if value < GOAL_MS else f"**{formatted}**"
