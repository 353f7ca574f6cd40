"""A real PostgreSQL with the tables of one service."""

import itertools
import secrets
from collections import Counter
from collections.abc import AsyncIterator, Mapping
from datetime import UTC, datetime
from typing import Any

import pytest
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncEngine

from esrbridge.embedded import as_role
from shared.accounting import Fate
from shared.common.clock import FixedClock
from shared.db.engine import make_engine
from shared.db.facts import FactStore
from shared.db.ledger import OutcomeLedger
from shared.facts import Fact, Version
from shared.messaging.message import Message
from shared.messaging.topology import Topology
from tests.integration.messaging.queues import topology

NOW = FixedClock(datetime(2026, 3, 3, 6, tzinfo=UTC))


FACTS = FactStore("people")


LEDGER = OutcomeLedger("people")


FILE = "CS_999_CST_CSF_20260302_00000001.DAT"


_trusts = itertools.count(1)


@pytest.fixture
async def engine(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[AsyncEngine]:
    new_engine = make_engine(as_role(module_database, "people", passwords["people"]), name="test", pool=20)
    yield new_engine
    await new_engine.dispose()


@pytest.fixture
def vpd() -> str:
    """A trust that no other test of this module uses."""
    return f"trust {next(_trusts)}"


@pytest.fixture
async def empty_outbox(engine: AsyncEngine) -> None:
    async with engine.begin() as connection:
        await connection.execute(text("DELETE FROM people.outbox"))


def fact(vpd: str, file_no: int, line: int = 1, *, key: str = "7", begin: str = "", **data: Any) -> Fact:
    return Fact(vpd, "person", key, begin, "7", Version(f"file {file_no}", file_no, line), data)


async def save(engine: AsyncEngine, *facts: Fact) -> list[Fate]:
    async with engine.begin() as connection:
        return [result.fate for result in await FACTS.save(connection, facts)]


async def live_facts(engine: AsyncEngine, vpd: str, owner: str = "7") -> list[Fact]:
    async with engine.connect() as connection:
        return (await FACTS.load_live(connection, [(vpd, owner)])).get((vpd, owner), [])


async def outcome_counts(engine: AsyncEngine, vpd: str) -> dict[Fate, int]:
    async with engine.connect() as connection:
        blocks = await LEDGER.list_blocks(connection, (vpd, FILE))
    return dict(Counter(outcome.fate for block in blocks for outcome in block.lines()))


@pytest.fixture
def queues() -> Topology:
    """Queues of this test."""
    return topology(f"test{secrets.token_hex(4)}")


def people_queue(queues: Topology) -> str:
    return queues.queues[0].name


async def count_outbox_rows(engine: AsyncEngine) -> int:
    async with engine.connect() as connection:
        return int(await connection.scalar(text("SELECT count(*) FROM people.outbox")) or 0)


def _fields(message: Message) -> dict[str, Any]:
    return {name: getattr(message, name) for name in message.__struct_fields__}
