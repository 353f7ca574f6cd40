"""Facts for the rules of the people service."""

from datetime import date, timedelta

from shared.facts import Fact, Version

TODAY = date(2026, 3, 3)
YESTERDAY, TOMORROW = TODAY - timedelta(days=1), TODAY + timedelta(days=1)
LONG_AGO = date(2020, 1, 1)


def iso(day: date | None) -> str:
    return day.isoformat() if day else ""


def person(kind: str = "EMP", start: date = LONG_AGO, end: date | None = None, **columns: str) -> Fact:
    data = {
        "person_id": "1", "effective_start": iso(start), "effective_end": iso(end), "system_person_type": kind,
        "last_name": "Placeholder", "first_name": "Zoë", **columns,
    }  # fmt: skip
    return Fact("999", "person", "1", iso(start), "1", Version("A", 1, 1), {k: v for k, v in data.items() if v})


def assignment(key: str = "8", start: date = LONG_AGO, end: date | None = None, **columns: str) -> Fact:
    data = {
        "person_id": "1", "assignment_id": key, "effective_start": iso(start), "effective_end": iso(end),
        "assignment_type": "E", "user_assignment_status": "Active Assignment",
        "system_assignment_status": "ACTIVE_ASSIGN", "assignment_number": f"A{key}", **columns,
    }  # fmt: skip
    return Fact("999", "assignment", key, iso(start), "1", Version("A", 1, 2), {k: v for k, v in data.items() if v})


def application(key: str = "7", start: date = LONG_AGO, end: date | None = None, **columns: str) -> Fact:
    offered = {"assignment_type": "A", "user_assignment_status": "Offer Accepted", "system_assignment_status": "OFFER"}
    offered["projected_hire_date"] = "2026-09-01"
    return assignment(key, start, end, **(offered | columns))
