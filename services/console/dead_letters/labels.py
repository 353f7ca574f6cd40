"""Names the people whom the bridge knows only from a record that failed, so that HR can find them in ESR."""

from collections.abc import Collection
from typing import Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.issue_store import MAX_COUNTED
from services.console.store import decode_current
from shared.contracts.attention.tasks import StaffLabel


class _PersonRecord(msgspec.Struct):
    person_id: str = ""
    first_name: str = ""
    last_name: str = ""
    employee_number: str = ""


async def load_labels(connection: AsyncConnection, vpd: str, person_ids: Collection[str]) -> dict[str, StaffLabel]:
    """Return the name and employee number in the newest failed record of each of these people."""
    labels = {}
    for row in await connection.execute(_FAILED_PEOPLE, {"vpd": vpd}):
        try:
            record = msgspec.json.decode(decode_current(row).body, type=_PersonRecord)
        except msgspec.DecodeError:
            continue
        if record.person_id in person_ids:
            name = f"{record.first_name} {record.last_name}".strip()
            labels[record.person_id] = StaffLabel(name=name, employee_number=record.employee_number)
    return labels


# In a line whose columns have slipped (R111), the fields hold other values.
_FAILED_PEOPLE: Final = text(f"""
SELECT message, edited FROM console.dead_letters
WHERE vpd = :vpd AND state = 'open' AND starts_with(type, 'person.') AND code <> 'R111'
ORDER BY first_at, id LIMIT {MAX_COUNTED}
""")  # noqa: S608 - a constant
