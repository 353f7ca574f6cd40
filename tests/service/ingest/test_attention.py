"""Files that need attention, and the nightly ingest metrics."""

from collections.abc import AsyncIterator, Mapping
from datetime import UTC, datetime, timedelta

import pytest
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from esrbridge.embedded import as_role
from services.ingest import metrics
from shared.common.metrics.snapshot import FILES, LINES, TRUSTS
from shared.contracts.attention.issues import IssueKind
from shared.db.engine import make_engine
from shared.platform.features.declaration import load_service
from shared.platform.progress.store import WorkReader
from tests.support.features import find_issues
from tests.support.ingest.file_rows import NOW, add_file
from tests.support.trust_settings import build_trust_config

TODAY, YESTERDAY = NOW.strftime("%Y%m%d"), (NOW - timedelta(days=1)).strftime("%Y%m%d")
TRUSTS_SERVED = (build_trust_config(vpd="991", name="Fern Valley"), build_trust_config(vpd="992"))


@pytest.fixture
async def connection(database: str, passwords: Mapping[str, str]) -> AsyncIterator[AsyncConnection]:
    engine = make_engine(as_role(database, "ingest", passwords["ingest"]), name="test")
    async with engine.connect() as connection:
        yield connection
    await engine.dispose()


async def add_alarm(connection: AsyncConnection, kind: str, subject: str) -> None:
    params = {"kind": kind, "subject": subject, "now": NOW}
    await connection.execute(text("INSERT INTO ingest.alarms VALUES ('991', :kind, :subject, :now)"), params)


async def current_issues(connection: AsyncConnection) -> set[tuple[IssueKind, int, str]]:
    issues = await find_issues("ingest", connection, TRUSTS_SERVED, NOW)
    issues = await WorkReader(["ingest"], load_service("ingest").backlogs).add_issues(
        connection, TRUSTS_SERVED, NOW, issues
    )
    assert {issue.vpd for issue in issues} <= {"991"}
    return {(issue.what, issue.number, issue.code) for issue in issues}


async def test_held_quarantined_and_lost_files_need_attention(connection: AsyncConnection) -> None:
    await add_file(connection, "held", "F006", 3)
    await add_file(connection, "held", "F006", 2)
    await add_file(connection, "quarantined", "F002", 5)
    await add_file(connection, "ready", "F019", 4)
    await add_file(connection, "complete", "", 6)
    assert await current_issues(connection) == {
        (IssueKind.FILE_HELD, 2, "F006"), (IssueKind.FILE_QUARANTINED, 1, "F002"), (IssueKind.FILE_LOST, 1, "F019")
    }  # fmt: skip
    [held] = [
        issue
        for issue in await find_issues("ingest", connection, TRUSTS_SERVED, NOW)
        if issue.what is IssueKind.FILE_HELD
    ]
    assert held.since == NOW - timedelta(hours=3)


async def test_quarantine_issue_clears_when_the_file_is_resent_or_purged(
    connection: AsyncConnection,
) -> None:
    await add_file(connection, "quarantined", "F002", 5, name="again")
    await add_file(connection, "complete", "", 4, name="again")
    await add_file(connection, "quarantined", "F002", 49, name="old", purged_at=NOW)
    assert await current_issues(connection) == set()


async def test_file_stalled_for_an_hour_needs_attention(connection: AsyncConnection) -> None:
    await add_file(connection, "split", "", 5, last_turn=datetime.now(UTC) - timedelta(minutes=50))
    assert await current_issues(connection) == set()
    await connection.execute(text("UPDATE ingest.files SET last_turn = now() - interval '61 minutes'"))
    assert await current_issues(connection) == {(IssueKind.FILE_STUCK, 1, "")}


async def test_late_file_needs_attention_until_a_newer_one_arrives(
    connection: AsyncConnection,
) -> None:
    await add_file(connection, "complete", "", 72)
    await add_alarm(connection, "late", f"{NOW - timedelta(days=2):%Y-%m-%d}")
    await add_alarm(connection, "late", f"{NOW:%Y-%m-%d}")
    assert await current_issues(connection) == {(IssueKind.FILE_LATE, 2, "missed-night")}
    await add_file(connection, "complete", "", 24)
    assert await current_issues(connection) == {(IssueKind.FILE_LATE, 1, "")}
    await add_file(connection, "complete")
    assert await current_issues(connection) == set()


async def test_silent_feed_needs_attention_until_a_file_arrives(connection: AsyncConnection) -> None:
    await add_file(connection, "complete", "", 80)
    await add_alarm(connection, "silent", (NOW - timedelta(hours=79)).replace(tzinfo=None).isoformat())
    assert await current_issues(connection) == {(IssueKind.FEED_SILENT, 1, "")}
    await add_file(connection, "complete")
    assert await current_issues(connection) == set()


async def test_metrics_count_files_and_lines_and_list_every_trust(connection: AsyncConnection) -> None:
    await add_file(connection, "complete", "", 3, records=10, fates='{"16": 9, "96": 1}')
    await add_file(connection, "splitting", "", 2, records=7, fates='{"16": 3}')
    await add_file(connection, "complete", "", 30, records=50)
    values = await metrics.read_metrics(connection, TRUSTS_SERVED, NOW)
    assert values[TRUSTS] == {("991", "Fern Valley"): 1, ("992", ""): 1}
    assert values[FILES] == {("991", "complete"): 1, ("991", "splitting"): 1}
    assert {key[1]: number for key, number in values[LINES].items() if number} == {
        "applied": 12, "dead_lettered": 1, "pending": 4
    }  # fmt: skip
