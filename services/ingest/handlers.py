"""Accounts for every file: collects the outcomes of its lines and publishes when it is complete."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from types import MappingProxyType
from typing import Final

import msgspec
import structlog

from services.ingest import store
from services.ingest.towards_esr.store import keep_codes
from shared import events, outcomes
from shared.accounting import Fate, Range
from shared.codes import MessageCode
from shared.db.ledger import FileKey
from shared.db.unit import Unit, Work
from shared.errors import RecordError
from shared.messaging.message import Message

QUEUE: Final = "ingest.outcomes"

log = structlog.get_logger(__name__)


class Accountant:
    """Consumes the line outcomes that the other services report."""

    def __init__(self, work: Work) -> None:
        self._work = work

    async def on_outcomes(self, messages: Sequence[Message]) -> None:
        """Record line outcomes. A file is complete when its last record has one."""
        said: list[tuple[FileKey, Range]] = []
        codes: list[tuple[str, str, int, str]] = []
        told: dict[FileKey, list[events.Told]] = defaultdict(list)
        async with self._work.unit() as unit:
            for message in messages:
                try:
                    found = outcomes.decode(message.body)
                    said += [((found.vpd, found.file), span) for span in found.known()]
                    codes += [(found.vpd, found.file, line, code) for line, code in found.codes]
                    service = message.type.partition(".")[0]
                    told[found.vpd, found.file] += [events.Told(service, *counts) for counts in found.told]
                except (msgspec.DecodeError, ValueError):
                    unit.put_aside(
                        message, QUEUE, RecordError(MessageCode.R901, "the message holds no fates this release knows")
                    )
            await keep_codes(unit.connection, codes)
            await account(unit, self._work, said, sorted(told), told)


async def account(
    unit: Unit,
    work: Work,
    said: Iterable[tuple[FileKey, Range]],
    files: Sequence[FileKey],
    told: Mapping[FileKey, Sequence[events.Told]] = MappingProxyType({}),
) -> None:
    """Add outcomes to their files' totals, and complete the files that are fully accounted for.

    ``event_counts`` gives the number of events derived from each file so far.
    """
    held = await store.lock_accepted(unit.connection, files)
    changes = await work.ledger.take_over(unit.connection, [one for one in said if one[0] in held])
    for file, row in held.items():
        fates = store.fates_of(row)
        fates.update(changes[file])
        del fates[Fate.PENDING]
        before = store.told_of(row)
        counts = _newest(before, told.get(file, ()))
        complete = row.status == "split" and sum(fates.values()) >= row.records
        if complete:
            log.info("file complete", vpd=row.vpd, file=row.name, records=row.records)
        if complete or (row.status == "complete" and _again(before) < _again(counts)):
            await tell_complete(unit, row, counts)
        if complete or changes[file] or counts != before:
            moment = work.clock.now() if complete else None
            await store.save_fates(unit.connection, row, fates, counts, complete_at=moment)


def _newest(held: Iterable[events.Told], said: Iterable[events.Told]) -> list[events.Told]:
    """Merge stored and received event counts, taking the maximum because counts only grow."""
    found = {(one.service, one.shard): one for one in held}
    for one in said:
        was = found.get((one.service, one.shard), one)
        most = events.Told(one.service, one.shard, max(was.count, one.count), max(was.again, one.again))
        found[one.service, one.shard] = most
    return [found[key] for key in sorted(found)]


def _again(told: Iterable[events.Told]) -> int:
    return sum(one.again for one in told)


async def tell_complete(unit: Unit, row: store.AnyRow, told: Sequence[events.Told]) -> None:
    """Publish that every record of a file has an outcome. Consumers act once they have all of its events.

    It is published again after a service republishes, because not all of ``event_counts`` is then needed.
    """
    said = events.FileCompleted(
        vpd=row.vpd,
        cause=events.Cause(row.stream, row.name, row.number),
        status="complete",
        records=row.records,
        mode=row.mode,
        shows=row.current_run.isoformat() if row.current_run else "",
        told=tuple(told),
        previous=await store.before(unit.connection, row),
    )
    unit.emit(said, row.name, row.number)
