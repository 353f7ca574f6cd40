"""The memory use of ``ingest`` stays bounded, however large a file or its lines.

CI uses a file of 60 MB; ``make big-file`` uses one of a gigabyte.
"""

import asyncio
import json
import os
from collections.abc import Mapping
from pathlib import Path

import pytest

from shared.accounting import Fate
from tests.e2e.scale.files import full_name, header, put_full, wide_location
from tests.e2e.scale.ingest_alone import IngestProcess, running_consumer, wait_for_status

VPD = "999"
MEGABYTES = int(os.environ.get("ESRBRIDGE_TEST_MEGABYTES", "60"))
COMPLETION_TIMEOUT_SECONDS = 60.0 + 2.0 * MEGABYTES

MAX_PEAK_BYTES = 150 * 1024 * 1024
"""The limit on the process's peak memory, including the interpreter and its libraries."""

LONG_LINE_BYTES = 100 * 1024 * 1024


@pytest.fixture
def broker_url(fresh_vhosts) -> str:
    """A virtual host per test, because each counts the messages in the real queues."""
    return next(fresh_vhosts)


async def test_splitting_a_very_large_file_stays_under_150_mib(
    tmp_path: Path, database: str, passwords: Mapping[str, str], broker_url: str
) -> None:
    count = MEGABYTES * 1_000_000 // (len(wide_location(1)) + 2)
    path = put_full(tmp_path, VPD, (wide_location(number) for number in range(1, count + 1)))
    assert path.stat().st_size > 0.99 * MEGABYTES * 1_000_000
    ingest = IngestProcess(tmp_path, database, passwords["ingest"], broker_url, VPD)
    async with running_consumer(broker_url, VPD) as consumer:
        try:
            ingest.start()
            row = await wait_for_status("the large file complete", COMPLETION_TIMEOUT_SECONDS, ingest, "complete")
            peak = ingest.peak_bytes()
        finally:
            await asyncio.to_thread(ingest.stop)
    assert (row["records"], len(consumer.ids)) == (count, count)
    assert peak < MAX_PEAK_BYTES, f"{peak / 2**20:.0f} MiB"


async def test_dead_lettering_a_whole_large_file_stays_under_150_mib(
    tmp_path: Path, database: str, passwords: Mapping[str, str], broker_url: str
) -> None:
    count = MEGABYTES * 1_000_000 // 4 // len(wide_location(1))
    put_full(tmp_path, VPD, (wide_location(f"{number:031}") for number in range(1, count + 1)))
    ingest = IngestProcess(tmp_path, database, passwords["ingest"], broker_url, VPD)
    try:
        ingest.start()
        row = await wait_for_status("the large file complete", COMPLETION_TIMEOUT_SECONDS, ingest, "complete")
        peak = ingest.peak_bytes()
    finally:
        await asyncio.to_thread(ingest.stop)
    assert json.loads(str(row["fates"])) == {str(int(Fate.DEAD_LETTERED)): count}
    assert peak < MAX_PEAK_BYTES, f"{peak / 2**20:.0f} MiB"


async def test_file_with_a_100_mb_line_is_quarantined_within_150_mib(
    tmp_path: Path, database: str, passwords: Mapping[str, str], broker_url: str
) -> None:
    path = tmp_path / VPD / "from-esr" / full_name(VPD)
    path.parent.mkdir(parents=True)
    with path.open("wb") as file:
        file.write(header(path.name, VPD) + b"\r\nLCA~1~")
        for _ in range(LONG_LINE_BYTES // 2**20):
            file.write(b"x" * 2**20)
        file.write(b"\r\nTRL~1\r\n")
    ingest = IngestProcess(tmp_path, database, passwords["ingest"], broker_url, VPD)
    try:
        ingest.start()
        row = await wait_for_status("the file quarantined", COMPLETION_TIMEOUT_SECONDS, ingest, "quarantined")
        peak = ingest.peak_bytes()
    finally:
        await asyncio.to_thread(ingest.stop)
    assert row["code"] == "F012"
    assert peak < MAX_PEAK_BYTES, f"{peak / 2**20:.0f} MiB"
