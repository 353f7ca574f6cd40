"""Dead letter lookups read few rows when thousands are replayed or their line outcomes arrive."""

from datetime import UTC, datetime
from hashlib import md5
from types import SimpleNamespace
from typing import Final

import pytest
from sqlalchemy import text

from services.console import store
from services.console.runs.running import BulkRunner
from shared.accounting import Fate, LineFate
from shared.db.engine import make_engine
from tests.service.query_plans import RecordingConnection, disable_autovacuum, max_rows_read

pytestmark = pytest.mark.fresh_sessions

STORED_LETTERS: Final = 20_000
OUTCOME_COUNT: Final = 300
SENT_COUNT: Final = 2_000

LETTERS: Final = """
INSERT INTO console.dead_letters (vpd, id, state, queue, type, code, reason, stream, file, file_no, line, replay,
    failures, first_at, last_at, message)
SELECT '991', md5(n::text), 'open', 'competency.records', 'competency_element.upsert', 'R103', '', 'feed', 'F', 1, n,
    0, 1, now(), now(), '' FROM generate_series(1, :many) n
"""


async def test_letters_of_lines_are_found_without_reading_all_others_of_their_file(database: str) -> None:
    engine = make_engine(database, name="test")
    async with engine.connect() as connection:
        await connection.execute(text(LETTERS), {"many": STORED_LETTERS})
        await connection.execute(text("ANALYZE console.dead_letters"))
        lines = list(range(2, 3 * OUTCOME_COUNT, 3))
        outcome_ranges = [(("991", "F"), (line, line, 16, 1)) for line in lines]
        locked = await store.lock_found(connection, await store.find_for_outcomes(connection, outcome_ranges))
        assert sorted((row.line, row.fate) for row in locked) == [(line, 16) for line in lines]
        parameters = {
            "vpd": ["991"] * OUTCOME_COUNT,
            "file": ["F"] * OUTCOME_COUNT,
            "first": lines,
            "last": lines,
            "fate": [16] * OUTCOME_COUNT,
            "revision": [1] * OUTCOME_COUNT,
        }
        assert await max_rows_read(connection, store._SELECT_BY_RANGE, parameters) <= OUTCOME_COUNT
    await engine.dispose()


ITEMS: Final = """
INSERT INTO console.operation_letters (vpd, operation, place, letter, replay, edits, line, expected, because, state)
SELECT '991', 1, n, md5(n::text), 0, 0, n, 'apply', '', 'sent' FROM generate_series(1, :many) n
"""


async def test_updating_some_letters_reads_no_others(database: str) -> None:
    engine = make_engine(database, name="test")
    async with engine.connect() as connection:
        await disable_autovacuum(connection, "console.dead_letters", "console.operation_letters")
        for statement in (LETTERS, ITEMS):
            await connection.execute(text(statement), {"many": STORED_LETTERS})
        letter_ids = [md5(str(number).encode()).hexdigest() for number in range(1, SENT_COUNT + 1)]
        recorder = RecordingConnection()
        await store.lock_letters(recorder, "991", letter_ids)
        applied = LineFate(1, Fate.APPLIED, 1)
        await store.resolve_letters(recorder, [("991", letter, applied) for letter in letter_ids], datetime.now(UTC))
        uow, plan = SimpleNamespace(connection=recorder), SimpleNamespace(vpd="991", id=1)
        runner = BulkRunner(None, SimpleNamespace(limits=None))
        await runner._mark_items(uow, plan, range(1, SENT_COUNT + 1), "sent", datetime.now(UTC))
        assert await recorder.max_rows_read(connection) == [SENT_COUNT] * 4
    await engine.dispose()
