"""The table of advice has a row for every kind of incident and task."""

from shared.contracts.attention.declaration import Category
from shared.contracts.attention.issue_kinds import list_kinds
from tests.advice.table import list_rows


def test_every_incident_and_task_has_a_row():
    needing_people = {
        kind
        for kind in list_kinds()
        if {kind.declaration.category, *kind.declaration.category_by_code.values()} != {Category.NOTE}
    }
    missing = needing_people - {row.kind for row in list_rows()}
    assert not missing, "add a row to tests/advice/rows/ (docs/development/tests.md#advice)"
