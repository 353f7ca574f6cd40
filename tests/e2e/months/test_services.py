"""Running services close a month after an outage through RabbitMQ alone. None of them can call another."""

from contextlib import AsyncExitStack
from datetime import timedelta

from sqlalchemy import insert, select

from services.competency.schema import OPEN_MONTHS
from services.ingest.schema import FILES, PROGRESS
from shared.common.clock import SystemClock
from shared.db.engine import make_engine
from tests.e2e import feed
from tests.e2e.months.trust import SETTINGS, STRUCTURE, VPD, MonthTrust, training
from tests.service.harness import running
from tests.support.trust_settings import build_bridge_config
from tests.support.waiting import eventually


async def test_a_backlog_pauses_at_the_month_end_and_then_goes_on(database, passwords, rabbitmq_url, tmp_path):
    last_day = (SystemClock().today() - timedelta(days=5)).replace(day=1) - timedelta(days=1)
    trust = MonthTrust(tmp_path)
    trust.send_esr(last_day, [*STRUCTURE, *feed.staff(range(1, 5)), training(1, last_day)])
    engine = make_engine(database, name="test")
    config = build_bridge_config({"trusts": [SETTINGS]})

    async def read(column):
        async with engine.connect() as connection:
            return list(await connection.scalars(select(column)))

    async def read_percent():
        return (await service.client.get(f"/v1/trusts/{VPD}/compliance/months")).json()[-1]["percent"]

    async with AsyncExitStack() as stack:
        stack.push_async_callback(engine.dispose)
        async with engine.begin() as connection:
            await connection.execute(insert(OPEN_MONTHS).values(vpd=VPD, day=last_day))
        for name in ("ingest", "people", "outbound", "competency"):
            options = {"database": database, "password": passwords[name], "broker": rabbitmq_url, "files": tmp_path}
            service = await stack.enter_async_context(running(name, **options, config=config))
        await eventually(lambda: read(PROGRESS.c.cut_off), lambda days: days == [last_day])

        trust.send_esr(last_day + timedelta(days=1), [training(2, last_day)])
        trust.send_esr(last_day + timedelta(days=2), [training(3, last_day)])

        assert await eventually(read_percent) == 50
        await eventually(lambda: read(FILES.c.status), lambda statuses: statuses == ["complete"] * 3)
