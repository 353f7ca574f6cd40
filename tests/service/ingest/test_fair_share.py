"""One trust's large file delays no other trust's smaller one, at any step of taking it in."""

import asyncio
import os
import shutil
import threading
from contextlib import asynccontextmanager
from pathlib import Path

import pytest
from sqlalchemy import text

from esrbridge.embedded import as_role
from services.ingest import fair_share
from services.ingest import main as ingest
from services.ingest.arrival.archive import Archive
from services.ingest.checking import roster
from services.ingest.esr.files import EsrFileSource
from shared.common.clock import SystemClock
from shared.db.engine import TrustReader, make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.formats.parsing import workbooks
from shared.messaging.memory import MemoryBroker
from shared.platform.service.component import Context
from tests.support.trust_settings import build_bridge_config
from tests.support.waiting import eventually
from tests.support.workbooks import write_large_list

FULL = Path(__file__).parents[2] / "samples" / "CS_999_CST_CSF_20260302_00000001.DAT"
SMALL_TRUST, LARGE_TRUSTS = "998", ("997", "999")


class Gate:
    """Blocks the calls of a function, in its thread, while the test looks at the other trusts."""

    def __init__(self, monkeypatch):
        self._monkeypatch = monkeypatch
        self.blocked = 0
        self.opened = threading.Event()

    def block(self, owner, name, applies=lambda *_: True):
        original = getattr(owner, name)

        def blocking(*args):
            if applies(*args):
                self.blocked += 1
                self.opened.wait()
            return original(*args)

        self._monkeypatch.setattr(owner, name, blocking)

    async def wait_until_blocked(self):
        async def count():
            return self.blocked

        await eventually(count, bool)


@pytest.fixture
def gate(monkeypatch):
    monkeypatch.setattr(fair_share, "POLL_SECONDS", 0.02)
    monkeypatch.setattr(fair_share, "SLOTS", (1, 1, 1))
    return Gate(monkeypatch)


@pytest.fixture
def running(database, passwords, tmp_path, gate):
    """Runs the two jobs in loops of their own, as the service does. Yields a function that waits for a trust."""

    async def repeat(job):
        while True:
            await job.run()
            await asyncio.sleep(0.02)

    @asynccontextmanager
    async def run():
        engine = make_engine(as_role(database, "ingest", passwords["ingest"]), name="test")
        broker, clock = MemoryBroker(), SystemClock()
        await broker.start()
        config = build_bridge_config({"trusts": [{"vpd": vpd} for vpd in (SMALL_TRUST, *LARGE_TRUSTS)]})
        work, reader = UnitOfWorkFactory("ingest", engine, broker, clock), TrustReader(engine, "ingest")
        context = Context(config, work, broker, clock, reader, tmp_path, tmp_path / "archive", embedded=False)

        async def list_ready():
            async with work.reading() as connection:
                return set(await connection.scalars(text("SELECT vpd FROM ingest.files WHERE status = 'ready'")))

        jobs = [asyncio.create_task(repeat(job)) for job in ingest.build(context).jobs if job.name in ("door", "judge")]
        try:
            yield lambda *vpds: eventually(list_ready, lambda ready: ready == set(vpds))
        finally:
            gate.opened.set()
            for job in jobs:
                job.cancel()
            await asyncio.gather(*jobs, return_exceptions=True)
            await engine.dispose()

    return run


def send_workbook(files, vpd, rows):
    write_large_list(files / "list.xlsx", rows, shared_strings=True)
    (files / vpd / "from-trust").mkdir(parents=True)
    return (files / "list.xlsx").rename(files / vpd / "from-trust" / "list.xlsx")


@pytest.mark.parametrize(
    ("owner", "step", "applies"),
    [
        (Archive, "store_file", lambda _, vpd, __: vpd == "999"),
        (EsrFileSource, "check", lambda *_: True),
        (roster, "_next_chunk", lambda _: True),
    ],
    ids=["archiving", "checking", "listing its people"],
)
async def test_a_list_overtakes_another_trusts_esr_file(running, gate, tmp_path, monkeypatch, owner, step, applies):
    monkeypatch.setattr(fair_share, "SIZE_LIMITS", (500, 2**30))
    gate.block(owner, step, applies)
    (tmp_path / "999" / "from-esr").mkdir(parents=True)
    shutil.copy(FULL, tmp_path / "999" / "from-esr")
    async with running() as wait_for:
        await gate.wait_until_blocked()
        (tmp_path / "list.csv").write_text(
            "reference,kind,first_name,last_name,start\nV1,bank,Ann,Example,2026-01-05\n"
        )
        (tmp_path / SMALL_TRUST / "from-trust").mkdir(parents=True)
        (tmp_path / "list.csv").rename(tmp_path / SMALL_TRUST / "from-trust" / "list.csv")
        await wait_for(SMALL_TRUST)
        gate.opened.set()
        await wait_for(SMALL_TRUST, "999")


async def test_large_workbooks_are_unpacked_one_at_a_time_and_a_small_one_overtakes_them(
    running, gate, tmp_path, monkeypatch
):
    monkeypatch.setattr(fair_share, "SIZE_LIMITS", (400_000, 2**30))
    monkeypatch.setattr(workbooks, "_SMALL_UNPACKED_BYTES", 50_000)
    large_bytes = min(send_workbook(tmp_path, vpd, 300).stat().st_size for vpd in LARGE_TRUSTS)
    gate.block(workbooks, "_read_book", lambda file, _: file.seek(0, os.SEEK_END) >= large_bytes)
    async with running() as wait_for:
        await gate.wait_until_blocked()
        send_workbook(tmp_path, SMALL_TRUST, 2)
        await wait_for(SMALL_TRUST)
        assert gate.blocked == 1
        gate.opened.set()
        await wait_for(SMALL_TRUST, *LARGE_TRUSTS)
