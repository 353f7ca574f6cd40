"""Describes tasks in the same words in the commands, the console, the downloads and the morning summary."""

import re
from collections.abc import Mapping
from datetime import date
from typing import Any, Final

from shared.common.clock import format_day
from shared.common.counts import format_count

_ISO_DAY: Final = re.compile(r"(?<![\w-])\d{4}-\d\d-\d\d(?![\w-])")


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


def describe_item(item: Mapping[str, Any]) -> str:
    """Return words such as ``Fire Safety, achieved on 3 March 2026`` for a ``TaskItem``, given as JSON."""
    detail = write_out_days(item.get("detail", ""))
    value = f"the record has '{item['value']}'" if item.get("value") else ""
    return ", ".join(filter(None, (item.get("subject"), detail, value)))


def list_item_lines(task: Mapping[str, Any], limit: int) -> list[str]:
    """Return lines about the first items of an ``OperatorTask``, given as JSON, without repeating what it says."""
    items = task.get("items", ())[:limit]
    people = ["" if task.get("person_id") else _name_person(item) for item in items]
    details = [describe_item(item) for item in items]
    rest = task.get("item_count", 0) - len(items)
    ending = [f"and {rest:,} more"] if items and rest > 0 else []
    if all(task.get("consequence", "").endswith(detail) for detail in details):
        names = ", ".join(filter(None, people))
        return [" ".join((names, *ending))] if names else []
    lines = [": ".join(filter(None, parts)) for parts in zip(people, details, strict=True)]
    return [*filter(None, lines), *ending]


def _name_person(item: Mapping[str, Any]) -> str:
    if not item.get("person_id"):
        return ""
    return str(item.get("name") or f"Person {item['person_id']}")


def write_out_days(text: str) -> str:
    """Return a text with each date such as 2026-03-04 written as 4 March 2026."""
    return _ISO_DAY.sub(_write_day, text)


def _write_day(match: re.Match[str]) -> str:
    try:
        return format_day(date.fromisoformat(match[0]))
    except ValueError:
        return match[0]
