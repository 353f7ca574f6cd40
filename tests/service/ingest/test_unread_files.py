"""A running ingest calls no file late, and lets no other service judge, while a file from ESR is unread."""

import shutil
from collections.abc import AsyncIterator, Mapping
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path

import pytest

from esrbridge.embedded import as_role
from services.ingest import main as ingest
from services.ingest.arrival.unread import MAX_WAIT_SECONDS, UnreadFiles
from shared.common.clock import LONDON, FixedClock
from shared.db.engine import TrustReader, make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.memory import MemoryBroker
from shared.platform.service.component import Component, Context
from tests.support.trust_settings import build_bridge_config

SAMPLES = Path(__file__).parents[2] / "samples"
FULL, CONFIRMATION = "CS_999_CST_CSF_20260302_00000001.DAT", "CS_999_CST_CMC_20260304_00000015.DAT"
READ, LATE = "ingest.FilesRead", "ingest.FileLate"


@dataclass
class Service:
    component: Component
    clock: FixedClock
    inbox: Path
    published: list[str]

    async def judge_after(self, *jobs: str, at: str = "") -> list[str]:
        """Run some jobs and then those that judge, and return the judgements."""
        if at:
            self.clock.set(datetime.fromisoformat(at))
        self.published.clear()
        runs = {job.name: job.run for job in self.component.jobs}
        for name in (*jobs, "calendar", "files-read"):
            await runs[name]()
        return [name for name in self.published if name in (READ, LATE)]


@pytest.fixture
async def service(database: str, passwords: Mapping[str, str], tmp_path: Path) -> AsyncIterator[Service]:
    engine = make_engine(as_role(database, "ingest", passwords["ingest"]), name="test")
    published: list[str] = []
    broker = MemoryBroker(tap=lambda message: published.append(message.type))
    await broker.start()
    clock = FixedClock(datetime(2026, 3, 2, 6, tzinfo=LONDON))
    trust = {"vpd": "999", "calendar": {"latest": "10:00"}, "completions": {"cut_off": "18:00"}}
    config, work = build_bridge_config({"trusts": [trust]}), UnitOfWorkFactory("ingest", engine, broker, clock)
    reader, inbox = TrustReader(engine, "ingest"), tmp_path / "999" / "from-esr"
    inbox.mkdir(parents=True)
    context = Context(config, work, broker, clock, reader, tmp_path, tmp_path / "archive", embedded=False)
    yield Service(ingest.build(context), clock, inbox, published)
    await engine.dispose()


async def test_report_comes_at_start_and_just_before_each_deadline(service: Service) -> None:
    assert await service.judge_after() == [READ]
    assert await service.judge_after(at="2026-03-02T09:57") == []
    assert await service.judge_after(at="2026-03-02T09:58") == [READ]
    assert await service.judge_after(at="2026-03-02T10:00") == [LATE]
    assert await service.judge_after(at="2026-03-02T17:58") == [READ]
    assert await service.judge_after(at="2026-03-03T00:01") == []


async def test_file_in_the_folder_is_not_late(service: Service) -> None:
    await service.judge_after()
    shutil.copy(SAMPLES / FULL, service.inbox)
    assert await service.judge_after(at="2026-03-02T12:00") == []
    assert await service.judge_after("door") == []
    assert await service.judge_after("judge") == [READ]


async def test_postponed_alarm_is_raised_if_the_unread_file_was_another(service: Service) -> None:
    await service.judge_after()
    (service.inbox / "OTHER.DAT").write_bytes(b"damaged")
    assert await service.judge_after("door", at="2026-03-02T12:00") == []
    assert await service.judge_after("judge") == [LATE, READ]


async def test_confirmation_is_unread_until_it_is_applied_or_stuck(service: Service) -> None:
    shutil.copy(SAMPLES / CONFIRMATION, service.inbox)
    assert await service.judge_after("door", "judge", "split") == []

    seconds = 0.0
    unread = UnreadFiles(service.component.work, "esr", (), lambda: seconds)
    assert (await unread.should_wait("999"), await unread.should_wait("998")) == (True, False)
    seconds = MAX_WAIT_SECONDS
    assert not await unread.should_wait("999")


async def test_export_holds_back_the_report_but_not_the_alarm_for_esrs_file(service: Service) -> None:
    await service.judge_after()
    exports = service.inbox.with_name("from-lms")
    exports.mkdir()
    (exports / "passes.csv").write_text(
        "reference,user_idnumber,certification_idnumber,completed_at\nc1,999-1,FIRE,2026-03-01\n"
    )
    assert await service.judge_after(at="2026-03-02T18:00") == [LATE]
    assert await service.judge_after("door", "judge", "split") == []
