"""Finds the unresolved dead letters about a person."""

from typing import Final

from sqlalchemy import select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console import store
from services.console.dead_letters.views import decode_fields
from services.console.schema import LETTERS, STAFF
from services.console.search_hashes import hash_staff_number
from services.console.web.pages.people.reasons import FailedRecord
from shared.common.number_references import list_spellings
from shared.contracts.staff.people import PersonProfile

MAX_FAILED_RECORDS: Final = 100

_TRAINING_FIELDS: Final = ("competence_id", "competency_name", "competence_name", "certification_idnumber")


async def load_failed_records(connection: AsyncConnection, vpd: str, person: PersonProfile) -> list[FailedRecord]:
    """Return the person's open and replayed dead letters, newest first."""
    key = await store.get_staff_key(connection, vpd)
    hashes = [hash_staff_number(key, vpd, number) for number in person.numbers]
    about = select(STAFF.c.letter).where(STAFF.c.vpd == vpd, STAFF.c.hash.in_(hashes))
    query = select(LETTERS).where(
        LETTERS.c.vpd == vpd, LETTERS.c.id.in_(about), LETTERS.c.state.in_(("open", "replayed"))
    )
    failed = []
    for row in await connection.execute(
        query.order_by(LETTERS.c.last_at.desc(), LETTERS.c.id).limit(MAX_FAILED_RECORDS)
    ):
        fields = decode_fields(store.decode_current(row))
        owner = str(fields.get("person_id") or fields.get("user_idnumber") or "").strip().removeprefix(f"{vpd}-")
        # One person's employee number can be another's person ID.
        if owner and owner not in person.person_ids and person.employee_number not in list_spellings(owner):
            continue
        references = frozenset(str(fields[name]) for name in _TRAINING_FIELDS if fields.get(name))
        failed.append(FailedRecord(row.id, row.code, any(name in fields for name in _TRAINING_FIELDS), references))
    return failed
