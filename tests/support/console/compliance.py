"""Sample responses for the console's compliance pages."""

from datetime import date
from typing import Any

from services.competency.reporting.board.series import Month, MonthFigure, build_series

COUNTS = {"compliant": 5, "due_30": 1, "due_60": 1, "due_90": 1, "expired": 1, "never": 1}
ROW = {
    "key": "fire_safety",
    "name": "Fire safety",
    "people": 10,
    "lacking_people": 2,
    "required": 10,
    "valid": 8,
    "percent": 80.0,
}
TOTAL = ROW | {"key": "", "name": "", "people": 12345}
FIGURES = {"day": "2026-03-04", "by": "subject", "rows": [ROW | COUNTS], "total": TOTAL | COUNTS}
PERSON_ROW = {
    "person_id": "1000001", "employee_number": "E77", "organisation_id": "100234", "organisation": "Ward 2",
    "staff_group": "Estates", "position": "Ward Manager", "subject": "fire_safety", "requirement": "Fire safety",
    "status": "due_30", "expires_on": "2026-03-20",
}  # fmt: skip
NAME = "Zzyzx-Placeholder"
MONTHS = [
    Month(date(2026, 1, 31), "imported", {"": MonthFigure(62.5)}),
    Month(date(2026, 2, 28), "stored", {"": MonthFigure(65.0, 13, 20)}),
]
HISTORY = {"series": build_series(MONTHS, "", "Valid training", 85).to_json(), "notes": ["Source: <the papers>."]}


def people_list(count: int, **overrides: object) -> dict[str, Any]:
    rows = [PERSON_ROW | {"requirement": f"Fire safety {index}"} | overrides for index in range(1, count + 1)]
    return {"day": "2026-03-04", "status": "due", "total": count, "rows": rows}
