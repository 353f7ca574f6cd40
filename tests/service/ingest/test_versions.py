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


class Folder:
    """A trust's folder and its inbox scanner. ``restart`` simulates a new process."""

    def __init__(self, work: UnitOfWorkFactory, files: Path) -> None:
        self._work = work
        self._files = files
        self.again()

    def again(self) -> None:
        sources = {(VPD, "lms"): LmsFileSource(native_profile(), VPD), (VPD, "trust"): NonStaffFileSource()}
        self._door = InboxScanner(self._work, sources, self._files, Archive(self._files / "archive"), 0)

    async def put(
        self, name: str, content: str, *, second: int, folder: str = "from-trust", then: str = "complete"
    ) -> int:
        """Write a file, scan twice, and give every newly received file the status ``new_status``."""
        path = self._files / VPD / folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(content)
        os.utime(path, (second, second))
        taken = await self._door.run() + await self._door.run()
        async with self._work.engine.begin() as connection:
            await connection.execute(
                text("UPDATE ingest.files SET status = :then WHERE status = 'received'"), {"then": then}
            )
        return taken

    async def names(self) -> list[tuple[str, int]]:
        async with self._work.engine.connect() as connection:
            rows = await connection.execute(
                text("SELECT name, repeats FROM ingest.files ORDER BY length(name), name, repeats")
            )
            return [(row.name, row.repeats) for row in rows]


@pytest.fixture
async def folder(database: str, passwords: Mapping[str, str], tmp_path: Path) -> AsyncIterator[Folder]:
    engine = make_engine(as_role(database, "ingest", passwords["ingest"]), name="test")
    broker = MemoryBroker()
    await broker.start()
    try:
        yield Folder(
            UnitOfWorkFactory("ingest", engine, broker, FixedClock(datetime.fromisoformat("2026-03-02T06:00"))),
            tmp_path,
        )
    finally:
        await engine.dispose()


async def test_each_content_under_one_name_is_the_next_version_also_one_that_was_there_before(folder: Folder) -> None:
    for second, content in enumerate(("a", "b", "a", "c"), start=1000):
        folder.again()
        assert await folder.put("staff.csv", content, second=second) == 1
    assert await folder.names() == [("staff.csv", 0), ("staff (2).csv", 0), ("staff (3).csv", 0), ("staff (4).csv", 0)]


async def test_an_older_version_that_is_put_back_with_its_date_is_the_next_one(folder: Folder) -> None:
    for second, content in ((1000, "a"), (2000, "b"), (1000, "a")):
        folder.again()
        assert await folder.put("staff.csv", content, second=second) == 1
    folder.again()
    assert await folder.put("staff.csv", "a", second=1000) == 0
    assert [name for name, _ in await folder.names()] == ["staff.csv", "staff (2).csv", "staff (3).csv"]


async def test_the_same_content_saved_again_is_the_same_version(folder: Folder) -> None:
    for second, content in enumerate(("a", "b", "b"), start=1000):
        await folder.put("staff.csv", content, second=second)
    assert await folder.names() == [("staff.csv", 0), ("staff (2).csv", 1)]


async def test_a_name_that_a_browser_has_numbered_is_left_to_its_file(folder: Folder) -> None:
    await folder.put("staff (2).csv", "x", second=1000)
    await folder.put("staff.csv", "a", second=1001)
    await folder.put("staff.csv", "b", second=1002)
    assert [name for name, _ in await folder.names()] == ["staff.csv", "staff (2).csv", "staff (3).csv"]


async def test_a_file_of_which_nothing_was_applied_leaves_its_name_to_the_corrected_one(folder: Folder) -> None:
    await folder.put("staff.csv", "a", second=1000, then="quarantined")
    await folder.put("staff.csv", "b", second=1001)
    assert [name for name, _ in await folder.names()] == ["staff.csv", "staff.csv"]
