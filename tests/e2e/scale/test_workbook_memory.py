"""``ingest`` reads a large workbook within its container's memory limit.

ESRBRIDGE_TEST_WORKBOOK_ROWS=300000 gives a workbook of a large trust's training; with ``-s`` the peak is printed.
"""

import asyncio
import os

import pytest

from tests.e2e.scale.ingest_alone import IngestProcess
from tests.support.waiting import eventually
from tests.support.workbooks import write_large_list

ROWS = int(os.environ.get("ESRBRIDGE_TEST_WORKBOOK_ROWS", "48000"))
MAX_PEAK_MIB = 130 + 100 * ROWS / 240_000
"""The idle process, and a share that grows with the rows. The container's limit is 384 MiB."""


@pytest.mark.parametrize("shared_strings", [False, True], ids=["inline strings", "shared strings"])
async def test_a_large_workbook_is_checked_and_split_in_little_memory(
    tmp_path, database, passwords, fresh_vhosts, shared_strings
):
    write_large_list(tmp_path / "999" / "from-trust" / "list.xlsx", ROWS, shared_strings=shared_strings)
    ingest = IngestProcess(tmp_path, database, passwords["ingest"], next(fresh_vhosts), "999")
    try:
        ingest.start()
        file = await eventually(
            ingest.load_file,
            lambda row: row and (row["position"] or row["code"]),
            timeout_seconds=180,
            explain=ingest.log,
        )
        peak_mib = ingest.peak_bytes() / 2**20
    finally:
        await asyncio.to_thread(ingest.stop)
    print(f"peak: {peak_mib:.0f} MiB")  # noqa: T201
    assert (file["records"], file["code"]) == (ROWS, "")
    assert peak_mib < MAX_PEAK_MIB
