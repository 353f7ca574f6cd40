"""Message handlers: store confirmations and sent items, match them and publish changes. Either may come first."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from typing import Final

from sqlalchemy import Table

from services.confirmations import intake
from services.confirmations.completion_history import save_history
from services.confirmations.intake import ANSWER_STREAM, Row
from services.confirmations.locks import FileKey
from services.confirmations.matching.matcher import ConfirmationMatcher, LinesByFile
from services.confirmations.metrics import count_refusals
from shared import events, records
from shared.codes import MessageCode
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import RecordError
from shared.esr.abilities import Abilities
from shared.messaging.message import Message
from shared.records import Record

RECORDS_QUEUE: Final = "confirmations.records"
EVENTS_QUEUE: Final = "confirmations.events"


class ConfirmationHandlers:
    """Message handlers of the ``confirmations`` service."""

    def __init__(self, work: UnitOfWorkFactory, abilities: Mapping[str, Abilities] | None = None) -> None:
        """``abilities`` says how each trust's ESR answers. The default is that of the built-in profile."""
        self._work = work
        self._matcher = ConfirmationMatcher(work, abilities or {})

    async def on_records(self, messages: Sequence[Message]) -> None:
        """Store ESR's confirmations, then match them to items."""
        rows: list[tuple[Table, Row]] = []
        invalid: list[tuple[Message, RecordError]] = []
        for message in messages:
            try:
                rows.append(_to_row(records.decode(message), self._matcher.get_abilities(message.vpd)))
            except RecordError as error:
                invalid.append((message, error))
        async with self._work.engine.begin() as connection:
            await intake.save_confirmations(connection, rows, self._work.clock.now())
        lines: dict[FileKey, set[int]] = defaultdict(set)
        for _, row in rows:
            lines[row["vpd"], row["file"]].add(row["line"])
        if invalid:
            async with self._work.unit() as uow:
                for message, failure in invalid:
                    uow.dead_letter(message, RECORDS_QUEUE, failure)
        await self._match_files(lines)

    async def on_events(self, messages: Sequence[Message]) -> None:
        """Store sent items and other events, then match the items to confirmations that arrived first."""
        received = [(events.decode(message.type, message.body), self._published_at(message)) for message in messages]
        sent = [(event, published_at) for event, published_at in received if isinstance(event, events.CompletionSent)]
        completed = [
            event
            for event, _ in received
            if isinstance(event, events.FileCompleted) and event.cause.stream == ANSWER_STREAM
        ]
        async with self._work.engine.begin() as connection:
            await intake.mark_files_complete(connection, completed, self._work.clock.now())
            await intake.save_items(connection, sent)
            await save_history(connection, [event for event, _ in received])
        if sent:
            async with self._work.unit() as uow:
                files = await self._matcher.match_sent_items(uow, [event for event, _ in sent])
            count_refusals(uow.messages, self._work.metrics)
            await self._matcher.match_due_lines({event.vpd for event, _ in sent})
            await self._matcher.apply_file_outcomes(files)
        await self._match_files({(event.vpd, event.cause.file): () for event in completed})
        # Last, because it lets the monitor report whatever this batch has left open.
        if reports := [event for event, _ in received if isinstance(event, events.FilesRead)]:
            async with self._work.engine.begin() as connection:
                await intake.save_files_read(connection, reports)

    async def _match_files(self, lines: LinesByFile) -> None:
        """Match the lines of confirmation files, in as many transactions as needed."""
        files: set[FileKey] = set()
        remaining, first = dict(lines), True
        while remaining:
            async with self._work.unit() as uow:
                attribution = await self._matcher.match_lines(uow, remaining, first=first)
            count_refusals(uow.messages, self._work.metrics)
            files |= attribution.files
            remaining, first = (
                {key: file_lines for key, file_lines in remaining.items() if key in attribution.unfinished_files},
                False,
            )
        await self._matcher.match_due_lines({vpd for vpd, _ in lines})
        await self._matcher.apply_file_outcomes(files)

    def _published_at(self, message: Message) -> datetime:
        return datetime.fromtimestamp(message.timestamp, UTC) if message.timestamp else self._work.clock.now()


def _to_row(record: Record, abilities: Abilities) -> tuple[Table, Row]:
    if record.action == "delete":
        raise RecordError(MessageCode.R903, f"{record.entity} records cannot be deleted")
    return intake.confirmation_row(record, abilities)
