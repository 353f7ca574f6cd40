"""Publishes what an applied full file is complete for, so that its records' owners can end what it omits."""

import asyncio
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import date
from typing import Final

import structlog
from sqlalchemy import func, select, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.arrival.accept import ArchivePathResolver
from services.ingest.checking.completeness import POSTS, FailedRecords, FullFile, find_completeness, list_numbers
from services.ingest.domain import FEED_STREAM, STAFF_LIST_KIND, AdmissionPolicy, FeedKind, get_file_day
from services.ingest.schema import FILES
from services.ingest.source import FileOffset, FileSource, SourceLine, refresh_source
from services.ingest.store import AnyRow, is_arrival, outcome_counts
from shared import events
from shared.accounting import Fate
from shared.db.conditions import one_of
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import FileRefusedError

MAX_FAILED_LINES: Final = 5_000
"""A file with more proves nothing. They would all be held in memory, and named in the event."""

_STAFF_LIST: Final = FeedKind(complete_for=frozenset({POSTS}))

log = structlog.get_logger(__name__)


@dataclass(frozen=True, slots=True)
class FullFileReporter:
    """The sources by trust and origin, and each trust's policies for its feed and its posts."""

    work: UnitOfWorkFactory
    sources: Mapping[tuple[str, str], FileSource]
    feed_policies: Mapping[str, AdmissionPolicy]
    post_policies: Mapping[str, AdmissionPolicy]
    archive_path: ArchivePathResolver

    async def run(self) -> int:
        """Publish ``FullFileApplied`` for each newly completed full file that proves anything. Return their number."""
        query = select(FILES).where(FILES.c.is_unreported, one_of(FILES.c.vpd, list(self.feed_policies)))
        async with self.work.reading() as connection:
            files = (await connection.execute(query.order_by(FILES.c.number))).all()
        for file in files:
            await self._report(file)
        return len(files)

    async def _report(self, file: AnyRow) -> None:
        event = None
        try:
            async with self.work.reading() as connection:
                event = await self._build_event(connection, file)
        except (FileNotFoundError, FileRefusedError):
            log.warning("failed lines cannot be read again", vpd=file.vpd, file_no=file.number)
        async with self.work.unit() as uow:
            reported = update(FILES).where(is_arrival(file.vpd, file.name, file.sha256), FILES.c.is_unreported)
            if (await uow.connection.execute(reported.values(is_unreported=False))).rowcount and event:
                uow.emit(event, file.name, file.number)

    async def _build_event(self, connection: AsyncConnection, file: AnyRow) -> events.FullFileApplied | None:
        vpd = file.vpd
        rows = await _load_full_files(connection, vpd, file.number)
        if not rows or rows[0].number != file.number:
            return None
        policy = (self.feed_policies if rows[0].stream == FEED_STREAM else self.post_policies)[vpd]
        kinds = policy.kinds if rows[0].stream == FEED_STREAM else _describe_post_kinds(policy)
        if rows[0].kind not in kinds:
            return None
        rows = [row for row in rows if row.stream == rows[0].stream and row.kind in kinds]
        await refresh_source(self.sources[vpd, rows[0].origin], connection)
        latest = {row.kind: row for row in reversed(rows)}.values()
        if any(outcome_counts(row)[Fate.DEAD_LETTERED] > MAX_FAILED_LINES for row in latest):
            return None
        failed = FailedRecords()
        for row in latest:
            for line in await self._read_failed(connection, row):
                failed.add(line)
        files = [FullFile(row.number, row.kind, _is_whole(row, kinds[row.kind])) for row in rows]
        if rows[0].kind == STAFF_LIST_KIND and await asyncio.to_thread(self._reaches_last_person, rows):
            files[0] = replace(files[0], is_whole=True)
        complete_for = find_completeness(files, kinds)
        return events.FullFileApplied(
            vpd=vpd,
            cause=events.Cause(FEED_STREAM, file.name, file.number),
            day=self._choose_day(rows[0]),
            complete_for={name: proof for name, proof in complete_for.items() if not failed.hides(name)},
            limit_percent=policy.absent_percent,
            people_since=min((row.number for row in latest if kinds[row.kind].carries("person")), default=0),
            failed_ids=tuple(sorted(failed.ids)),
            failed_people=tuple(sorted(failed.people)),
            failed_numbers=tuple(sorted(failed.numbers)),
        )

    def _choose_day(self, row: AnyRow) -> date:
        """A list takes effect on the day on which it is applied."""
        today = self.work.clock.today()
        if row.kind == STAFF_LIST_KIND:
            return today
        return min(today, row.current_run.date() if row.current_run else get_file_day(row.number))

    async def _read_failed(self, connection: AsyncConnection, row: AnyRow) -> list[SourceLine]:
        counts = outcome_counts(row)
        # A list's bad row is no dead letter, because the next list corrects it.
        failure = Fate.IGNORED_NOT_USED if row.kind == STAFF_LIST_KIND else Fate.DEAD_LETTERED
        if not counts[failure]:
            return []
        blocks = await self.work.ledger.list_blocks(connection, (row.vpd, row.name))
        numbers = {line.line for block in blocks for line in block.lines() if line.fate is failure}
        return await asyncio.to_thread(self._read_lines, row, numbers)

    def _read_lines(self, row: AnyRow, numbers: Collection[int] | None = None) -> list[SourceLine]:
        path = self.archive_path(row.vpd, row.sha256)
        lines = self.sources[row.vpd, row.origin].read_records(path, row.name, FileOffset())
        return [line for line in lines if numbers is None or line.line in numbers]

    def _reaches_last_person(self, lists: Sequence[AnyRow]) -> bool:
        """Whether a list still has the person who came last in the one before. It has no trailer to show its end."""
        earlier: list[SourceLine] = []
        with suppress(FileNotFoundError, FileRefusedError):  # it has expired, or had other headings
            earlier = [line for row in lists[1:] for line in self._read_lines(row)]
        last_numbers = list_numbers(earlier[-1].fields) if earlier else set()
        return any(list_numbers(line.fields) & last_numbers for line in self._read_lines(lists[0]))


def _describe_post_kinds(policy: AdmissionPolicy) -> dict[str, FeedKind]:
    if not policy.kinds:
        return {STAFF_LIST_KIND: _STAFF_LIST}
    kinds = {code: kind for code, kind in policy.kinds.items() if "assignments" in kind.complete_for}
    return {code: replace(kind, complete_for=_STAFF_LIST.complete_for) for code, kind in kinds.items()}


def _is_whole(row: AnyRow, kind: FeedKind) -> bool:
    is_confirmed = row.released and row.kind == STAFF_LIST_KIND
    return is_confirmed or (kind.shows_its_end and not outcome_counts(row)[Fate.IGNORED_UNKNOWN_TYPE])


async def _load_full_files(connection: AsyncConnection, vpd: str, file_no: int) -> Sequence[AnyRow]:
    """Return the last two applied full files of each kind up to a number, newest first."""
    rank = func.row_number().over(partition_by=(FILES.c.stream, FILES.c.kind), order_by=FILES.c.number.desc())
    is_applied = (FILES.c.mode == "full") & (FILES.c.status == "complete") & one_of(FILES.c.origin, ("esr", "posts"))
    ranked = (
        select(FILES, rank.label("rank")).where(FILES.c.vpd == vpd, FILES.c.number <= file_no, is_applied).subquery()
    )
    query = select(ranked).where(ranked.c.rank.in_((1, 2))).order_by(ranked.c.number.desc())
    return (await connection.execute(query)).all()
