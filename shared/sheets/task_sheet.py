"""Tasks as a table to download, such as the corrections for HR."""

from collections.abc import Sequence
from typing import Final

from shared.contracts.attention.tasks import OperatorTask
from shared.formats.spreadsheets import Sheet

_FIELDS_BY_HEADING: Final = {
    "Due": "due",
    "Employee number": "employee_number",
    "Person ID": "person_id",
    "Name": "name",
    "Ward": "ward",
    "Consequence": "consequence",
    "Problem": "text",
    "What to do": "advice",
    "Owner": "owner",
    "Items": "number",
    "Code": "code",
}


def build_sheet(tasks: Sequence[OperatorTask]) -> Sheet:
    """Return a row for each task."""
    rows = [[str(getattr(task, name)) for name in _FIELDS_BY_HEADING.values()] for task in tasks]
    return Sheet("Tasks", list(_FIELDS_BY_HEADING), rows)
