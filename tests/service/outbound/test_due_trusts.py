"""The query for trusts with pending LMS work, run after each batch of events. It skips rows behind a barrier."""

from collections.abc import AsyncIterator
from datetime import UTC, date, datetime
from types import SimpleNamespace
from typing import Any, Final

import pytest
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.store.accounts import people_store
from services.outbound.store.accounts.people_store import _TRUSTS
from shared.db.engine import make_engine
from tests.service.query_plans import disable_autovacuum, max_rows_read

pytestmark = pytest.mark.fresh_sessions

DAY: Final = date(2026, 3, 3)
NOW: Final = datetime(2026, 3, 3, 6, tzinfo=UTC)
ROW_COUNT: Final = 5_000

ACCOUNTS: Final = """
INSERT INTO outbound.accounts (vpd, person_id, revision, file_no, person, dirty, jobs_dirty, seen)
SELECT :vpd, CAST(n AS text), 1, :file_no, '{}', :dirty, true, CAST(:seen AS jsonb) FROM generate_series(1, :many) n
"""
DELIVERIES: Final = """
INSERT INTO outbound.deliveries (vpd, person_id, key, revision, file_no, kind, content, state)
SELECT :vpd, CAST(n AS text), 'k', 1, :file_no, 'certification', '{"a": 1}', 'wanted' FROM generate_series(1, :many) n
"""


@pytest.fixture
async def outbound(database: str) -> AsyncIterator[AsyncConnection]:
    engine = make_engine(database, name="test")
    async with engine.connect() as connection:
        yield connection
    await engine.dispose()


async def insert_rows(connection: AsyncConnection, statement: str, vpd: str = "991", **params: Any) -> None:
    values = {"vpd": vpd, "file_no": 7, "many": 1} | params
    if statement is ACCOUNTS:
        values = {"dirty": True, "seen": None} | values
    await connection.execute(text(statement), values)


async def open_barrier(connection: AsyncConnection, upto: int, vpd: str = "991", stream: str = "feed") -> None:
    params = {"vpd": vpd, "upto": upto, "stream": stream}
    await connection.execute(text("DELETE FROM outbound.gates WHERE vpd = :vpd AND stream = :stream"), params)
    await connection.execute(text("INSERT INTO outbound.gates VALUES (:vpd, :stream, :upto)"), params)


async def trusts_with_work(connection: AsyncConnection, *vpds: str, jobs: bool = True) -> set[str]:
    return await people_store.find_trusts_with_work(connection, make_trusts(*vpds, jobs=jobs), NOW)


def make_trusts(*vpds: str, jobs: bool = True) -> list[Any]:
    return [SimpleNamespace(vpd=vpd, syncs_jobs=jobs, is_planning=False) for vpd in vpds or ("991", "992")]


async def test_account_is_due_in_its_trust_once_its_barrier_opens(
    outbound: AsyncConnection,
) -> None:
    await insert_rows(outbound, ACCOUNTS)
    await insert_rows(outbound, ACCOUNTS, "992", dirty=False)
    assert await trusts_with_work(outbound) == set()
    await open_barrier(outbound, 6)
    await open_barrier(outbound, 99, stream="people")
    assert await trusts_with_work(outbound) == set()
    await open_barrier(outbound, 7)
    assert await trusts_with_work(outbound) == {"991"}
    assert await trusts_with_work(outbound, "992") == set()


async def test_account_without_a_source_file_needs_no_barrier(outbound: AsyncConnection) -> None:
    await insert_rows(outbound, ACCOUNTS, file_no=0)
    assert await trusts_with_work(outbound) == {"991"}


async def test_future_achievement_is_due_on_its_date(outbound: AsyncConnection) -> None:
    await open_barrier(outbound, 7)
    await insert_rows(outbound, ACCOUNTS, dirty=False, seen="{}")
    await insert_rows(outbound, DELIVERIES)
    for day, expected in (("2026-03-04", set()), ("2026-03-03", {"991"})):
        params = {"content": f'{{"achieved_on": "{day}"}}'}
        await outbound.execute(text("UPDATE outbound.deliveries SET content = CAST(:content AS jsonb)"), params)
        assert await trusts_with_work(outbound, jobs=False) == expected


async def test_jobs_are_due_only_if_the_lms_supports_them(outbound: AsyncConnection) -> None:
    await open_barrier(outbound, 7)
    await insert_rows(outbound, ACCOUNTS, dirty=False, seen="{}")
    assert await trusts_with_work(outbound, jobs=True) == {"991"}
    assert await trusts_with_work(outbound, jobs=False) == set()


async def test_account_is_due_once_not_before_or_look_on_is_reached(
    outbound: AsyncConnection,
) -> None:
    await open_barrier(outbound, 7)
    await insert_rows(outbound, ACCOUNTS)
    await outbound.execute(text("UPDATE outbound.accounts SET not_before = '2026-03-03 06:00:01+00'"))
    assert await trusts_with_work(outbound) == set()
    await outbound.execute(text("UPDATE outbound.accounts SET not_before = '2026-03-03 06:00:00+00'"))
    assert await trusts_with_work(outbound) == {"991"}
    await outbound.execute(text("UPDATE outbound.accounts SET dirty = false, look_on = '2026-03-04'"))
    assert await trusts_with_work(outbound) == set()
    await outbound.execute(text("UPDATE outbound.accounts SET look_on = '2026-03-03'"))
    assert await trusts_with_work(outbound) == {"991"}


@pytest.mark.parametrize("state", ["wanted", "withdrawing"])
async def test_achievement_needs_an_account_and_an_open_barrier(outbound: AsyncConnection, state: str) -> None:
    await open_barrier(outbound, 6)
    await insert_rows(outbound, ACCOUNTS, file_no=1, dirty=False)
    await insert_rows(outbound, DELIVERIES)
    await outbound.execute(text(f"UPDATE outbound.deliveries SET state = '{state}'"))
    await outbound.execute(text("UPDATE outbound.accounts SET seen = '{}', jobs_dirty = false"))
    assert await trusts_with_work(outbound) == set()
    await open_barrier(outbound, 7)
    assert await trusts_with_work(outbound) == {"991"}
    await outbound.execute(text("UPDATE outbound.accounts SET seen = NULL"))
    assert await trusts_with_work(outbound) == set()


@pytest.mark.parametrize("known", [True, False])
async def test_rows_behind_a_barrier_are_not_read_even_with_stale_stats(outbound: AsyncConnection, known: bool) -> None:
    await disable_autovacuum(outbound, "outbound.accounts", "outbound.deliveries")
    await open_barrier(outbound, 6)
    await insert_rows(outbound, ACCOUNTS, "992", dirty=False, many=ROW_COUNT // 5)
    await outbound.execute(text("ANALYZE outbound.accounts, outbound.deliveries, outbound.gates"))
    await insert_rows(outbound, ACCOUNTS, many=ROW_COUNT)
    await insert_rows(outbound, DELIVERIES, many=ROW_COUNT)
    if known:
        await outbound.execute(text("ANALYZE outbound.accounts, outbound.deliveries"))
    params = people_store.build_work_params(make_trusts(), NOW)
    assert await max_rows_read(outbound, _TRUSTS, params) < 100


@pytest.mark.parametrize("known", [True, False])
async def test_links_that_wait_for_their_stage_are_not_read(outbound: AsyncConnection, known: bool) -> None:
    await disable_autovacuum(outbound, "outbound.accounts")
    await open_barrier(outbound, 7)
    await insert_rows(outbound, ACCOUNTS, many=ROW_COUNT)
    await outbound.execute(text("UPDATE outbound.accounts SET matched = 'linked'"))
    if known:
        await outbound.execute(text("ANALYZE outbound.accounts"))
    planning = [SimpleNamespace(vpd="991", syncs_jobs=False, is_planning=True)]
    assert await max_rows_read(outbound, _TRUSTS, people_store.build_work_params(planning, NOW)) < 100
    await outbound.execute(text("UPDATE outbound.accounts SET matched = '' WHERE person_id = '999'"))
    assert await people_store.find_trusts_with_work(outbound, planning, NOW) == {"991"}
