"""Stores every queue's dead letters, and resolves those whose line later succeeded."""

from collections.abc import Sequence
from typing import Final

import msgspec
import structlog

from services.console import store
from services.console.dead_letters.intake import store_letters
from services.console.dead_letters.validation import RecordValidator
from services.console.erasure.dead_letters import screen_letters
from shared.accounting import Fate, LineFate
from shared.contracts.feeds import outcomes
from shared.db.ledger import FileKey
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.message import Message, derived_id
from shared.messaging.topology import OUTCOMES

OUTCOMES_QUEUE = "console.outcomes"

OUTCOME_BATCH_SECONDS: Final = 0.5
"""How long outcomes are batched. Nearly all of them concern no dead letter."""

REPLAY_OUTCOME_BATCH_SECONDS: Final = 0.02
"""The same during a bulk replay, which waits for the outcomes of the last records before it continues."""

log = structlog.get_logger(__name__)


class ConsoleHandlers:
    """The message handlers of ``console``."""

    def __init__(self, work: UnitOfWorkFactory, schemas: RecordValidator | None = None) -> None:
        self._work = work
        self._schemas = schemas or RecordValidator()

    async def on_dead_letters(self, messages: Sequence[Message]) -> None:
        """Store dead letters. For those that the broker dead-lettered, publish the outcome on the owner's behalf."""
        letters = [message if message.message_id else _with_derived_id(message) for message in messages]
        async with self._work.unit() as uow:
            await store_letters(
                uow.connection,
                await screen_letters(uow.connection, letters, self._work.clock.today()),
                self._work.clock.now(),
                self._schemas,
            )
            for letter in letters:
                if letter.code.startswith("BROKER_") and letter.file and letter.line:
                    uow.messages.append(_build_outcome_message(letter, uow.timestamp))

    async def on_outcomes(self, messages: Sequence[Message]) -> None:
        """Resolve dead letters whose lines now have a final outcome, or are parked after a replay.

        The outcomes of failed lines are stored here, so that a stale outcome arriving late resolves nothing.
        """
        ranges = []
        for message in messages:
            published = outcomes.decode_outcomes(message.body)
            ranges += [((published.vpd, published.file), span) for span in published.ranges]
        if not ranges:
            return
        async with self._work.reading() as connection:
            letters = await store.find_for_outcomes(connection, ranges)
        async with self._work.engine.begin() as connection:
            rows = await store.lock_found(connection, letters)
            reported = {((row.vpd, row.file), _row_outcome(row)) for row in rows}
            for file, span in ranges:
                reported.update((file, outcome) for outcome in _dead_lettered_lines(span))
            ordered = sorted(reported, key=lambda item: (item[0], item[1].line, item[1].revision))
            changed = {(change.file, change.after) for change in await self._work.ledger.adopt(connection, ordered)}
            closed = [(row.vpd, row.id, _row_outcome(row)) for row in rows if _is_resolved_by(row, changed)]
            if closed:
                await store.resolve_letters(connection, closed, self._work.clock.now())

    async def fail_unstorable(self, message: Message, queue: str, error: Exception) -> None:
        """Stop the process and leave the message in its queue, because a dead letter must never be lost."""
        log.error("failed to store dead letter", queue=queue, message_id=message.message_id)
        raise error


def _with_derived_id(message: Message) -> Message:
    return msgspec.structs.replace(message, message_id=derived_id(message.type, message.body.hex()))


def _is_resolved_by(row: store.AnyRow, changed: set[tuple[FileKey, LineFate]]) -> bool:
    """Whether an outcome resolves a dead letter: a final one always does, a parked one only if new after a replay."""
    outcome = _row_outcome(row)
    if row.state == "discarded":
        return False
    if outcome.fate.settled:
        return True
    return outcome.fate.group == "parked" and row.state == "replayed" and ((row.vpd, row.file), outcome) in changed


def _row_outcome(row: store.AnyRow) -> LineFate:
    return LineFate(row.line, Fate(row.fate), row.revision)


def _dead_lettered_lines(span: tuple[int, int, int, int]) -> list[LineFate]:
    first, last, outcome, revision = span
    if outcome != Fate.DEAD_LETTERED:
        return []
    return [LineFate(line, Fate.DEAD_LETTERED, revision) for line in range(first, last + 1)]


def _build_outcome_message(letter: Message, timestamp: int) -> Message:
    outcome = LineFate(letter.line, Fate.DEAD_LETTERED, 0)
    body = outcomes.Outcomes.of(letter.vpd, letter.file, [outcome], {letter.line: letter.code})
    return Message(
        exchange=OUTCOMES,
        type="console.outcomes",
        message_id=derived_id("console", letter.message_id, letter.replay),
        vpd=letter.vpd,
        body=outcomes.encode_outcomes(body),
        file=letter.file,
        timestamp=timestamp,
    )
