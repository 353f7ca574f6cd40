"""Reads from failed records what their tasks reveal: the names of people who are not known, and the wrong values."""

from collections.abc import Collection
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.dead_letters.explanation import explain_record
from services.console.dead_letters.views import decode_fields
from services.console.issue_store import MAX_COUNTED
from services.console.store import decode_current
from shared.contracts.attention.tasks import StaffLabel


async def load_labels(connection: AsyncConnection, vpd: str, person_ids: Collection[str]) -> dict[str, StaffLabel]:
    """Return the name and employee number in the newest failed record of each of these people."""
    labels = {}
    for row in await connection.execute(_FAILED_PEOPLE, {"vpd": vpd}):
        fields = decode_fields(decode_current(row))
        if fields.get("person_id") in person_ids:
            name = f"{fields.get('first_name', '')} {fields.get('last_name', '')}".strip()
            labels[fields["person_id"]] = StaffLabel(name=name, employee_number=fields.get("employee_number", ""))
    return labels


async def load_wrong_values(connection: AsyncConnection, vpd: str, pages: Collection[str]) -> dict[str, str]:
    """Return the wrong value of the record on each of these pages, if that page shows it without a reason."""
    pages_by_id = {page.rpartition("/")[2]: page for page in pages}
    values = {}
    for row in await connection.execute(_UNEDITED, {"vpd": vpd, "ids": list(pages_by_id)}):
        explanation = explain_record(decode_current(row), row.code, row.reason, (), is_edited=False)
        for wrong in explanation.wrong:
            values[pages_by_id[row.id]] = wrong.value or ""
    return values


_UNEDITED: Final = text("""
SELECT id, code, reason, message, edited FROM console.dead_letters
WHERE vpd = :vpd AND id = ANY(CAST(:ids AS text[])) AND edited IS NULL
""")

# In a line whose columns have slipped (R111), the fields hold other values.
_FAILED_PEOPLE: Final = text(f"""
SELECT message, edited FROM console.dead_letters
WHERE vpd = :vpd AND state = 'open' AND starts_with(type, 'person.') AND code <> 'R111'
ORDER BY first_at, id LIMIT {MAX_COUNTED}
""")  # noqa: S608 - a constant
