"""Files that need attention, and the nightly ingest metrics."""

from collections.abc import AsyncIterator, Mapping
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from esrbridge.embedded import as_role
from services.ingest import attention, metrics
from shared.common.metrics.snapshot import FILES, LINES, TRUSTS
from shared.config import TrustConfig
from shared.contracts.issues import IssueKind
from shared.db.engine import make_engine

NOW = datetime.now(UTC)
TODAY, YESTERDAY = NOW.strftime("%Y%m%d"), (NOW - timedelta(days=1)).strftime("%Y%m%d")
TRUSTS_SERVED = (TrustConfig(vpd="991", name="Fern Valley"), TrustConfig(vpd="992"))


@pytest.fixture
async def connection(database: str, passwords: Mapping[str, str]) -> AsyncIterator[AsyncConnection]:
    engine = make_engine(as_role(database, "ingest", passwords["ingest"]), name="test")
    async with engine.connect() as connection:
        yield connection
    await engine.dispose()


async def came(connection: AsyncConnection, status: str, code: str = "", hours: float = 0, **said: Any) -> None:
    """Insert a file that arrived ``hours`` hours ago."""
    at = NOW - timedelta(hours=hours)
    row = {
        "vpd": "991", "name": f"F{TODAY}{hours}{status}", "sha256": f"{status}{code}", "origin": "esr", "size": 1,
        "mtime_ns": 1, "received_at": at, "status": status, "code": code, "stream": "feed",
        "number": int(f"{at:%Y%m%d}00000001"),
    } | said  # fmt: skip
    names = ", ".join(row)
    await connection.execute(text(f"INSERT INTO ingest.files ({names}) VALUES (:{', :'.join(row)})"), row)


async def alarm(connection: AsyncConnection, kind: str, subject: str) -> None:
    said = {"kind": kind, "subject": subject, "now": NOW}
    await connection.execute(text("INSERT INTO ingest.alarms VALUES ('991', :kind, :subject, :now)"), said)


async def told(connection: AsyncConnection) -> set[tuple[IssueKind, int, str]]:
    found = await attention.find_issues(connection, TRUSTS_SERVED, NOW)
    assert {one.vpd for one in found} <= {"991"}
    return {(one.what, one.number, one.code) for one in found}


async def test_files_that_are_held_refused_or_lost_need_somebody(connection: AsyncConnection) -> None:
    await came(connection, "held", "F006", 3)
    await came(connection, "held", "F006", 2)
    await came(connection, "quarantined", "F002", 5)
    await came(connection, "ready", "F019", 4)
    await came(connection, "complete", "", 6)
    assert await told(connection) == {
        (IssueKind.FILE_HELD, 2, "F006"), (IssueKind.FILE_QUARANTINED, 1, "F002"), (IssueKind.FILE_LOST, 1, "F019")
    }  # fmt: skip
    [held] = [
        one for one in await attention.find_issues(connection, TRUSTS_SERVED, NOW) if one.what is IssueKind.FILE_HELD
    ]
    assert held.since == NOW - timedelta(hours=3)


async def test_a_refused_file_is_settled_when_it_comes_again_in_order_or_its_retention_has_ended(
    connection: AsyncConnection,
) -> None:
    await came(connection, "quarantined", "F002", 5, name="again")
    await came(connection, "complete", "", 4, name="again")
    await came(connection, "quarantined", "F002", 49, name="old", purged_at=NOW)
    assert await told(connection) == set()


async def test_a_file_at_work_needs_somebody_when_it_has_stood_still_for_an_hour(connection: AsyncConnection) -> None:
    await came(connection, "split", "", 5, last_turn=datetime.now(UTC) - timedelta(minutes=50))
    assert await told(connection) == set()
    await connection.execute(text("UPDATE ingest.files SET last_turn = now() - interval '61 minutes'"))
    assert await told(connection) == {(IssueKind.FILE_STUCK, 1, "")}


async def test_a_day_whose_file_has_not_come_needs_somebody_until_a_newer_one_comes(
    connection: AsyncConnection,
) -> None:
    await came(connection, "complete", "", 48)
    await alarm(connection, "late", f"{NOW - timedelta(days=1):%Y-%m-%d}")
    await alarm(connection, "late", f"{NOW:%Y-%m-%d}")
    assert await told(connection) == {(IssueKind.FILE_LATE, 2, "")}
    await came(connection, "complete", "", 24)
    assert await told(connection) == {(IssueKind.FILE_LATE, 1, "")}
    await came(connection, "complete")
    assert await told(connection) == set()


async def test_a_silent_feed_needs_somebody_until_it_is_heard_again(connection: AsyncConnection) -> None:
    await came(connection, "complete", "", 80)
    await alarm(connection, "silent", (NOW - timedelta(hours=79)).replace(tzinfo=None).isoformat())
    assert await told(connection) == {(IssueKind.FEED_SILENT, 1, "")}
    await came(connection, "complete")
    assert await told(connection) == set()


async def test_a_night_is_told_by_files_and_lines_and_names_every_trust(connection: AsyncConnection) -> None:
    await came(connection, "complete", "", 3, records=10, fates='{"16": 9, "96": 1}')
    await came(connection, "splitting", "", 2, records=7, fates='{"16": 3}')
    await came(connection, "complete", "", 30, records=50)
    read = await metrics.read_metrics(connection, TRUSTS_SERVED, NOW)
    assert read[TRUSTS] == {("991", "Fern Valley"): 1, ("992", ""): 1}
    assert read[FILES] == {("991", "complete"): 1, ("991", "splitting"): 1}
    assert {key[1]: number for key, number in read[LINES].items() if number} == {
        "applied": 12, "dead_lettered": 1, "pending": 4
    }  # fmt: skip
