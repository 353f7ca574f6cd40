"""A test rig that runs ``confirmations`` on a real database, without sockets, and records its events."""

from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from datetime import datetime
from functools import partial
from typing import Any

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from esrbridge.embedded import as_role
from services.confirmations import schema, store
from services.confirmations.handlers import ConfirmationHandlers
from services.confirmations.monitor import ConfirmationMonitor
from services.confirmations.subject_access import PERSONAL_DATA, erase
from shared import events, records
from shared.accounting import Fate
from shared.common.clock import FixedClock
from shared.db.engine import TrustReader, make_engine
from shared.db.ledger import OutcomeLedger
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.esr.abilities import Abilities, AnswerDetail
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.messaging.topology import DEAD, EVENTS, RECORDS
from shared.platform.erasure.eraser import Eraser
from shared.platform.subject_access import DataSubject
from tests.support.trust_settings import build_trust_config

VPD = "991"
SENT = "CS_991_CST_CMP_20260303_00000001.DAT"
OTHER = "CS_991_CST_CMP_20260304_00000002.DAT"
SENT_AT = "2026-03-03T18:00:05+00:00"
FIRST, SECOND = 1, 2
"""Numbers of confirmation files."""


def cmc(number: int) -> str:
    """Name of a confirmation file."""
    return f"CS_991_CST_CMC_202603{number:02d}_{number:08d}.DAT"


def file_header(
    line: int = 2, number: int = FIRST, *, file: str = SENT, status: str = "SUCCESS", **overrides: str
) -> Message:
    """Return a CFH record: the header of a file's confirmation."""
    counts = {"records_read": "1", "records_success": "1", "records_warning": "0", "records_failed": "0"}
    return _record(
        "confirmation_file.upsert", number, line, {"confirmed_file": file, "file_status": status} | counts | overrides
    )


def confirmation_line(
    reference: str = "R1",
    line: int = 3,
    number: int = FIRST,
    *,
    status: str = "SUCCESS",
    position: int = 1,
    **overrides: str,
) -> Message:
    """Return a CFD record: the confirmation of one completion."""
    columns = {
        "echoed_reference": reference, "load_status": status, "record_position": str(position),
        "confirmed_record_type": "TCA",
    }  # fmt: skip
    return _record("confirmation.upsert", number, line, columns | overrides)


def rejection_line(
    reference: str = "R1", line: int = 3, number: int = FIRST, code: str = "B201", **overrides: Any
) -> Message:
    """Return a CFD record that rejects a completion."""
    return confirmation_line(
        reference, line, number, status="FAIL", message_type="ERROR", message_code=code, **overrides
    )


def answer_file(number: int, *lines: dict[str, str], first_line: int = 2) -> list[Message]:
    """Return summaries and lines with exactly these fields, and their file's FileCompleted."""
    messages = [
        _record("confirmation_file.upsert" if "file_status" in fields else "confirmation.upsert", number, line, fields)
        for line, fields in enumerate(lines, start=first_line)
    ]
    return [*messages, file_completed(number, len(messages))]


def _record(kind: str, number: int, line: int, columns: dict[str, str]) -> Message:
    return Message(
        exchange=RECORDS, type=kind, message_id=f"{number}-{line}", vpd=VPD, body=records.encode(columns),
        stream="cmc", file=cmc(number), file_no=number, line=line,
    )  # fmt: skip


def completion_sent(reference: str = "R1", position: int = 1, *, file: str = SENT, **overrides: Any) -> Message:
    """A CompletionSent."""
    defaults = {"person_id": "7", "key": f"K-{reference}", "competence_id": "100", "achieved_on": "2026-03-01"}
    event = events.CompletionSent(
        vpd=VPD, cause=events.Cause("", "", 0), reference=reference, sent_file=file, position=position,
        **(defaults | {"sent_at": SENT_AT} | overrides),
    )  # fmt: skip
    return event_message(event)


def file_completed(number: int = FIRST, records_: int = 2) -> Message:
    """The FileCompleted of a confirmation file."""
    cause = events.Cause("cmc", cmc(number), number)
    return event_message(events.FileCompleted(vpd=VPD, cause=cause, status="complete", records=records_))


def event_message(event: events.Event) -> Message:
    name = events.NAMES[type(event)]
    return Message(exchange=EVENTS, type=name, message_id=name, vpd=event.vpd, body=events.encode(event))


@dataclass(slots=True)
class ConfirmationsRig:
    """One replica of the service and the events it published."""

    handlers: ConfirmationHandlers
    monitor: ConfirmationMonitor
    work: UnitOfWorkFactory
    clock: FixedClock
    reader: TrustReader
    published: list[events.Event] = field(default_factory=list)
    dead_letters: list[Message] = field(default_factory=list)

    async def deliver(self, *messages: Message) -> None:
        """Handle messages one at a time."""
        for message in messages:
            await self.deliver_batch([message])

    async def deliver_batch(self, messages: Sequence[Message]) -> None:
        """Handle messages in one batch per queue."""
        record_messages = [message for message in messages if message.exchange == RECORDS]
        event_messages = [message for message in messages if message.exchange != RECORDS]
        if record_messages:
            await self.handlers.on_records(record_messages)
        if event_messages:
            await self.handlers.on_events(event_messages)

    async def run_monitor(self) -> None:
        """Run the monitor until no work is left."""
        while await self.monitor.run():
            pass

    async def erase(self, person_id: str) -> None:
        """Erase a person's rows, without the register."""
        async with self.work.unit() as uow:
            await erase(
                uow, DataSubject(VPD, (person_id,)), partial(Eraser(self.work, PERSONAL_DATA)._delete_rows, uow)
            )

    async def read(self, query: Any) -> Any:
        async with self.reader.trust(VPD) as connection:
            return await query(connection)

    async def items(self) -> dict[tuple[str, int], tuple[str, str]]:
        """State and code of each item, by file and position."""
        result = await self.read(lambda connection: store.list_items(connection, VPD, {}))
        return {(entry.sent.sent_file, entry.sent.position): (entry.state, entry.code) for entry in result}

    async def rows(self, statement: str, **values: Any) -> list[tuple[Any, ...]]:
        async with self.work.engine.connect() as connection:
            return [tuple(row) for row in await connection.execute(text(statement), values)]

    async def line_outcome(self, line: int, number: int = FIRST) -> Fate:
        async with self.work.engine.connect() as connection:
            block = await OutcomeLedger("confirmations").get_block(connection, (VPD, cmc(number)), line)
        return block.get(line).fate if block else Fate.PENDING

    async def anomalies(self) -> list[tuple[int, str]]:
        """Return the line and code of each unresolved anomaly."""
        page = await self.read(lambda connection: store.list_anomalies(connection, VPD))
        return [(entry.line, entry.code) for entry in page.unmatched]

    def pop_event_names(self) -> list[str]:
        """Return the names of the events published since the last call."""
        event_names = [type(event).__name__ for event in self.published]
        self.published.clear()
        return event_names

    async def assert_counts_add_up(self) -> None:
        """Assert that each file's counts match its items."""
        mismatches = await self.rows(
            "SELECT * FROM (SELECT vpd, sent_file, count(*) AS sent, count(*) FILTER (WHERE state = 'confirmed') AS c, "
            "count(*) FILTER (WHERE state = 'rejected') AS r, count(*) FILTER (WHERE state = 'open') AS o "
            "FROM confirmations.items GROUP BY 1, 2) i FULL JOIN "
            "(SELECT * FROM confirmations.sent_files WHERE sent > 0) f "
            "USING (vpd, sent_file) WHERE i.sent IS DISTINCT FROM f.sent OR i.c IS DISTINCT FROM f.confirmed "
            "OR i.r IS DISTINCT FROM f.refused OR i.sent <> i.c + i.r + i.o"
        )
        assert mismatches == []


async def clear_tables(connection: AsyncConnection) -> None:
    for table in schema.METADATA.sorted_tables:
        await connection.execute(text(f"DELETE FROM {table.fullname}"))


@asynccontextmanager
async def running_rigs(
    database: str,
    passwords: Mapping[str, str],
    trust: Mapping[str, Any] | None = None,
    *,
    detail: AnswerDetail = "every_record",
    has_summary: bool = True,
    replicas: int = 1,
    now: str = "2026-03-03T18:01",
) -> AsyncIterator[list[ConfirmationsRig]]:
    """Start replicas of the service on a database that is emptied first."""
    config = build_trust_config({"vpd": VPD, **(trust or {})})
    engine = make_engine(as_role(database, "confirmations", passwords["confirmations"]), name="test", pool=4 * replicas)
    published: list[events.Event] = []
    dead_letters: list[Message] = []

    def record_message(message: Message) -> None:
        if message.exchange == EVENTS:
            published.append(events.decode(message.type, message.body))
        elif message.exchange == DEAD:
            dead_letters.append(message)

    broker = MemoryBroker(tap=record_message)
    await broker.start()
    clock = FixedClock(datetime.fromisoformat(now))
    try:
        async with engine.begin() as connection:
            await clear_tables(connection)
        rigs = []
        for _ in range(replicas):
            work = UnitOfWorkFactory("confirmations", engine, broker, clock)
            handlers = ConfirmationHandlers(
                work, {VPD: Abilities(answer_detail=detail, answers_have_summary=has_summary)}
            )
            rigs.append(
                ConfirmationsRig(
                    handlers,
                    ConfirmationMonitor(work, [config]),
                    work,
                    clock,
                    TrustReader(engine, "confirmations"),
                    published,
                    dead_letters,
                )
            )
        yield rigs
    finally:
        await engine.dispose()
