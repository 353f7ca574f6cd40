"""Holidays end a late file's issue, and do not count as silence of one kind of file."""

from datetime import datetime

import pytest

from esrbridge.embedded import as_role
from services.ingest.arrival.calendar_monitor import CalendarMonitor, list_alarms
from services.ingest.issue_store import find_silent_parts
from shared.common.clock import LONDON, FixedClock
from shared.db.engine import make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.memory import MemoryBroker
from tests.support.ingest.file_rows import add_file
from tests.support.profiles import SPLIT, vary_example
from tests.support.trust_settings import build_trust_config


def in_april(day, hour=3):
    return datetime(2026, 4, day, hour, tzinfo=LONDON)


@pytest.fixture
async def work(database, passwords):
    engine, broker = make_engine(as_role(database, "ingest", passwords["ingest"]), name="test"), MemoryBroker()
    await broker.start()
    yield UnitOfWorkFactory("ingest", engine, broker, FixedClock(in_april(14)))
    await engine.dispose()


async def test_a_holiday_that_is_added_too_late_withdraws_only_its_own_alarm(work):
    async def list_late_days(**calendar):
        await CalendarMonitor(work, [build_trust_config(vpd="991", calendar=calendar)], lambda: 0).run()
        async with work.reading() as connection:
            return [alarm["subject"] for alarm in await list_alarms(connection, "991")]

    assert await list_late_days() == []
    work.clock.moment = in_april(15, hour=11)
    assert await list_late_days() == ["2026-04-14", "2026-04-15"]
    assert await list_late_days(extra_holidays=["2026-04-15"]) == ["2026-04-14"]


@pytest.mark.parametrize(("day", "codes"), [(7, []), (9, ["training"])])
async def test_easter_is_no_silence_of_the_training_files(work, tmp_path, day, codes):
    (tmp_path / "ours.yaml").write_text(vary_example(SPLIT))
    trust = build_trust_config(vpd="991", profile=str(tmp_path / "ours.yaml"))
    async with work.engine.begin() as connection:
        await add_file(connection, "complete", hours=24, kind="LC", received_at=in_april(2))
        await add_file(connection, "complete", kind="GOC", received_at=in_april(day))
        assert [issue.code for issue in await find_silent_parts(connection, [trust], in_april(day))] == codes
