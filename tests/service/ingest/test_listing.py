"""The list of received files is paginated, newest first, with no gaps or duplicates."""

from collections.abc import AsyncIterator, Mapping
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import httpx2
import pytest
from fastapi import FastAPI
from sqlalchemy import delete, insert
from sqlalchemy.ext.asyncio import AsyncEngine

from esrbridge.embedded import as_role
from services.ingest import schema
from services.ingest.api import make_router
from services.ingest.arrival.archive import Archive
from services.ingest.to_esr.full_file_requests import FullFileRequester
from shared.common.clock import FixedClock
from shared.contracts.choices import FileStatus
from shared.db.engine import TrustReader, make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.memory import MemoryBroker

FILES_URL = "/v1/trusts/993/files"
FIRST = datetime(2026, 1, 1, 6, 10, tzinfo=UTC)
CHECKSUM = "0" * 64

Row = dict[str, Any]


def row(name: str, minutes: int = 0, status: FileStatus = "complete", vpd: str = "993", sha256: str = CHECKSUM) -> Row:
    return {
        "vpd": vpd, "name": name, "sha256": sha256, "origin": "esr", "size": 1, "mtime_ns": 1,
        "received_at": FIRST + timedelta(minutes=minutes), "status": status,
    }  # fmt: skip


class FilesApi:
    """The ingest API on a real database, without background tasks, plus a helper to insert files."""

    def __init__(self, engine: AsyncEngine, folder: Path) -> None:
        self._engine = engine
        work = UnitOfWorkFactory("ingest", engine, MemoryBroker(), FixedClock(FIRST))
        app = FastAPI()
        app.include_router(
            make_router(TrustReader(engine, "ingest"), work, FullFileRequester(work, {}, folder), Archive(folder).path)
        )
        self.client = httpx2.AsyncClient(transport=httpx2.ASGITransport(app), base_url="http://ingest")

    async def add_files(self, *rows: Row) -> None:
        async with self._engine.begin() as connection:
            await connection.execute(insert(schema.FILES), list(rows))

    async def page(self, **params: str | int) -> list[Row]:
        response = await self.client.get(FILES_URL, params=params)
        assert (params, response.status_code) == (params, 200)
        return list(response.json())

    async def is_rejected(self, **params: str | int) -> bool:
        return (await self.client.get(FILES_URL, params=params)).status_code == 422

    async def names(self, **params: str | int) -> list[str]:
        return [file["name"] for file in await self.page(**params)]


@pytest.fixture
async def ingest(module_database: str, passwords: Mapping[str, str], tmp_path: Path) -> AsyncIterator[FilesApi]:
    engine = make_engine(as_role(module_database, "ingest", passwords["ingest"]), name="test")
    async with engine.begin() as connection:
        await connection.execute(delete(schema.FILES))
    files = FilesApi(engine, tmp_path)
    try:
        async with files.client:
            yield files
    finally:
        await engine.dispose()


async def test_pages_list_each_file_once_newest_first_even_with_ties(ingest: FilesApi) -> None:
    many = [row(f"file-{number:03}.DAT", number // 7) for number in range(60)]
    await ingest.add_files(
        *many, row("file-000.DAT", 0, "quarantined", sha256="1" * 64), row("theirs.DAT", 5, vpd="994")
    )
    seen: list[Row] = []
    for _ in range(8):
        seen += await ingest.page(limit=8, after=cursor_for(seen[-1]) if seen else "")
    assert len(seen) == 61
    sort_keys = [(file["received_at"], file["name"], file["sha256"]) for file in seen]
    assert sort_keys == sorted(set(sort_keys), reverse=True)
    assert {file["vpd"] for file in seen} == {"993"}
    assert seen[0]["received_at"] == (FIRST + timedelta(minutes=59 // 7)).isoformat()


async def test_cursor_pages_in_both_directions(ingest: FilesApi) -> None:
    await ingest.add_files(*(row(f"file-{number}.DAT", number) for number in range(9)))
    (fifth,) = (await ingest.page(limit=5))[-1:]
    assert fifth["name"] == "file-4.DAT"
    assert await ingest.names(after=cursor_for(fifth), limit=2) == ["file-3.DAT", "file-2.DAT"]
    assert await ingest.names(before=cursor_for(fifth), limit=2) == ["file-6.DAT", "file-5.DAT"]


async def test_filter_by_status_or_unsettled(ingest: FilesApi) -> None:
    settled: tuple[FileStatus, ...] = ("complete", "quarantined", "refused", "discarded")
    others: tuple[FileStatus, ...] = ("received", "checked", "held", "splitting")
    await ingest.add_files(*(row(f"{status}.DAT", status=status) for status in (*settled, *others)))
    assert await ingest.names(status="held") == ["held.DAT"]
    assert sorted(await ingest.names(unsettled="true")) == sorted(f"{status}.DAT" for status in others)
    assert await ingest.is_rejected(status="nonsense")


async def test_files_from_api_requests_can_be_excluded(ingest: FilesApi) -> None:
    by_request = (f"api-{'0' * 32}.csv", f"moodle-{'0' * 32}.csv")
    await ingest.add_files(*(row(name, 1) for name in by_request), row("api.DAT"))
    assert await ingest.names(requests="false") == ["api.DAT"]
    assert sorted(await ingest.names(folders="false")) == list(by_request)
    assert len(await ingest.names()) == 3


async def test_invalid_cursor_or_limit_is_rejected(ingest: FilesApi) -> None:
    for invalid in ("x", "2026-03-04~a", "2026-03-04T06:00:00~a~b", "~~", "\0"):
        assert (invalid, await ingest.is_rejected(after=invalid), await ingest.is_rejected(before=invalid)) == (
            invalid,
            True,
            True,
        )
    assert (await ingest.is_rejected(limit=0), await ingest.is_rejected(limit=1001)) == (True, True)


async def test_lookup_by_name_returns_only_its_arrivals_in_order(ingest: FilesApi) -> None:
    await ingest.add_files(
        row("a.DAT", 2), row("a.DAT", 1, "quarantined", sha256="1" * 64), row("b.DAT"), row("a.DAT", vpd="994")
    )
    response = await ingest.client.get(f"{FILES_URL}/a.DAT")
    assert [(file["vpd"], file["sha256"][0]) for file in response.json()] == [("993", "1"), ("993", "0")]


def cursor_for(file):
    return f"{file['received_at']}~{file['name']}~{file['sha256']}"
