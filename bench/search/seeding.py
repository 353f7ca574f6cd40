"""Seed dead letters, their actions and replay plans with a few SQL statements.

The distribution is realistic. Most are open and have one of a few causes, and some causes are rare. The oldest are on
hold and some holds have expired. A tenth belong to one ticket and one team. One file has a hundred times as many as the
others. Other trusts have dead letters too.
"""

import json
from datetime import UTC, datetime
from typing import Any, Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from shared.audit.hashes import get_or_create_staff_key
from shared.messaging.message import Message

VPD: Final = "991"
OTHER_VPDS: Final = ("992", "993")
START: Final = datetime(2026, 1, 1, tzinfo=UTC)
"""When the first dead letter failed; one more failed every four seconds after that."""
PER_FILE: Final = 5_000
PEOPLE: Final = 200_000

_FILL: Final = """
INSERT INTO console.dead_letters (vpd, id, state, queue, type, code, reason, stream, file, file_no, line, replay,
    failures, first_at, last_at, message, cause, staff, subject, assignee, ticket, hold_until)
SELECT CAST(:vpd AS text), md5(CAST(:vpd AS text) || n), s.state, q.queue, t.type, c.code, 'a column is wrong', 'feed',
    'CS_' || :vpd || '_CST_CSC_' || f.file || '.DAT', f.file, n - f.first + 2, 0, 1, a.at, a.at, :message,
    concat_ws(chr(58), c.code, q.queue, t.type), ARRAY[md5('p' || n % :people), md5('e' || n % :people)],
    md5('s' || n),
    CASE WHEN c.code = 'R902' THEN 'team' WHEN n % 1000 = 0 THEN 'person' || n % 7 ELSE '' END,
    CASE WHEN c.code = 'R902' THEN 'INC-1' WHEN n % 500 = 0 THEN 'INC-' || n / 500 ELSE '' END,
    CASE WHEN n < :held THEN now() + interval '1 year' WHEN n % 50 = 0 THEN now() - interval '1 day' END
FROM generate_series(CAST(:first AS int), CAST(:last AS int)) AS n
CROSS JOIN LATERAL (SELECT CAST(:start AS timestamptz) + n * interval '4 s' AS at) a
CROSS JOIN LATERAL (SELECT CASE WHEN n < :large THEN 0 ELSE n / :per_file END AS file,
    CASE WHEN n < :large THEN 0 ELSE n / :per_file * :per_file END AS first) f
CROSS JOIN LATERAL (SELECT CASE WHEN n % 100 < 88 THEN 'open' WHEN n % 100 < 90 THEN 'replayed'
    WHEN n % 100 < 97 THEN 'resolved' ELSE 'discarded' END AS state) s
CROSS JOIN LATERAL (SELECT CASE WHEN n % 1000 = 7 THEN 'R999' WHEN n % 10 < 6 THEN 'R103' WHEN n % 10 < 9 THEN 'R101'
    ELSE 'R902' END AS code) c
CROSS JOIN LATERAL (SELECT CASE WHEN n % 2000 = 7 THEN 'outbound.events' WHEN n % 3 = 0 THEN 'competency.records'
    ELSE 'people.records' END AS queue) q
CROSS JOIN LATERAL (SELECT CASE WHEN n % 3 = 0 THEN 'element.upsert' WHEN n % 10 = 9 THEN 'person.delete'
    WHEN n % 3 = 1 THEN 'assignment.upsert' ELSE 'person.upsert' END AS type) t
"""

_STAFF: Final = """
INSERT INTO console.letter_staff (vpd, hash, letter) SELECT :vpd, unnest(ARRAY[md5('p' || n % :people),
    md5('e' || n % :people)]), md5(CAST(:vpd AS text) || n)
FROM generate_series(CAST(:first AS int), CAST(:last AS int)) AS n
"""

_PLANS: Final = """
INSERT INTO console.operations (vpd, kind, state, who, why, created_at, selection, total, collected, canary,
    per_second, allowed_percent, place, sent, stage, stage_end, changed_at)
SELECT :vpd, CASE WHEN n = 1 THEN 'discard' ELSE 'replay' END, CASE WHEN n = 2 THEN 'paused' ELSE 'done' END,
    'person-1', 'profile corrected', now(), CAST(:selection AS jsonb), p.total, p.total, 5, 50, 10, p.place, p.place,
    'rest', p.total, now()
FROM generate_series(1, 400) AS n CROSS JOIN LATERAL (SELECT CASE WHEN n = 1 THEN :letters / 4 WHEN n = 2
    THEN :letters - :letters / 8 ELSE 5 END AS total, CASE WHEN n = 1 THEN :letters / 4 WHEN n = 2 THEN :letters / 4
    ELSE 5 END AS place) p
"""

_ITEMS: Final = """
INSERT INTO console.operation_letters (vpd, operation, place, letter, replay, edits, line, expected, because, state)
SELECT :vpd, o.id, n, md5(CAST(:vpd AS text) || n), 0, 0, 2, CASE WHEN o.kind = 'discard' THEN 'close' WHEN n % 9 = 0
    THEN 'fail_again' ELSE 'apply' END, 'today''s profile no longer finds it', CASE WHEN n > o.place THEN 'waiting'
    WHEN o.kind = 'discard' THEN 'discarded' WHEN n % 9 = 0 THEN 'skipped' WHEN n % 100 = 1 THEN 'failed'
    ELSE 'applied' END
FROM console.operations o CROSS JOIN LATERAL generate_series(1, o.total) AS n WHERE o.vpd = :vpd
"""

_ACTIONS: Final = """
INSERT INTO settings.audit (vpd, subject, at, decided_at, who, action, verb, why, history, key)
SELECT CAST(:vpd AS text), md5(CAST(:vpd AS text) || n), at, at,
    CASE WHEN n % 100000 = 5 THEN 'person-rare' ELSE 'person-' || n % 5 END, action, action, 'profile corrected',
    'letters', '1'
FROM generate_series(1, CAST(:letters AS int)) AS n,
    LATERAL (SELECT CAST(:start AS timestamptz) + n * interval '4 s' AS at,
        CASE WHEN n % 100000 = 9 THEN 'link' WHEN n % 4 = 0 THEN 'discard' ELSE 'replay' END AS action) entry
"""


async def seed_dead_letters(admin: AsyncEngine, letters: int) -> None:
    """Seed one trust's dead letters, and a twentieth as many for each of two other trusts."""
    async with admin.begin() as connection:
        indexes = await _drop_indexes(connection)
        for vpd, number in ((VPD, letters), *((other, letters // 20) for other in OTHER_VPDS)):
            await get_or_create_staff_key(connection, vpd)
            await _seed_trust(connection, vpd, number)
        for index in indexes:
            await connection.execute(text(index))
        params = {"vpd": VPD, "letters": letters, "start": START, "selection": json.dumps({"code": "R103"})}
        for statement in (_PLANS, _ITEMS, _ACTIONS):
            await connection.execute(text(statement), {key: params[key] for key in params if f":{key}" in statement})


async def _seed_trust(connection: AsyncConnection, vpd: str, letters: int) -> None:
    body = msgspec.json.encode(
        {"person_id": "1000001", "last_name": "Placeholder", "date_from": "no date"} | _PADDING_COLUMNS
    )
    message = Message(exchange="", type="person.upsert", message_id="1" * 32, vpd=vpd, body=body, code="R103")
    params: dict[str, Any] = {"vpd": vpd, "people": PEOPLE, "first": 0, "last": letters - 1}
    await connection.execute(text(_STAFF), params)
    params |= {"start": START, "message": msgspec.msgpack.encode(message)}
    params |= {"held": letters // 10, "large": letters // 10, "per_file": PER_FILE}
    await connection.execute(text(_FILL), params)


_PADDING_COLUMNS: Final = {f"column_{number}": "value" for number in range(20)}


async def _drop_indexes(connection: AsyncConnection) -> list[str]:
    """Drop the dead-letter indexes and return their definitions; rebuilding is faster than maintaining them."""
    query = "SELECT indexname, indexdef FROM pg_indexes WHERE schemaname = 'console' AND tablename = 'dead_letters'"
    rows = (await connection.execute(text(f"{query} AND indexname <> 'dead_letters_pkey'"))).all()
    for row in rows:
        await connection.execute(text(f"DROP INDEX console.{row.indexname}"))
    return [row.indexdef for row in rows]
