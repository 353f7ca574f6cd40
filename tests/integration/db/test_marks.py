"""A trust's failure stands for as long as any replica reports it."""

from datetime import UTC, datetime, timedelta

from sqlalchemy import text

from shared.common.clock import FixedClock
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.memory import MemoryBroker
from shared.platform.progress.store import WorkReader
from shared.platform.service import marks
from shared.platform.service.component import BackgroundTask, Component
from tests.support.tables import engine_of
from tests.support.trust_settings import build_trust_config

TRUSTS = [build_trust_config(vpd="991"), build_trust_config(vpd="992")]


async def test_a_replica_that_skips_the_work_does_not_clear_the_failure_of_another(database, monkeypatch):
    clock = FixedClock(datetime(2026, 3, 2, tzinfo=UTC))
    monkeypatch.setattr(marks, "monotonic", lambda: clock.now().timestamp())
    async with engine_of(database) as engine:
        work = UnitOfWorkFactory("ingest", engine, MemoryBroker(), clock)

        def start_replica(waiting):
            component = Component("ingest", work, jobs=(BackgroundTask("collect", None, lambda: waiting),))
            return marks.MarkWriter(component, TRUSTS, poll_seconds=2)

        async def check_after(minutes, *replicas):
            clock.set(clock.now() + timedelta(minutes=minutes))
            async with engine.begin() as connection:
                await connection.execute(
                    text(f"UPDATE settings.marks SET expires_at = expires_at - interval '{minutes} min'")
                )
            for replica in replicas:
                await replica.run([])
            async with engine.connect() as connection:
                issues = await WorkReader(["ingest"]).add_issues(connection, TRUSTS, clock.now(), [])
            return [issue.vpd for issue in issues]

        failing, skipping = start_replica({"991/esr": "TRANSPORT_UNAVAILABLE"}), start_replica({})
        assert await check_after(1, failing, skipping) == []
        assert await check_after(60, failing, skipping) == ["991"]
        assert await check_after(1, skipping) == ["991"]
        assert await check_after(3, skipping) == []
