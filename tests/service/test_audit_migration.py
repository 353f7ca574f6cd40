"""The seven histories of earlier releases become one trail, with one entry for each action."""

import msgspec

from esrbridge.scratch_database import get_newest_revisions, migrate_tables
from shared.audit.hashes import get_staff_key, hash_person_id
from tests.support.audit import read_entries
from tests.support.tables import engine_of

KEY = b"k" * 32
HERS, HIS = (hash_person_id(KEY, "991", person_id) for person_id in ("1", "2"))
LETTER = "a" * 32

OLD_ROWS = f"""
INSERT INTO console.staff_keys VALUES ('991', '{KEY.decode()}');
INSERT INTO console.deeds (vpd, at, who, credential, display_name, deed, subject, "column", why, service, request_id)
SELECT '991', now(), 'ann', 'sign-in', 'Ann Example', deed, subject, "column", why, service, request FROM (VALUES
    ('matches: link', '{HERS}', '', 'same', '', 'r1'),
    ('matches: link', '{HERS}', '', 'same', 'outbound', 'r1'),
    ('mappings: apply', 'draft', '', 'agreed', '', 'r2'),
    ('tell again (no answer)', '', '', 'lost', '', 'r3'),
    ('revealed', '{LETTER}', 'last_name', 'a call', '', 'r4'),
    ('duplicates: same', '{HERS} {HIS}', '', 'twins', 'people', 'r5')
) AS v(deed, subject, "column", why, service, request);
INSERT INTO console.actions (vpd, letter, at, who, action, why, operation, columns)
VALUES ('991', '{LETTER}', now(), 'bob', 'edit', 'typo', 7, '["last_name"]');
INSERT INTO outbound.decisions (vpd, subject, decision, who, credential, why, decided_at, details)
SELECT vpd, subject, decision, who, 'shared-token-via-console', why, now(), '{{"lms_id": "4"}}' FROM (VALUES
    ('991', '2', 'link', 'ann', 'same'), ('991', '1', 'link', 'ann', 'same'),
    ('991', 'suspensions', 'release', 'ann', 'ok'),
    ('992', '1', 'new', 'rule', 'dormant')) AS v(vpd, subject, decision, who, why);
INSERT INTO competency.mapping_actions (vpd, at, who, action, version, why)
VALUES ('991', now(), 'ann', 'apply', 3, 'agreed');
INSERT INTO competency.requirement_actions (vpd, at, who, action, version, why)
VALUES ('991', now(), 'bob', 'draft', 1, '');
INSERT INTO people.actions (vpd, at, who, action, subject, why, content)
VALUES ('991', now(), 'ann', 'same', '2 1', 'twins', '{{}}');
INSERT INTO ingest.actions (vpd, file, sha256, at, who, action, why)
VALUES ('991', 'a.dat', 'ab', now(), 'bob', 'release', 'fine')
"""
UNSENT = {
    "id": "e1", "vpd": "991", "at": "2026-03-04T12:00:00Z", "request_id": "", "who": "cy", "credential": "folder",
    "action": "revealed a person", "outcome": "done", "why": "", "subject": "", "person_ids": ["2"],
}  # fmt: skip


async def test_old_entries_are_merged_and_keep_their_people(empty_database):
    other = {"exchange": "bridge.events", "body": b"{}"}
    messages = msgspec.msgpack.encode([{"exchange": "bridge.audit", "body": msgspec.json.encode(UNSENT)}, other])
    async with engine_of(empty_database) as engine:
        await migrate_tables(engine, get_newest_revisions() | {"settings": "settings_0009"})
        async with engine.begin() as connection:
            for statement in OLD_ROWS.split(";\n"):
                await connection.exec_driver_sql(statement)
            await connection.exec_driver_sql(
                f"INSERT INTO people.outbox (vpd, messages) VALUES ('991', '\\x{messages.hex()}')"
            )
        await migrate_tables(engine, get_newest_revisions())
        entries = await read_entries(engine)
        async with engine.connect() as connection:
            left = await connection.exec_driver_sql("SELECT messages FROM people.outbox")
            elsewhere = hash_person_id(await get_staff_key(connection, "992"), "992", "1")
    assert [msgspec.msgpack.decode(row.messages) for row in left] == [[other]]
    assert [
        (row.action, row.outcome, row.subject, set(row.people), row.credential, row.history, row.key) for row in entries
    ] == [
        ("matches: link", "done", "", {HIS}, "shared-token", "decisions", "2"),
        ("matches: link", "done", "", {HERS}, "sign-in", "decisions", "1"),
        ("approvals: approve", "done", "suspensions", set(), "shared-token", "decisions", "suspensions"),
        ("matches: new", "done", "", {elsewhere}, "shared-token", "decisions", "1"),
        ("files: release", "done", "a.dat", set(), "", "", ""),
        ("edit", "done", LETTER, set(), "", "letters", "7"),
        ("mappings: apply", "done", "draft", set(), "sign-in", "mappings", "3"),
        ("duplicates: same", "done", "", {HERS, HIS}, "sign-in", "records", "2 1"),
        ("requirements: draft", "done", "version 1", set(), "", "requirements", "1"),
        ("revealed a person", "done", "", {HIS}, "folder", "", ""),
        ("resync", "no answer", "", set(), "sign-in", "", ""),
        ("revealed", "done", LETTER, set(), "sign-in", "", ""),
    ]
