"""Accounts for every file: collects the outcomes of its lines and publishes when it is complete."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from types import MappingProxyType
from typing import Final

import msgspec
import structlog

from services.ingest import store
from services.ingest.domain import POSTS_STREAM, get_published_stream
from services.ingest.to_esr.store import save_error_codes
from shared import events
from shared.accounting import Fate, Range
from shared.codes import MessageCode
from shared.contracts.feeds import outcomes
from shared.db.ledger import FileKey
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.errors import RecordError
from shared.messaging.message import Message

QUEUE: Final = "ingest.outcomes"

log = structlog.get_logger(__name__)


class FileAccountant:
    """Consumes the line outcomes that the other services report."""

    def __init__(self, work: UnitOfWorkFactory) -> None:
        self._work = work

    async def on_outcomes(self, messages: Sequence[Message]) -> None:
        """Record line outcomes. A file is complete when its last record has one."""
        spans: list[tuple[FileKey, Range]] = []
        codes: list[tuple[str, str, int, str]] = []
        event_counts: dict[FileKey, list[events.Told]] = defaultdict(list)
        async with self._work.unit() as uow:
            for message in messages:
                try:
                    report = outcomes.decode_outcomes(message.body)
                    spans += [((report.vpd, report.file), span) for span in report.ranges]
                    codes += [(report.vpd, report.file, line, code) for line, code in report.codes]
                    service = message.type.partition(".")[0]
                    event_counts[report.vpd, report.file] += [events.Told(service, *counts) for counts in report.told]
                except msgspec.DecodeError:
                    uow.publish_dead_letter(
                        message, QUEUE, RecordError(MessageCode.R901, "the message contains no readable outcomes")
                    )
            await save_error_codes(uow.connection, codes)
            await record_outcomes(uow, self._work, spans, sorted(event_counts), event_counts)


async def record_outcomes(
    uow: UnitOfWork,
    work: UnitOfWorkFactory,
    spans: Iterable[tuple[FileKey, Range]],
    files: Sequence[FileKey],
    event_counts: Mapping[FileKey, Sequence[events.Told]] = MappingProxyType({}),
) -> None:
    """Add outcomes to their files' totals, and complete the files that are fully accounted for.

    ``event_counts`` gives the number of events derived from each file so far.
    """
    stored = await store.lock_accepted(uow.connection, files)
    changes = await work.ledger.adopt_ranges(uow.connection, [entry for entry in spans if entry[0] in stored])
    for file, row in stored.items():
        fates = store.outcome_counts(row)
        fates.update(changes[file])
        del fates[Fate.PENDING]
        before = store.stored_event_counts(row)
        counts = _merge_event_counts(before, event_counts.get(file, ()))
        complete = row.status == "split" and sum(fates.values()) >= row.records
        if complete:
            log.info("file complete", vpd=row.vpd, file=row.name, records=row.records)
        if complete or (row.status == "complete" and _republished_total(before) < _republished_total(counts)):
            await publish_file_completed(uow, row, counts)
        if complete or changes[file] or counts != before:
            completed_at = work.clock.now() if complete else None
            await store.save_outcomes(uow.connection, row, fates, counts, complete_at=completed_at)


def _merge_event_counts(stored: Iterable[events.Told], received: Iterable[events.Told]) -> list[events.Told]:
    """Merge stored and received event counts, taking the maximum because counts only grow."""
    merged = {(counter.service, counter.shard): counter for counter in stored}
    for counter in received:
        previous = merged.get((counter.service, counter.shard), counter)
        highest = events.Told(
            counter.service, counter.shard, max(previous.count, counter.count), max(previous.again, counter.again)
        )
        merged[counter.service, counter.shard] = highest
    return [merged[key] for key in sorted(merged)]


def _republished_total(event_counts: Iterable[events.Told]) -> int:
    return sum(counter.again for counter in event_counts)


async def publish_file_completed(uow: UnitOfWork, row: store.AnyRow, event_counts: Sequence[events.Told]) -> None:
    """Publish that every record of a file has an outcome. Consumers act once they have all of its events.

    It is published again after a service republishes, because not all of ``event_counts`` is then needed.
    """
    event = events.FileCompleted(
        vpd=row.vpd,
        cause=events.Cause(get_published_stream(row.stream), row.name, row.number),
        status="complete",
        records=row.records,
        mode=row.mode,
        shows=row.current_run.isoformat() if row.current_run and row.stream != POSTS_STREAM else "",
        told=tuple(event_counts),
        previous=await store.previous_file_number(uow.connection, row),
    )
    uow.emit(event, row.name, row.number)
