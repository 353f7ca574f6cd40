"""The migrations that convert what earlier releases stored."""

import msgspec

from services.console.dead_letters.intake import store_letters
from services.console.search_hashes import compute_search_hashes
from shared.audit.hashes import get_staff_key, hash_person_id
from shared.messaging.message import Message
from tests.service.console.web.rig import NOON
from tests.support.migrations import run_migration
from tests.support.tables import engine_of

MANAGER = '{"991": {"roles": ["manager"], "organisations": ["W1"]}}'
SESSION = (
    "INSERT INTO console.sessions (vpd, id, who, name, roles, grants, csrf, started_at, seen_at) "
    "VALUES ('', '{}', '', '', '{}', {}, '', now(), now())"
)
OLD_ROWS = (
    SESSION.format("a", '{"991": ["viewer"]}', "NULL"),
    SESSION.format("b", '{"991": []}', f"'{MANAGER}'"),
    "INSERT INTO console.night_issues VALUES ('991', '2026-03-04', 'upgrade-unfinished', '', 1)",
    "INSERT INTO console.nights VALUES ('991', '2026-03-04', 'file-late', '', 2), ('991', '2026-03-04', '', '', 0)",
)


async def test_sessions_keep_their_grants_and_nights_their_issues(database):
    await run_migration(database, "console", "0018_one_release", *OLD_ROWS)
    async with engine_of(database) as engine, engine.connect() as connection:
        grants = await connection.exec_driver_sql("SELECT grants -> '991' FROM console.sessions ORDER BY id")
        issues = await connection.exec_driver_sql("SELECT what, number FROM console.night_issues")
    assert grants.scalars().all() == [
        {"roles": ["viewer"], "organisations": []},
        {"roles": ["manager"], "organisations": ["W1"]},
    ]
    assert issues.all() == [("file-late", 2)]


async def test_dead_letters_are_indexed_again_by_kind_of_number(database):
    bodies = [
        ("person.upsert", {"person_id": "7", "employee_number": "029900721", "applicant_number": "A1"}),
        ("assignment.upsert", {"person_id": "29900721", "assignment_number": "29900721-2"}),
        ("non_staff.upsert", {"reference": "V-1", "employee_number": "5"}),
        ("person.changed", {"person": {"person_id": "8", "jobs": [{"assignment_number": "9"}]}}),
        *(("completion.upsert", {"user_idnumber": text}) for text in ("991-7", "991-employee:12", "7", "992-7")),
        ("person.upsert", "not a record"),
    ]
    messages = {
        f"letter-{line}": Message(
            exchange="", type=kind, message_id=f"letter-{line}", vpd="991", body=msgspec.json.encode(body),
            stream="feed", file="a file", file_no=1, line=line, code="R103", queue="people.records",
        )
        for line, (kind, body) in enumerate(bodies, 1)
    }  # fmt: skip
    async with engine_of(database) as engine, engine.begin() as connection:
        await store_letters(connection, list(messages.values()), NOON)
        key = await get_staff_key(connection, "991")
    mixed = hash_person_id(key, "991", "29900721")
    await run_migration(
        database,
        "console",
        "0020_hash_kinds",
        "CREATE TABLE console.staff_keys (LIKE settings.staff_keys INCLUDING ALL)",
        "INSERT INTO console.staff_keys TABLE settings.staff_keys",
        "DELETE FROM console.letter_staff",
        f"INSERT INTO console.letter_staff SELECT vpd, '{mixed}', id FROM console.dead_letters",
        f"UPDATE console.dead_letters SET staff = '{{{mixed}}}'",
    )
    expected = {name: list(compute_search_hashes(key, message).staff) for name, message in messages.items()}
    async with engine_of(database) as engine, engine.connect() as connection:
        stored = await connection.exec_driver_sql("SELECT id, staff FROM console.dead_letters")
        indexed = await connection.exec_driver_sql("SELECT letter, hash FROM console.letter_staff")
    assert dict(stored.all()) == expected
    assert set(indexed.all()) == {(name, value) for name, hashes in expected.items() for value in hashes}
    assert [name for name, hashes in expected.items() if mixed in hashes] == ["letter-2"]
