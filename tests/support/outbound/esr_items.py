"""Completions on their way to ESR."""

from datetime import date, timedelta
from typing import Any

from services.outbound.model.completions import PersonSummary
from services.outbound.model.esr_records import CompletionContent
from services.outbound.model.esr_state import CompletionItem

DAY = date(2026, 3, 10)
FIRE = CompletionContent("5001", "Fire", "2026-03-03", "2027-03-03", method="e-Learning")
LATER = CompletionContent("5001", "Fire", "2026-03-03", "2028-03-03", method="e-Learning")
FERN = PersonSummary("employee", 1, {"last_name": "Placeholder"})


def item(**overrides: Any) -> CompletionItem:
    defaults: dict[str, Any] = {"reference": "R1", "change": "new", "content": FIRE, "state": "confirmed"}
    defaults |= {"written_on": DAY, "person_revision": 1, "person": FERN.columns}
    return CompletionItem(**(defaults | overrides))


def rejected(code: str, **overrides: Any) -> CompletionItem:
    return item(state="rejected", code=code, **overrides)


def overdue(days_ago: int, **overrides: Any) -> CompletionItem:
    return item(state="sent", overdue_since=DAY - timedelta(days=days_ago), **overrides)
