"""Lists and exports saved again under the same name: each new content is a new version, imported once."""

import os
from collections.abc import AsyncIterator, Mapping
from datetime import datetime
from pathlib import Path

import pytest
from sqlalchemy import text

from esrbridge.embedded import as_role
from services.ingest.arrival.archive import Archive
from services.ingest.arrival.inbox_scanner import InboxScanner
from services.ingest.lms.files import LmsFileSource
from services.ingest.non_staff.files import NonStaffFileSource
from shared.common.clock import FixedClock
from shared.db.engine import make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.lms.files import native_profile
from shared.messaging.memory import MemoryBroker

VPD = "991"


class Inbox:
    """A trust's folder and its inbox scanner. ``restart`` simulates a new process."""

    def __init__(self, work: UnitOfWorkFactory, files: Path) -> None:
        self._work = work
        self._files = files
        self.restart()

    def restart(self) -> None:
        sources = {(VPD, "lms"): LmsFileSource(native_profile(), VPD), (VPD, "trust"): NonStaffFileSource()}
        self._scanner = InboxScanner(self._work, sources, self._files, Archive(self._files / "archive"), 0)

    async def save(
        self, name: str, content: str, *, mtime: int, folder: str = "from-trust", new_status: str = "complete"
    ) -> int:
        """Write a file, scan twice, and give every newly received file the status ``new_status``."""
        path = self._files / VPD / folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(content)
        os.utime(path, (mtime, mtime))
        received = await self._scanner.run() + await self._scanner.run()
        async with self._work.engine.begin() as connection:
            await connection.execute(
                text("UPDATE ingest.files SET status = :then WHERE status = 'received'"), {"then": new_status}
            )
        return received

    async def names(self) -> list[tuple[str, int]]:
        async with self._work.engine.connect() as connection:
            rows = await connection.execute(
                text("SELECT name, repeats FROM ingest.files ORDER BY length(name), name, repeats")
            )
            return [(row.name, row.repeats) for row in rows]


@pytest.fixture
async def folder(database: str, passwords: Mapping[str, str], tmp_path: Path) -> AsyncIterator[Inbox]:
    engine = make_engine(as_role(database, "ingest", passwords["ingest"]), name="test")
    broker = MemoryBroker()
    await broker.start()
    try:
        yield Inbox(
            UnitOfWorkFactory("ingest", engine, broker, FixedClock(datetime.fromisoformat("2026-03-02T06:00"))),
            tmp_path,
        )
    finally:
        await engine.dispose()


async def test_each_change_is_a_new_version_even_to_earlier_content(folder: Inbox) -> None:
    for mtime, content in enumerate(("a", "b", "a", "c"), start=1000):
        folder.restart()
        assert await folder.save("staff.csv", content, mtime=mtime) == 1
    assert await folder.names() == [("staff.csv", 0), ("staff (2).csv", 0), ("staff (3).csv", 0), ("staff (4).csv", 0)]


async def test_restored_older_file_is_a_new_version(folder: Inbox) -> None:
    for mtime, content in ((1000, "a"), (2000, "b"), (1000, "a")):
        folder.restart()
        assert await folder.save("staff.csv", content, mtime=mtime) == 1
    folder.restart()
    assert await folder.save("staff.csv", "a", mtime=1000) == 0
    assert [name for name, _ in await folder.names()] == ["staff.csv", "staff (2).csv", "staff (3).csv"]


async def test_the_same_content_saved_again_is_the_same_version(folder: Inbox) -> None:
    for mtime, content in enumerate(("a", "b", "b"), start=1000):
        await folder.save("staff.csv", content, mtime=mtime)
    assert await folder.names() == [("staff.csv", 0), ("staff (2).csv", 1)]


async def test_version_names_skip_names_already_used_by_other_files(folder: Inbox) -> None:
    await folder.save("staff (2).csv", "x", mtime=1000)
    await folder.save("staff.csv", "a", mtime=1001)
    await folder.save("staff.csv", "b", mtime=1002)
    assert [name for name, _ in await folder.names()] == ["staff.csv", "staff (2).csv", "staff (3).csv"]


async def test_corrected_file_reuses_the_name_of_a_quarantined_one(folder: Inbox) -> None:
    await folder.save("staff.csv", "a", mtime=1000, new_status="quarantined")
    await folder.save("staff.csv", "b", mtime=1001)
    assert [name for name, _ in await folder.names()] == ["staff.csv", "staff.csv"]


async def test_known_file_in_the_working_directory_is_not_looked_up_again(folder, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    inbox = Inbox(folder._work, Path())
    assert await inbox.save("staff.csv", "a", mtime=1000) == 1
    assert inbox._scanner._scan(set()) == ({}, None)
