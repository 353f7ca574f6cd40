"""A test rig: ``console`` on a real database, a fake broker, and a fake service that applies or rejects records."""

from collections import defaultdict
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

import msgspec
from sqlalchemy import select, text
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from esrbridge.embedded import as_role
from services.console import store
from services.console.dead_letters.actions import DeadLetterCommands
from services.console.dead_letters.age import AgeMonitor
from services.console.dead_letters.history import list_actions
from services.console.dead_letters.search import Search, Selection
from services.console.dead_letters.validation import RecordValidator
from services.console.domain import compute_checksum
from services.console.handlers import ConsoleHandlers
from services.console.limits import DeadLetterLimits
from services.console.runs.planning import BulkPlanner
from services.console.runs.running import BulkRunner
from services.console.schema import ITEMS, LETTERS
from shared import records
from shared.accounting import Block, Fate, LineFate, block_of
from shared.common.clock import LONDON, FixedClock
from shared.contracts.feeds import outcomes
from shared.db.engine import make_engine
from shared.db.outbox import Outbox, PendingMessages
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import BrokerUnavailableError
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.messaging.topology import DEAD, OUTCOMES
from tests.support.trust_settings import build_bridge_config

VPD = "991"
QUEUE = "people.records"
FILE = "CS_991_CST_CSC_20260303_00000002.DAT"
NOON = datetime(2026, 3, 3, 12, tzinfo=LONDON)
ALL_OPEN = Selection(search=Search())
"""Selects every open dead letter."""


class KilledError(Exception):
    """Simulates the death of the process at this point."""


class RecordingBroker(MemoryBroker):
    """A broker without consumers: messages stay in their queue until the test takes them."""

    durable = True

    def __init__(self) -> None:
        super().__init__()
        self.queues: dict[str, list[Message]] = defaultdict(list)
        self.published: list[Message] = []

    async def publish(self, messages: Sequence[Message]) -> None:
        if self.down:
            raise BrokerUnavailableError("switched off by the test")
        for message in messages:
            self.published.append(message)
            names = (
                (message.routing_key,)
                if message.exchange == ""
                else self.topology.routes(message.exchange, message.routing_key)
            )
            for name in names:
                self.queues[name].append(message)

    async def depth(self, queue: str) -> int:
        return len(self.queues.get(queue, ()))

    def take(self, queue: str) -> list[Message]:
        return self.queues.pop(queue, [])

    def sent_records(self) -> list[Message]:
        """Return the messages published to the records queue."""
        return [message for message in self.published if message.routing_key == QUEUE]


class CrashingOutbox(Outbox):
    """An outbox that can simulate a crash just before or just after the commit."""

    crash_at = ""

    async def add(self, connection: AsyncConnection, messages: Sequence[Message]) -> PendingMessages:
        pending = await super().add(connection, messages)
        self._crash_if("before")
        return pending

    async def publish(self, pending: PendingMessages) -> None:
        self._crash_if("after")
        await super().publish(pending)

    def _crash_if(self, point: str) -> None:
        if self.crash_at == point:
            self.crash_at = ""
            raise KilledError


@dataclass
class FakeRecordService:
    """A fake service that applies records by version and publishes their line outcomes, as the real ones do."""

    broker: RecordingBroker
    error_code_for: Callable[[Mapping[str, str]], str] = lambda fields: (
        "R103" if "!" in fields.get("last_name", "") else ""
    )
    stored: dict[str, tuple[tuple[int, int], dict[str, str]]] = field(default_factory=dict)
    blocks: dict[tuple[str, int], Block] = field(default_factory=dict)
    applied: list[tuple[str, int]] = field(default_factory=list)
    """The (file, line) of each applied record, once for each time it was applied."""

    async def handle(self, messages: Sequence[Message]) -> None:
        for message in messages:
            fields = msgspec.json.decode(message.body, type=dict[str, str])
            code = self.error_code_for(fields)
            if code and not self._block(message).get(message.line).fate.settled:
                await self._dead_letter(message, code)
            else:
                await self._publish_outcome(message, self._apply(message, fields))

    def _apply(self, message: Message, fields: dict[str, str]) -> Fate:
        version = (message.file_no, message.line)
        before = self._block(message).get(message.line).fate
        if before.settled:
            return before
        old = self.stored.get(fields["person_id"], ((0, 0), {}))[0]
        if old > version:
            return Fate.SUPERSEDED
        self.stored[fields["person_id"]] = (version, fields)
        self.applied.append((message.file, message.line))
        return Fate.APPLIED

    async def _dead_letter(self, message: Message, code: str) -> None:
        await self._publish_outcome(message, Fate.DEAD_LETTERED)
        letter = msgspec.structs.replace(
            message, exchange=DEAD, address=f"{QUEUE}.dead", code=code, reason="a column is wrong", queue=QUEUE
        )
        await self.broker.publish([letter])

    async def _publish_outcome(self, message: Message, fate: Fate) -> None:
        line_outcome = self._block(message).decide(message.line, fate)
        await self.broker.publish([outcome_message(message.file, [line_outcome])])

    def _block(self, message: Message) -> Block:
        index = block_of(message.line)
        return self.blocks.setdefault((message.file, index), Block.empty(index))


def outcome_message(file: str, line_outcomes: Sequence[LineFate]) -> Message:
    return Message(
        exchange=OUTCOMES,
        type="people.outcomes",
        message_id=f"{file}-{line_outcomes}",
        vpd=VPD,
        body=outcomes.encode_outcomes(outcomes.Outcomes.of(VPD, file, line_outcomes)),
        file=file,
    )


@dataclass
class Replica:
    """One process of ``console``."""

    work: UnitOfWorkFactory
    handlers: ConsoleHandlers
    planner: BulkPlanner
    runner: BulkRunner
    schemas: RecordValidator

    def operator(self, who: str = "ann") -> DeadLetterCommands:
        return DeadLetterCommands(self.work, who, self.schemas)

    def set_crash_point(self, point: str) -> None:
        assert isinstance(self.work.outbox, CrashingOutbox)
        self.work.outbox.crash_at = point


@dataclass
class DeadLetterRig:
    """The database, the broker, the fake service and the console replicas."""

    engine: AsyncEngine
    broker: RecordingBroker
    owner: FakeRecordService
    clock: FixedClock
    replicas: list[Replica]
    limits: DeadLetterLimits
    admin: str
    """The database owner's URL. No other role can clear the audit tables."""

    @property
    def first_replica(self) -> Replica:
        return self.replicas[0]

    @property
    def planner(self) -> BulkPlanner:
        return self.first_replica.planner

    async def approve(self, number: int, who: str, why: str) -> None:
        """Approve a plan as it stands."""
        plan = await self.planner.show(VPD, number)
        await self.planner.decide(VPD, number, "approve", who, why, compute_checksum(number, plan.kind, plan.total))

    async def create_letters(self, *names: str, first: int = 2, **overrides: Any) -> list[str]:
        """Dead-letter one record for each last name, in which ``!`` is the error. Return the dead letters' IDs."""
        messages = [record(line, name, **overrides) for line, name in enumerate(names, first)]
        await self.owner.handle(messages)
        await self.deliver()
        return [message.message_id for message in messages]

    async def deliver(self, replica: int = 0) -> None:
        """Deliver messages until every queue is empty."""
        while any(self.broker.queues.values()):
            for queue in list(self.broker.queues):
                messages = self.broker.take(queue)
                if queue.endswith(".dead-letters"):
                    await self.replicas[replica].handlers.on_dead_letters(messages)
                elif queue == "console.outcomes":
                    await self.replicas[replica].handlers.on_outcomes(messages)
                elif queue == QUEUE:
                    await self.owner.handle(messages)

    async def run_until_idle(self) -> None:
        """Run the bulk runners and deliver messages until nothing is left to do."""
        while sum([await replica.runner.run() for replica in self.replicas]) or any(self.broker.queues.values()):
            await self.deliver()

    async def row(self, letter: str) -> store.AnyRow:
        async with self.engine.connect() as connection:
            letter_row = await store.find_letter(connection, VPD, letter)
        assert letter_row is not None
        return letter_row

    async def states(self) -> dict[str, str]:
        async with self.engine.connect() as connection:
            rows = await connection.execute(select(LETTERS.c.id, LETTERS.c.state).where(LETTERS.c.vpd == VPD))
            return {row.id: row.state for row in rows}

    async def items(self, number: int) -> list[store.AnyRow]:
        async with self.engine.connect() as connection:
            query = select(ITEMS).where(ITEMS.c.operation == number).order_by(ITEMS.c.place)
            return list((await connection.execute(query)).all())

    async def audit(self, **filters: Any) -> list[dict[str, Any]]:
        async with self.engine.connect() as connection:
            return [action.to_json() for action in await list_actions(connection, VPD, limit=1000, **filters)]

    async def clear_tables(self) -> None:
        async with self.engine.begin() as connection:
            for table in (
                "dead_letters",
                "operations",
                "operation_letters",
                "line_fates",
                "letter_staff",
                "outbox",
            ):
                await connection.execute(text(f"DELETE FROM console.{table}"))
        await clear_audit_tables(self.admin)


async def clear_audit_tables(database: str) -> None:
    """Empty the tables that are append-only for the service."""
    engine = make_engine(database, name="test", pool=2)
    async with engine.begin() as connection:
        await connection.execute(text("SET LOCAL session_replication_role = replica"))  # turns off their triggers
        await connection.execute(text("DELETE FROM settings.audit"))
        await connection.execute(text("DELETE FROM console.edits"))
    await engine.dispose()


def record(
    line: int, last_name: str, *, person_id: str = "", file: str = FILE, file_no: int = 2, **overrides: Any
) -> Message:
    """Return a person record that is valid except perhaps for its last name."""
    fields = {
        "person_id": person_id or str(9_000_000 + line),
        "effective_start": "2026-03-01",
        "employee_number": f"E{line}",
        "last_name": last_name,
        "first_name": "Fern",
        "system_person_type": "EMP",
        "user_person_type": "Employee",
        "hire_date": "2026-03-01",
        **overrides,
    }
    return Message(
        exchange="esr.records",
        type="person.upsert",
        message_id=f"{file_no:04}-{line:06}",
        vpd=VPD,
        body=records.encode(fields),
        stream="feed",
        file=file,
        file_no=file_no,
        line=line,
    )


@asynccontextmanager
async def running_rig(
    database: str, passwords: Mapping[str, str], *, replicas: int = 1, limits: DeadLetterLimits | None = None
) -> AsyncIterator[DeadLetterRig]:
    """Start replicas of ``console`` on a database that is emptied first."""
    config = build_bridge_config({"trusts": [{"vpd": VPD}, {"vpd": "992"}]})
    engine = make_engine(as_role(database, "console", passwords["console"]), name="test", pool=4 * replicas + 4)
    broker, clock = RecordingBroker(), FixedClock(NOON)
    limits = limits or DeadLetterLimits(per_second=1000)
    consoles = []
    for _ in range(replicas):
        work = UnitOfWorkFactory("console", engine, broker, clock)
        work.outbox = CrashingOutbox("console", engine, broker)
        schemas = RecordValidator(config)
        planner = BulkPlanner(work, schemas, limits)
        consoles.append(Replica(work, ConsoleHandlers(work, schemas), planner, BulkRunner(work, planner), schemas))
    rig = DeadLetterRig(engine, broker, FakeRecordService(broker), clock, consoles, limits, database)
    try:
        await rig.clear_tables()
        yield rig
    finally:
        await engine.dispose()


def create_age_monitor(rig: DeadLetterRig) -> AgeMonitor:
    return AgeMonitor(rig.first_replica.work, [VPD], rig.limits)
