"""Dead letter lookups read few rows when thousands are replayed or their line outcomes arrive."""

from datetime import UTC, datetime
from hashlib import md5
from types import SimpleNamespace
from typing import Final

from sqlalchemy import text

from services.console import store
from services.console.runs.running import BulkRunner
from shared.accounting import Fate, LineFate
from shared.db.engine import make_engine
from tests.service.plans import Heard, most_rows, never_analysed

MANY: Final = 20_000
SAID: Final = 300
SENT: Final = 2_000

LETTERS: Final = """
INSERT INTO console.dead_letters (vpd, id, state, queue, type, code, reason, stream, file, file_no, line, replay,
    failures, first_at, last_at, message)
SELECT '991', md5(n::text), 'open', 'competency.records', 'competency_element.upsert', 'R103', '', 'feed', 'F', 1, n,
    0, 1, now(), now(), '' FROM generate_series(1, :many) n
"""


async def test_letters_of_lines_are_found_without_reading_all_others_of_their_file(database: str) -> None:
    engine = make_engine(database, name="test")
    async with engine.connect() as connection:
        await connection.execute(text(LETTERS), {"many": MANY})
        await connection.execute(text("ANALYZE console.dead_letters"))
        lines = list(range(2, 3 * SAID, 3))
        fates = [(("991", "F"), (line, line, 16, 1)) for line in lines]
        concerned = await store.lock_for_outcomes(connection, fates)
        assert sorted((row.line, row.fate) for row in concerned) == [(line, 16) for line in lines]
        said = {
            "vpd": ["991"] * SAID, "file": ["F"] * SAID, "first": lines, "last": lines, "fate": [16] * SAID,
            "revision": [1] * SAID,
        }  # fmt: skip
        assert await most_rows(connection, store._SELECT_BY_RANGE, said) <= SAID
    await engine.dispose()


ITEMS: Final = """
INSERT INTO console.operation_letters (vpd, operation, place, letter, replay, edits, line, expected, because, state)
SELECT '991', 1, n, md5(n::text), 0, 0, n, 'apply', '', 'sent' FROM generate_series(1, :many) n
"""


async def test_to_change_some_letters_no_others_are_read(database: str) -> None:
    engine = make_engine(database, name="test")
    async with engine.connect() as connection:
        await never_analysed(connection, "console.dead_letters", "console.operation_letters")
        for statement in (LETTERS, ITEMS):
            await connection.execute(text(statement), {"many": MANY})
        some = [md5(str(number).encode()).hexdigest() for number in range(1, SENT + 1)]
        heard = Heard()
        await store.lock_letters(heard, "991", some)
        fate = LineFate(1, Fate.APPLIED, 1)
        await store.resolve_letters(heard, [("991", letter, fate) for letter in some], datetime.now(UTC))
        unit, plan = SimpleNamespace(connection=heard), SimpleNamespace(vpd="991", id=1)
        runner = BulkRunner(None, SimpleNamespace(limits=None))
        await runner._mark_items(unit, plan, range(1, SENT + 1), "sent", datetime.now(UTC))
        assert await heard.most_rows(connection) == [SENT] * 4
    await engine.dispose()
