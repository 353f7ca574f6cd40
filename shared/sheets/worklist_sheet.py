"""The whole worklist for ESR's administrator, as a table to download."""

from collections.abc import Awaitable, Callable, Sequence
from typing import Final

from shared.contracts.choices import MAX_ROWS
from shared.contracts.completions.outbound import WorklistEntry
from shared.formats.spreadsheets import Sheet

_ACTIONS: Final = ("delete", "change", "add")

_FIELDS_BY_HEADING: Final = {
    "Person ID": "person_id",
    "Employee number": "employee_number",
    "Competence ID": "competence_id",
    "Competence": "competence_name",
    "ESR record ID": "esr_record_id",
    "Date from": "date_from",
    "Date to": "date_to",
    "What to do": "instruction",
    "Why": "meaning",
    "Reference": "reference",
}


async def fetch_all(fetch_after: Callable[[str], Awaitable[list[WorklistEntry]]]) -> list[WorklistEntry]:
    """Return the entries of every page."""
    entries: list[WorklistEntry] = []
    while True:
        page = await fetch_after(entries[-1].reference if entries else "")
        entries += page
        if len(page) < MAX_ROWS:
            return entries


def sort_for_typing(entries: Sequence[WorklistEntry]) -> list[WorklistEntry]:
    """Return the entries so that each person is looked up in ESR once, and a wrong record goes before a new one."""
    return sorted(entries, key=_rank_entry)


def _rank_entry(entry: WorklistEntry) -> tuple[object, ...]:
    person = (not entry.employee_number, len(entry.employee_number), entry.employee_number, entry.person_id)
    record = (_ACTIONS.index(entry.action), entry.date_from or entry.new_date_from)
    return (*person, entry.competence_name, *record, entry.reference)


def build_sheet(entries: Sequence[WorklistEntry]) -> Sheet:
    """Return a row for each entry, in the order in which they are typed."""
    rows = [[getattr(entry, name) for name in _FIELDS_BY_HEADING.values()] for entry in sort_for_typing(entries)]
    return Sheet("Worklist", list(_FIELDS_BY_HEADING), rows)
