"""The unit of work: state, line outcomes, events and dead letters commit together or not at all."""

from collections import Counter
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from typing import Final

from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from shared import events
from shared.accounting import Fate
from shared.codes import MessageCode
from shared.common.clock import Clock
from shared.common.metrics.registry import Metrics
from shared.contracts.feeds import outcomes
from shared.db.engine import autocommit
from shared.db.ledger import FileKey, OutcomeLedger
from shared.db.outbox import Outbox
from shared.db.sequencing.sequencer import SEQUENCED_SERVICES, EventSequencer, FileNumber, Watermark
from shared.errors import BridgeError, RecordError
from shared.messaging.broker import Broker
from shared.messaging.message import Message, derived_id, trace_of
from shared.messaging.topology import DEAD, EVENTS, OUTCOMES
from shared.messaging.tracing.tracer import TRACER

MAX_REASON_LENGTH: Final = 500


class UnitOfWork:
    """Collects a transaction's messages and line outcomes, to be written just before it commits."""

    def __init__(self, connection: AsyncConnection, timestamp: int) -> None:
        self.connection = connection
        self.timestamp = timestamp
        self.messages: list[Message] = []
        self.outcomes_by_line: dict[tuple[FileKey, int], Fate] = {}
        self.codes: dict[FileKey, dict[int, str]] = {}
        """The error codes of dead-lettered lines."""
        self.files: dict[FileKey, FileNumber] = {}
        """Files whose records were handled. Their event counts are published with the outcomes."""
        self.republished_counts: dict[FileKey, list[Watermark]] = {}
        """The event counts of files whose state has been republished."""

    def set_outcome(self, vpd: str, file: str, line: int, outcome: Fate) -> None:
        """Set a line's outcome. A message without a source line (``line`` 0) has none."""
        if line:
            self.outcomes_by_line[(vpd, file), line] = outcome

    def set_record_outcome(self, message: Message, outcome: Fate) -> None:
        """Set a record's outcome, once all events that follow from it have been emitted."""
        self.set_outcome(message.vpd, message.file, message.line, outcome)
        self.files[message.vpd, message.file] = (message.vpd, message.stream, message.file_no)

    def has_outcome(self, vpd: str, file: str, line: int) -> bool:
        """Whether this unit of work sets that line's outcome."""
        return ((vpd, file), line) in self.outcomes_by_line

    def emit(self, event: events.Event, *identity: str | int, skips_own_queues: bool = False) -> None:
        """Publish an event once the transaction is committed.

        ``identity``, usually a key and its revision, determines the message id, so a republished event keeps it.
        With ``skips_own_queues``, none of our services needs the event, so only other subscribers get it.
        """
        name = events.NAMES[type(event)]
        cause = event.cause
        self.messages.append(
            Message(
                exchange=EVENTS,
                type=name,
                message_id=derived_id(name, event.vpd, *identity),
                vpd=event.vpd,
                body=events.encode(event),
                stream=cause.stream,
                file=cause.file,
                file_no=cause.file_no,
                timestamp=self.timestamp,
                traceparent=TRACER.for_event(event) or (trace_of(event.vpd, cause.file, 0) if cause.file else ""),
                bundled=skips_own_queues,
            )
        )

    def dead_letter(self, message: Message, queue: str, error: Exception) -> None:
        """Dead-letter a message with its reason, and set its line's outcome accordingly."""
        self.set_record_outcome(message, Fate.DEAD_LETTERED)
        self.codes.setdefault((message.vpd, message.file), {})[message.line] = describe_error(error)[0]
        self.publish_dead_letter(message, queue, error)

    def publish_dead_letter(self, message: Message, queue: str, error: Exception) -> None:
        """Send a message to the dead-letter queue of ``queue`` with its reason. The caller sets the line's outcome."""
        code, reason = describe_error(error)
        dead_letter = Message(
            exchange=DEAD,
            type=message.type,
            address=f"{queue}.dead",
            message_id=message.message_id or derived_id(message.type, message.body.hex()),
            vpd=message.vpd,
            body=message.body,
            stream=message.stream,
            file=message.file,
            file_no=message.file_no,
            line=message.line,
            timestamp=self.timestamp,
            traceparent=message.traceparent,
            code=code,
            reason=reason[:MAX_REASON_LENGTH],
            queue=queue,
            replay=message.replay,
        )
        self.messages.append(dead_letter)


def describe_error(error: Exception) -> tuple[str, str]:
    """Return an error's code and message.

    For an error that is not a ``BridgeError`` only the class is given, because its text may contain personal data.
    """
    if isinstance(error, RecordError):
        return error.record_code, error.sentence
    if isinstance(error, BridgeError):
        return error.code, error.sentence
    return MessageCode.UNEXPECTED, f"{MessageCode.UNEXPECTED.meaning} ({type(error).__name__})"


class UnitOfWorkFactory:
    """Opens units of work for one service."""

    def __init__(self, service: str, engine: AsyncEngine, broker: Broker, clock: Clock) -> None:
        self.service = service
        self.engine = engine
        self._autocommit = engine.execution_options(isolation_level="AUTOCOMMIT")
        self.clock = clock
        self.metrics = Metrics()
        self.commits = 0
        """The number of units of work that have been committed."""
        self.outbox = Outbox(service, engine, broker)
        self.ledger = OutcomeLedger(service)
        self.sequencer = EventSequencer(service) if service in SEQUENCED_SERVICES else None

    def reading(self) -> AsyncConnection:
        """Open an autocommit connection for queries, which needs a third of the round trips of a transaction."""
        return self._autocommit.connect()

    @asynccontextmanager
    async def unit(self) -> AsyncIterator[UnitOfWork]:
        """Open a transaction. On success, write the outcomes and the outbox, commit, then publish."""
        async with self.engine.begin() as connection:
            uow = UnitOfWork(connection, int(self.clock.now().timestamp()))
            yield uow
            await self._add_outcome_messages(uow)
            pending = await self.outbox.add(connection, uow.messages)
        self.commits += 1
        self._update_metrics(uow.messages)
        await self.outbox.publish(pending)

    @asynccontextmanager
    async def trial(self) -> AsyncIterator[UnitOfWork]:
        """Open a transaction for a preview. It is rolled back, and its messages are never published."""
        async with self.engine.connect() as connection:
            yield UnitOfWork(connection, int(self.clock.now().timestamp()))

    async def dead_letter(self, message: Message, queue: str, error: Exception) -> None:
        """Dead-letter a message that failed permanently. Consumers call this as their last resort."""
        async with self.unit() as uow:
            uow.dead_letter(message, queue, error)

    async def prune_counters(self, vpd: str) -> None:
        """Delete a trust's old event counters."""
        if self.sequencer:
            async with autocommit(self.engine) as connection:
                await self.sequencer.prune(connection, vpd)

    def _update_metrics(self, messages: Sequence[Message]) -> None:
        for kind, number in Counter(message.type for message in messages).items():
            self.metrics.messages_emitted.labels(self.service, kind).inc(number)
        for code, number in Counter(message.code for message in messages if message.exchange == DEAD).items():
            self.metrics.dead_letters.labels(self.service, code).inc(number)

    async def _add_outcome_messages(self, uow: UnitOfWork) -> None:
        stored = await self.ledger.decide(
            uow.connection, [(file, line, outcome) for (file, line), outcome in uow.outcomes_by_line.items()]
        )
        watermarks = dict(uow.republished_counts)
        if self.sequencer:
            uow.messages, counts = await self.sequencer.assign_numbers(uow.connection, uow.messages, uow.files)
            watermarks |= counts
        for vpd, file in dict.fromkeys([*stored, *uow.republished_counts]):
            key = (vpd, file)
            body = outcomes.encode_outcomes(
                outcomes.Outcomes.of(vpd, file, stored.get(key, ()), uow.codes.get(key), watermarks.get(key, ()))
            )
            uow.messages.append(
                Message(
                    exchange=OUTCOMES,
                    type=f"{self.service}.outcomes",
                    message_id=derived_id(self.service, body.hex()),
                    vpd=vpd,
                    body=body,
                    file=file,
                    timestamp=uow.timestamp,
                )
            )
