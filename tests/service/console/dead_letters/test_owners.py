"""Whose a failed record is, when its person ID and its employee number point to different people."""

import msgspec

from services.console.dead_letters.intake import store_letters
from services.console.subject_access import export_dead_letters
from shared.contracts.staff.lookup import PersonNumbers
from shared.messaging.message import Message
from tests.service.console.web.rig import NOON
from tests.support.tables import engine_of

HER = PersonNumbers(person_ids=["7"], employee_numbers=["20000007"])
RECORDS = (
    {"person_id": "7"},
    {"employee_number": "20000007"},
    {"person_id": "8", "employee_number": "20000007"},
)


async def test_her_number_beside_another_person_id_does_not_put_a_record_in_her_export(database):
    messages = [
        Message(
            exchange="", type="assignment.upsert", message_id=f"letter-{line}", vpd="991",
            body=msgspec.json.encode(fields), stream="feed", file="a file", file_no=1, line=line, code="R103",
        )
        for line, fields in enumerate(RECORDS, 1)
    ]  # fmt: skip
    async with engine_of(database) as engine, engine.begin() as connection:
        await store_letters(connection, messages, NOON)
        [section] = await export_dead_letters(connection, "991", HER)
    assert [row["record"] for row in section.rows] == list(RECORDS[:2])
