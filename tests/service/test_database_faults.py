"""Database failures that no record causes: the consumer waits, reports why, and resumes by itself."""

import asyncio
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass
from pathlib import Path

import pytest
from sqlalchemy import text
from sqlalchemy.engine import make_url
from sqlalchemy.ext.asyncio import AsyncEngine
from typer.testing import CliRunner

from esrbridge.cli import app
from esrbridge.embedded import as_role
from services.people.handlers import PeopleHandlers
from shared.common.clock import FixedClock
from shared.db.engine import make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.consumer import Consumer
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from tests.integration.db.pgbouncer import pgbouncer
from tests.service.conftest import Serve
from tests.service.console.dead_letters.rig import NOON, QUEUE, VPD, record
from tests.support.service_apis import parse_metrics
from tests.support.trust_settings import build_bridge_config
from tests.support.waiting import TIMEOUT_SECONDS, eventually


@dataclass(slots=True)
class PeopleService:
    """The ``people`` service consuming its queue, and an administrator's engine."""

    consumer: Consumer
    broker: MemoryBroker
    admin: AsyncEngine

    async def execute_as_admin(self, statement: str) -> None:
        async with self.admin.begin() as connection:
            await connection.execute(text(statement))

    async def publish_records(self, *lines: int) -> None:
        await self.broker.publish([record(line, "Sample") for line in lines])

    async def wait_until_blocked_by(self, code: str) -> None:
        await eventually(lambda: self.consumer.lanes[0].waiting_for == code)

    async def wait_until_stored(self, number: int) -> None:
        """Wait until this many records are stored, and assert that none was dead-lettered."""
        await eventually(lambda: self.consumer.handled == number)
        assert await self.broker.depth(f"{QUEUE}.dead-letters") == 0
        async with self.admin.connect() as connection:
            assert await connection.scalar(text("SELECT count(*) FROM people.facts")) == number


@asynccontextmanager
async def running_people(
    database: str, passwords: Mapping[str, str], *, service_url: str = ""
) -> AsyncIterator[PeopleService]:
    """Run ``people``. ``service_url`` overrides the database URL that the service uses."""
    broker = MemoryBroker()
    await broker.start()
    admin = make_engine(database, name="admin", pool=2)
    engine = make_engine(service_url or as_role(database, "people", passwords["people"]), name="test")
    work = UnitOfWorkFactory("people", engine, broker, FixedClock(NOON))
    handlers = PeopleHandlers(work, build_bridge_config({"trusts": [{"vpd": VPD}]}))
    consumer = Consumer(broker, QUEUE, handlers.on_records, work.dead_letter)
    running = asyncio.create_task(consumer.run())
    try:
        yield PeopleService(consumer, broker, admin)
    finally:
        running.cancel()
        await asyncio.gather(running, return_exceptions=True)
        await engine.dispose()
        await admin.dispose()


@pytest.fixture
async def people(database: str, passwords: Mapping[str, str]) -> AsyncIterator[PeopleService]:
    async with running_people(database, passwords) as service:
        yield service


@pytest.mark.parametrize(
    ("before", "after", "code"),
    [
        (
            "ALTER TABLE people.people RENAME COLUMN identity TO missing",
            "ALTER TABLE people.people RENAME COLUMN missing TO identity",
            "DATABASE_NOT_MIGRATED",
        ),
        (
            "ALTER TABLE people.line_fates RENAME TO missing",
            "ALTER TABLE people.missing RENAME TO line_fates",
            "DATABASE_NOT_MIGRATED",
        ),
        (
            "REVOKE INSERT ON people.facts FROM esrbridge_people",
            "GRANT INSERT ON people.facts TO esrbridge_people",
            "DATABASE_REFUSED",
        ),
    ],
    ids=["column", "table", "right"],
)
async def test_records_wait_for_a_missing_column_table_or_privilege(
    people: PeopleService, before: str, after: str, code: str
) -> None:
    await people.execute_as_admin(before)
    await people.publish_records(2, 3, 4)
    await people.wait_until_blocked_by(code)
    await people.execute_as_admin(after)
    await people.wait_until_stored(3)


async def test_migration_under_a_running_service_loses_no_record(people: PeopleService) -> None:
    """The migration invalidates prepared statements, and a record that arrives alone has no others to compare with."""
    await people.publish_records(2)
    await people.wait_until_stored(1)
    await people.execute_as_admin("ALTER TABLE people.facts ALTER COLUMN line TYPE bigint")
    await people.execute_as_admin("ALTER TABLE people.people ALTER COLUMN file_no TYPE numeric")
    await people.publish_records(3)
    await people.wait_until_stored(2)


async def test_after_a_failover_records_wait_until_a_new_connection_reaches_the_new_primary(
    database: str, passwords: Mapping[str, str]
) -> None:
    """A session keeps its initial read-only setting, like a connection to the old primary."""
    name = make_url(database).database
    admin = make_engine(database, name="admin", pool=2)
    async with admin.begin() as connection:
        await connection.execute(text(f"ALTER DATABASE {name} SET default_transaction_read_only = on"))
    async with running_people(database, passwords) as people:
        await people.publish_records(2, 3)
        await people.wait_until_blocked_by("DATABASE_READ_ONLY")
        async with admin.begin() as connection:
            await connection.execute(text("SET TRANSACTION READ WRITE"))
            await connection.execute(text(f"ALTER DATABASE {name} RESET default_transaction_read_only"))
        await people.wait_until_stored(2)
    await admin.dispose()


@pytest.mark.system
async def test_records_are_stored_through_a_session_pooler(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    with pgbouncer(tmp_path / "pgbouncer", as_role(database, "people", passwords["people"])) as pooler_url:
        async with running_people(database, passwords, service_url=f"{pooler_url}?sslmode=require") as people:
            await people.publish_records(*range(2, 42))
            await people.wait_until_stored(40)


async def test_key_too_long_for_an_index_dead_letters_only_its_record(people: PeopleService) -> None:
    long = "".join(chr(0x4E00 + number % 20_000) for number in range(0, 20_011 * 9, 9))
    await people.broker.publish([record(2, "Sample"), record(3, "Sample", person_id=long), record(4, "Sample")])
    await eventually(lambda: people.consumer.handled == 3)
    async with people.broker.subscribe(f"{QUEUE}.dead-letters", prefetch=9) as subscription:
        assert [item.line for item in await subscription.next(9, 0.0)] == [3]


async def test_health_and_metrics_report_what_a_service_waits_for(serve: Serve, database: str) -> None:
    """Even an idle service sweeps its outbox."""
    admin = make_engine(database, name="admin", pool=2)
    async with serve("people", database=database) as running:
        async with admin.begin() as connection:
            await connection.execute(text("ALTER TABLE people.outbox RENAME TO missing"))
        response = await running.wait_for_status("/health/ready", 503)
        metrics = parse_metrics(await running.client.get("/metrics"))
        assert response.json()["waiting"]["sweep"] == "DATABASE_NOT_MIGRATED"
        name = 'esrbridge_loops_waiting_for{code="DATABASE_NOT_MIGRATED",service="people"}'
        assert metrics[name] >= 1
        async with admin.begin() as connection:
            await connection.execute(text("ALTER TABLE people.missing RENAME TO outbox"))
        await running.wait_for_status("/health/ready", 200)
        assert parse_metrics(await running.client.get("/metrics"))[name] == 0
    await admin.dispose()


def test_command_reports_a_refused_login_without_the_password(
    database: str, passwords: Mapping[str, str], tmp_path: Path
) -> None:
    wrong = make_url(database).set(password="canary-4711").render_as_string(hide_password=False)
    password_env = {f"ESRBRIDGE_{service}_PASSWORD".upper(): password for service, password in passwords.items()}
    result = CliRunner().invoke(
        app,
        ["admin", "migrate"],
        env=password_env | {"ESRBRIDGE_ADMIN_DATABASE_URL": wrong, "ESRBRIDGE_SECRETS_DIR": str(tmp_path)},
    )
    assert result.exit_code == 2
    assert result.stderr.startswith("DATABASE_REFUSED: ")
    assert "canary" not in result.output


async def test_batch_with_a_duplicate_key_is_split_instead_of_retried(people: PeopleService) -> None:
    """PostgreSQL cannot update a row twice in one statement, but each record can be stored separately."""
    stored: list[int] = []

    async def store(batch: Sequence[Message]) -> None:
        async with people.admin.begin() as connection:
            await connection.execute(
                text(
                    "INSERT INTO people.deletions SELECT '999', 'person', 'same', 1, line "
                    "FROM unnest(CAST(:lines AS int[])) line "
                    "ON CONFLICT (vpd, entity, key) DO UPDATE SET line = excluded.line"
                ),
                {"lines": [item.line for item in batch]},
            )
        stored.extend(item.line for item in batch)

    async def dead_letter(message: Message, queue: str, error: Exception) -> None:
        raise error

    consumer = Consumer(people.broker, QUEUE, store, dead_letter)
    async with asyncio.timeout(TIMEOUT_SECONDS):
        await consumer.settle([record(2, "Sample"), record(3, "Sample")], consumer.lanes[0])
    assert stored == [2, 3]
