"""Finds the unresolved dead letters about a person."""

from operator import attrgetter
from typing import Final

from sqlalchemy.ext.asyncio import AsyncConnection

from services.console import store
from services.console.dead_letters.owners import find_letters
from services.console.dead_letters.views import decode_fields
from services.console.explanations.subjects import FailedRecord
from shared.contracts.staff.lookup import PersonNumbers

MAX_FAILED_RECORDS: Final = 100

_TRAINING_FIELDS: Final = ("competence_id", "competency_name", "competence_name", "certification_idnumber")


async def load_failed_records(connection: AsyncConnection, vpd: str, person: PersonNumbers) -> list[FailedRecord]:
    """Return the person's open and replayed dead letters, newest first."""
    rows = [row for row in await find_letters(connection, vpd, [person]) if row.state in ("open", "replayed")]
    failed = []
    for row in sorted(rows, key=attrgetter("last_at"), reverse=True)[:MAX_FAILED_RECORDS]:
        fields = decode_fields(store.decode_current(row))
        references = frozenset(str(fields[name]) for name in _TRAINING_FIELDS if fields.get(name))
        failed.append(FailedRecord(row.id, row.code, any(name in fields for name in _TRAINING_FIELDS), references))
    return failed
