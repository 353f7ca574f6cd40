"""Loading a batch of training reads a bounded number of rows, however large a trust's initial load is."""

from collections.abc import AsyncIterator
from datetime import UTC, datetime

import pytest
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.store.to_lms import delivery_store
from services.outbound.store.to_lms.delivery_store import _PENDING
from shared.db.engine import make_engine
from tests.service.query_plans import disable_autovacuum, max_rows_read
from tests.support.trust_settings import build_trust_config

pytestmark = pytest.mark.fresh_sessions

PEOPLE = 3_000
DELIVERIES_PER_PERSON = 3
ROWS = 100
NOW = datetime(2026, 3, 3, 12, tzinfo=UTC)

ACCOUNTS = """
INSERT INTO outbound.accounts (vpd, person_id, revision, file_no, person, dirty, jobs_dirty, seen)
SELECT '999', CAST(n AS text), 1, 0, '{}', false, false, '{}' FROM generate_series(1, :people) n
"""
DELIVERIES = """
INSERT INTO outbound.deliveries (vpd, person_id, key, revision, file_no, kind, content, state)
SELECT '999', CAST(n AS text), CAST(k AS text), 1, 0, CASE k WHEN 1 THEN 'evidence' ELSE 'certification' END,
    jsonb_build_object('achieved_on', '2026-01-0' || CAST(4 - k AS text)),
    CASE k WHEN 2 THEN 'withdrawing' ELSE 'wanted' END
FROM generate_series(1, :people) n, generate_series(1, :each) k
"""


@pytest.fixture
async def outbound(database: str) -> AsyncIterator[AsyncConnection]:
    engine = make_engine(database, name="test")
    async with engine.begin() as connection:
        await disable_autovacuum(connection, "outbound.accounts", "outbound.deliveries")
    async with engine.connect() as connection:
        await connection.execute(text(ACCOUNTS), {"people": PEOPLE})
        await connection.execute(text(DELIVERIES), {"people": PEOPLE, "each": DELIVERIES_PER_PERSON})
        yield connection
    await engine.dispose()


@pytest.mark.parametrize("known", [True, False])
async def test_batch_does_not_read_all_pending_rows(outbound: AsyncConnection, known: bool) -> None:
    if known:
        await outbound.execute(text("ANALYZE outbound.accounts, outbound.deliveries"))
    params = {"vpd": "999", "day": "2026-03-03", "now": NOW, "rows": ROWS, "is_planning": False}
    assert await max_rows_read(outbound, _PENDING, params) <= 2 * ROWS


async def test_batch_takes_people_in_turn_with_withdrawals_first(outbound: AsyncConnection) -> None:
    rows = await delivery_store.load_pending_deliveries(outbound, build_trust_config(vpd="999"), NOW, 5)
    assert [(row.person_id, row.key) for row in rows] == [("1", "2"), ("1", "3"), ("1", "1"), ("10", "2"), ("10", "3")]
