"""After an erasure, no file of a folder's database has the person's values, even while its bridge keeps running."""

import asyncio
from datetime import timedelta

import asyncpg
import pytest

from esrbridge import compaction
from esrbridge.folder import STATE
from esrbridge.folder_database import get_url
from shared.contracts.staff import erasure
from tests.e2e.erasure_story import IDENTITY, MANAGER, MERGED, RECORDS_OF_ALL, VPD, Trust
from tests.e2e.trusts import open_folder, write_settings

VALUES = [IDENTITY[name] for name in ("first_name", "last_name", "office_email", "ni_number")]


def search_files(folder):
    """Return the database's files that have any of the values."""
    files = [path for path in (folder / STATE / "postgres").rglob("*") if path.is_file()]
    return [path.relative_to(folder) for path in files if any(value.encode() in path.read_bytes() for value in VALUES)]


@pytest.mark.parametrize("way", ["request", "retention"])
async def test_the_files_are_rewritten_before_the_erasure_counts_as_finished(tmp_path, monkeypatch, way):
    write_settings(tmp_path, {VPD: {"retention": {"leavers_days": 62}}})
    async with open_folder(tmp_path, now="2026-03-02T06:00") as bridge:
        trust = Trust(bridge, get_url(bridge.database), bridge.clock)
        await trust.deliver([record for number, record in enumerate(RECORDS_OF_ALL) if number != 2], full=True)
        await trust.query("ANALYZE")
        assert search_files(tmp_path)

        async def list_unfinished():
            return (await trust.client.call(erasure.GET_PROGRESS.at(VPD), person_id=str(MANAGER))).unfinished

        reader = await asyncpg.connect(trust.url)
        await reader.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
        if way == "request":
            await trust.erase(MANAGER)
            await trust.erase(MERGED)
        else:
            trust.clock.set(trust.clock.now() + timedelta(days=31))
        with monkeypatch.context() as patch:
            patch.setattr(compaction, "READER_POLLS", 1)
            await bridge.until_idle()
        assert await list_unfinished() == ["storage"]

        await asyncio.gather(bridge.until_idle(), reader.close())

        assert await list_unfinished() == []
        assert search_files(tmp_path) == []
    assert search_files(tmp_path) == []
