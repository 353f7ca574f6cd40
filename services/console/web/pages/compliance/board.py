"""The board report: compliance against a target and by month, lowest first."""

import asyncio
from collections.abc import Mapping
from typing import Any, Final

from starlette.responses import Response

from services.console.web.doing import (
    fetch_optional_json,
)
from services.console.web.pages.compliance import people
from services.console.web.pages.compliance.asking import (
    BY,
    NARROWING,
    NOBODYS,
    Asked,
    ask,
    asked_of,
    narrowed,
)
from services.console.web.pages.compliance.plot import change, plot
from services.console.web.sheets import Form, table_file
from services.console.web.site import Page, Visit
from shared.contracts import compliance
from shared.json_types import Json
from shared.spreadsheets import Sheet

SHOWN: Final = 15
"""The number of bars shown initially and in print; the rest are collapsed."""

COLUMNS: Final = {
    "percent": "Valid, %", "required": "Required", "valid": "Valid", "due_30": "Expires within 30 days",
    "due_60": "Expires in 31 to 60 days", "due_90": "Expires in 61 to 90 days", "expired": "Expired",
    "never": "Never achieved", "people": "People", "lacking_people": "People who lack training",
}  # fmt: skip
"""Column headings for tables and downloads."""


async def show(visit: Visit) -> Response:
    """Show compliance by subject, organisation or staff group."""
    asked, problem = asked_of(visit.asked)
    figures, months, names = await asyncio.gather(
        ask(visit, compliance.GET_STATISTICS, by=asked.by, **asked.params), _trend(visit, asked), _names(visit, asked)
    )
    target = visit.trust.compliance.target_percent
    rows = [_bar(row, asked) for row in figures["rows"]]
    rows.sort(key=lambda row: (row["percent"], row["name"].casefold()))
    return visit.page(
        "compliance/board.html",
        422 if problem else 200,
        trust=visit.trust,
        rows=rows,
        shown=SHOWN,
        total=_bar(figures["total"], asked) if figures["total"] else None,
        target=target,
        below=sum(row["percent"] < target for row in rows),
        plot=plot(months, target),
        months=months,
        change=change(months),
        day=figures["day"],
        asked=asked,
        by=BY,
        columns=COLUMNS,
        narrowed=narrowed(asked, names),
        problem=problem,
    )


async def download(visit: Visit) -> Response:
    """Download the statistics as a workbook or CSV. They contain no names."""
    asked, problem = asked_of(visit.asked)
    if problem:
        return await show(visit)
    figures = await ask(visit, compliance.GET_STATISTICS, by=asked.by, **asked.params)
    rows = sorted(figures["rows"], key=lambda row: (row["percent"], row["name"].casefold()))
    total = [figures["total"] | {"key": "", "name": "In all"}] if figures["total"] else []
    cells = [[row["name"] or "None", *(row[name] for name in COLUMNS)] for row in (*rows, *total)]
    form: Form = "xlsx" if visit.asked("format") == "xlsx" else "csv"
    table = Sheet(f"Compliance {figures['day']}", [BY[asked.by], *COLUMNS.values()], cells)
    return table_file(f"compliance-{visit.vpd}-{asked.by}-{figures['day']}", form, table)


def _bar(row: Mapping[str, Any], asked: Asked) -> Json:
    """Return a row with its bar's percentages and its drill-down filters."""
    required = row["required"]
    due = row["due_30"] + row["due_60"] + row["due_90"]
    lacking = row["expired"] + row["never"]
    shares = [round(100 * number / required, 2) if required else 0.0 for number in (row["compliant"], due, lacking)]
    within = asked.kept | {NARROWING[asked.by]: row["key"] or NOBODYS}
    return dict(row) | {"due": due, "lacking": lacking, "shares": shares, "narrowed": within}


async def _trend(visit: Visit, asked: Asked) -> list[Json]:
    """Return the monthly trend, or an empty list if unavailable so that the page still renders."""
    filters: dict[str, Any] = asked.params
    said = await fetch_optional_json(visit, compliance.GET_TREND.at(visit.vpd), **filters)
    return list(said["months"]) if said else []


async def _names(visit: Visit, asked: Asked) -> dict[str, str]:
    """Return the name of the organisation that the statistics are filtered by."""
    if not asked.params.get("organisation"):
        return {}
    found = await ask(visit, compliance.GET_STATISTICS, by="organisation", **asked.params)
    return {"organisation": next((row["name"] for row in found["rows"]), "")}


_HERE: Final = "/trusts/{vpd}/compliance"
PAGES: Final[dict[tuple[str, str], Page]] = {
    ("GET", _HERE): show,
    ("GET", f"{_HERE}/download"): download,
    ("GET", f"{_HERE}/people"): people.listing,
    ("POST", f"{_HERE}/people"): people.names,
}
