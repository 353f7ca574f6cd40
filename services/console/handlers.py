"""Stores every queue's dead letters, and resolves those whose line later succeeded."""

from collections.abc import Sequence
from typing import Final

import msgspec
import structlog

from services.console import store
from services.console.dead_letters.checking import Schemas
from services.console.dead_letters.keeping import keep
from shared import outcomes
from shared.accounting import Fate, LineFate
from shared.db.ledger import FileKey
from shared.db.unit import Work
from shared.messaging.message import Message, derived_id
from shared.messaging.topology import OUTCOMES

OUTCOMES_QUEUE = "console.outcomes"

CLOSING_WAIT: Final = 0.5
"""How long outcomes are batched. Nearly all of them concern no dead letter."""

RUN_WAIT: Final = 0.02
"""The same during a bulk replay, which waits for the outcomes of the last records before it continues."""

log = structlog.get_logger(__name__)


class ConsoleHandlers:
    """The message handlers of ``console``."""

    def __init__(self, work: Work, schemas: Schemas | None = None) -> None:
        self._work = work
        self._schemas = schemas or Schemas()

    async def on_dead_letters(self, messages: Sequence[Message]) -> None:
        """Store dead letters. For those that the broker dead-lettered, publish the outcome on the owner's behalf."""
        letters = [one if one.message_id else _named(one) for one in messages]
        async with self._work.unit() as unit:
            await keep(unit.connection, letters, self._work.clock.now(), self._schemas)
            for letter in letters:
                if letter.code.startswith("BROKER_") and letter.file and letter.line:
                    unit.messages.append(_fate_in_place_of_the_owner(letter, unit.timestamp))

    async def on_outcomes(self, messages: Sequence[Message]) -> None:
        """Resolve dead letters whose lines now have a final outcome, or are parked after a replay.

        The outcomes of failed lines are stored here, so that a stale outcome arriving late resolves nothing.
        """
        said = [outcomes.decode(message.body) for message in messages]
        ranges = [((one.vpd, one.file), span) for one in said for span in one.ranges]
        if not ranges:
            return
        async with self._work.engine.begin() as connection:
            rows = await store.concerned(connection, ranges)
            told = {((row.vpd, row.file), _fate(row)) for row in rows}
            failed = {(file, fate) for file, span in ranges for fate in _dead(span)}
            ordered = sorted(told | failed, key=lambda one: (one[0], one[1].line, one[1].revision))
            news = {(change.file, change.after) for change in await self._work.ledger.adopt(connection, ordered)}
            closed = [(row.vpd, row.id, _fate(row)) for row in rows if _closes(row, news)]
            if closed:
                await store.resolve(connection, closed, self._work.clock.now())

    async def describe(self) -> int:
        """Fill in the search columns of dead letters that an earlier release stored; return how many."""
        async with self._work.engine.begin() as connection:
            return await store.describe_some(connection, self._schemas)

    async def give_up(self, message: Message, queue: str, error: Exception) -> None:
        """Stop the process and leave the message in its queue, because a dead letter must never be lost."""
        log.error("dead letter cannot be stored", queue=queue, message_id=message.message_id)
        raise error


def _named(message: Message) -> Message:
    return msgspec.structs.replace(message, message_id=derived_id(message.type, message.body.hex()))


def _closes(row: store.AnyRow, news: set[tuple[FileKey, LineFate]]) -> bool:
    """Whether an outcome resolves a dead letter: a final one always does, a parked one only if new after a replay."""
    fate = _fate(row)
    if row.state == "discarded":
        return False
    if fate.fate.settled:
        return True
    return fate.fate.group == "parked" and row.state == "replayed" and ((row.vpd, row.file), fate) in news


def _fate(row: store.AnyRow) -> LineFate:
    return LineFate(row.line, Fate(row.fate), row.revision)


def _dead(span: tuple[int, int, int, int]) -> list[LineFate]:
    first, last, fate, revision = span
    if fate != Fate.DEAD_LETTERED:
        return []
    return [LineFate(line, Fate.DEAD_LETTERED, revision) for line in range(first, last + 1)]


def _fate_in_place_of_the_owner(letter: Message, timestamp: int) -> Message:
    fate = LineFate(letter.line, Fate.DEAD_LETTERED, 0)
    said = outcomes.Outcomes.of(letter.vpd, letter.file, [fate], {letter.line: letter.code})
    return Message(
        exchange=OUTCOMES,
        type="console.outcomes",
        message_id=derived_id("console", letter.message_id, letter.replay),
        vpd=letter.vpd,
        body=outcomes.encode(said),
        file=letter.file,
        timestamp=timestamp,
    )
