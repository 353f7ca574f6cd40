"""Tasks as a table to download, such as the corrections for HR."""

from collections.abc import Sequence
from typing import Final

from shared.contracts.attention.task_wording import list_item_lines
from shared.contracts.attention.tasks import OperatorTask
from shared.formats.spreadsheets import Sheet

MAX_DETAILS: Final = 20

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
    rows = []
    for task in tasks:
        cells = [str(getattr(task, name)) for name in _FIELDS_BY_HEADING.values()]
        rows.append([*cells, "; ".join(list_item_lines(task.to_json(), MAX_DETAILS))])
    return Sheet("Tasks", [*_FIELDS_BY_HEADING, "Details"], rows)
