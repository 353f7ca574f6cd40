"""Says how many tasks there are, in the same words in the status, the console and the morning summary."""

from collections.abc import Mapping
from typing import Any

from shared.common.counts import format_count


def describe_totals(totals: Mapping[str, Any]) -> str:
    """Return a sentence about ``TaskTotals``, given as JSON."""
    if not totals["open"]:
        return "There are no open tasks."
    clauses = [format_count(totals["open"], "task is open", "tasks are open")]
    if totals["due_today"]:
        clauses.append(f"{totals['due_today']:,} due today")
    if totals["overdue"]:
        clauses.append(f"{totals['overdue']:,} overdue")
    return ", ".join(clauses) + "."
