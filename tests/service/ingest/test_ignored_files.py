"""Temporary and system files in an inbound folder are ignored."""

from pathlib import Path

from tests.service.conftest import Serve
from tests.support.ingest.files import FULL, drop_file

NAMES = (".hidden.DAT", f"{FULL}.filepart", f"{FULL}.PART", "a.crdownload", "a.tmp", "Thumbs.db", "desktop.ini", "~$a")
LAST = "~~.txt"
"""Sorts after the other names, so they have all been scanned by the time it is picked up."""


async def test_partial_uploads_and_windows_files_are_ignored(serve: Serve, tmp_path: Path) -> None:
    async with serve("ingest") as running:
        for name in (*NAMES, LAST, FULL):
            drop_file(tmp_path, name)
        files = await running.wait_for_json("/v1/trusts/991/files", lambda body: len(body) > 1)
        assert {file["name"] for file in files} == {FULL, LAST}
