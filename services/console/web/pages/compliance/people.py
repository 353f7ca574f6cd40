"""Lists the people behind the statistics: anonymously, or by name for authorised users who give a reason."""

from datetime import date
from typing import Any, Final

from starlette.responses import Response

from services.console.web.pages.compliance.asking import (
    CHOICES,
    MOST,
    PAGE,
    STATUSES,
    Asked,
    ask,
    asked_of,
    narrowed,
)
from services.console.web.sheets import Form, table_file
from services.console.web.site import Visit
from shared.contracts import compliance
from shared.spreadsheets import Sheet

MOST_OF_ALL: Final = 1_000_000
COLUMNS: Final = {
    "name": "Name", "employee_number": "Employee number", "person_id": "Person ID", "organisation": "Organisation",
    "staff_group": "Staff group", "position": "Position", "requirement": "Training", "status": "Status",
    "expires_on": "Expires on",
}  # fmt: skip
"""Column headings of the download."""


async def listing(visit: Visit) -> Response:
    """List the people behind a statistic, without identifying them."""
    asked, problem = asked_of(visit.asked)
    return await _page(visit, asked, problem)


async def names(visit: Visit) -> Response:
    """Show or download the list with names, after auditing who requested it and why."""
    asked, problem = asked_of(lambda name: visit.form.get(name, "").strip()[:300])
    why = visit.form.get("why", "").strip()[:1000]
    if not why:
        problem = problem or ("why", "Say why you need the names")
    if problem:
        return await _page(visit, asked, problem)
    wanted = visit.form.get("as", "")
    form: Form | None = "xlsx" if wanted == "xlsx" else "csv" if wanted == "csv" else None
    about = ", ".join((asked.status, *(value for value in asked.kept.values() if value)))
    deed = "downloaded names of compliance" if form else "revealed names of compliance"
    await visit.site.sessions.write_down(visit.vpd, visit.caller.who, deed, subject=about, why=why)
    if form is None:
        return await _page(visit, asked, None, named=True)
    said = await ask(visit, compliance.LIST_PEOPLE, status=asked.status, reveal=True, limit=MOST_OF_ALL, **asked.params)
    rows = [[_cell(name, row[name]) for name in COLUMNS] for row in said["rows"]]
    table = Sheet(f"{CHOICES[asked.status][:18]} {said['day']}", list(COLUMNS.values()), rows)
    return table_file(f"compliance-{visit.vpd}-{asked.status}-{said['day']}", form, table)


def _cell(name: str, value: Any) -> Any:  # noqa: ANN401 - a cell
    if name == "status":
        return STATUSES.get(value, value)
    return date.fromisoformat(value) if name == "expires_on" and value else value


async def _page(visit: Visit, asked: Asked, problem: tuple[str, str] | None, *, named: bool = False) -> Response:
    limit = min(asked.page * PAGE, MOST)
    said = await ask(visit, compliance.LIST_PEOPLE, status=asked.status, reveal=named, limit=limit, **asked.params)
    first = (asked.page - 1) * PAGE
    called = {"organisation": next((row["organisation"] for row in said["rows"]), "")}
    return visit.page(
        "compliance/people.html",
        422 if problem else 200,
        trust=visit.trust,
        rows=said["rows"][first : first + PAGE],
        total=said["total"],
        pages=max(1, -(-min(said["total"], MOST) // PAGE)),
        day=said["day"],
        asked=asked,
        choices=CHOICES,
        narrowed=narrowed(asked, called),
        statuses=STATUSES,
        named=named,
        most=MOST,
        problem=problem,
    )
