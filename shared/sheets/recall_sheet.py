"""One of a recall's lists, as a table to download."""

from collections.abc import Sequence
from typing import Final

from shared.contracts.training.recalls import RecallRow
from shared.formats.spreadsheets import Sheet

_FIELDS_BY_HEADING: Final = {
    "Person ID": "person_id",
    "Employee number": "employee_number",
    "Name": "name",
    "Organisation": "ward",
    "Competence": "competence",
    "Certification": "certification",
    "Achieved on": "achieved_on",
    "Recall": "state",
    "In ESR": "in_esr",
    "In the LMS": "in_lms",
    "Lacks": "lacks",
    "Left with it on": "left_on",
    "Key": "key",
}


def build_sheet(rows: Sequence[RecallRow]) -> Sheet:
    """Return a row for each record."""
    cells = [[getattr(row, name) for name in _FIELDS_BY_HEADING.values()] for row in rows]
    return Sheet("Recall", list(_FIELDS_BY_HEADING), cells)
