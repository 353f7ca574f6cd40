"""Matches items under their completion files' locks, publishes changes and records each line's outcome."""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from datetime import datetime
from typing import Any, Final

from sqlalchemy import Row
from sqlalchemy.ext.asyncio import AsyncConnection

from services.confirmations import locks
from services.confirmations.domain import (
    ConfirmationDetail,
    FileConfirmation,
    ItemOutcome,
    MatchResult,
    SentItem,
    files_naming_others,
    match_confirmations,
)
from services.confirmations.intake import CMC_STREAM
from services.confirmations.locks import FileKey
from services.confirmations.matching import anomalies
from services.confirmations.matching import queries as settled_rows
from services.confirmations.matching.anomalies import ReferenceKey
from services.confirmations.matching.attribution import DUPLICATE_STATUS, Attribution, attribute_lines
from services.confirmations.matching.file_confirmations import header_anomalies, implied_outcome
from services.confirmations.metrics import count_refusals
from shared import events
from shared.accounting import Fate
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory

IMPLIED_BATCH_SIZE: Final = 2000
"""Items resolved in one transaction from their file's confirmation."""

LinesByFile = Mapping[FileKey, Collection[int]]
"""Lines received, by confirmation file."""

HeadersByFile = Mapping[FileKey, Sequence[FileConfirmation]]
"""File confirmations, by completion file."""


class ConfirmationMatcher:
    """Updates items from the confirmations stored so far. Any replica may run any method at any time."""

    def __init__(self, work: UnitOfWorkFactory, details: Mapping[str, ConfirmationDetail]) -> None:
        """Create a matcher. ``details`` maps each VPD to the level of detail in its confirmations."""
        self._work = work
        self._details = details

    async def match_lines(self, uow: UnitOfWork, lines: LinesByFile, *, first: bool = True) -> Attribution:
        """Match lines of confirmation files. Return their attribution, including files with lines remaining."""
        attribution = Attribution()
        for key in sorted(lines):
            await attribute_lines(uow.connection, key, lines[key], attribution, first=first)
        for vpd, file, line in attribution.waiting:
            uow.set_outcome(vpd, file, line, Fate.PARKED_NOTHING_SENT)
        await self._match(uow, attribution.pairs, attribution.files, attribution)
        return attribution

    async def match_sent_items(self, uow: UnitOfWork, pairs: Collection[ReferenceKey]) -> set[FileKey]:
        """Match newly received items. Return their files."""
        files = {pair[:2] for pair in pairs}
        await self._match(uow, set(pairs), files, Attribution())
        return files

    async def apply_file_outcomes(self, files: Collection[FileKey]) -> None:
        """Apply file confirmations to items with none of their own, in as many transactions as needed."""
        for file in sorted(files):
            position = 0
            while position >= 0:
                async with self._work.unit() as uow:
                    position = await self._apply_file_outcome_batch(uow, file, position)
                count_refusals(uow.messages, self._work.metrics)

    async def _apply_file_outcome_batch(self, uow: UnitOfWork, file: FileKey, position: int) -> int:
        await locks.lock_sent_files(uow.connection, [file])
        headers = await self._load_headers(uow.connection, [file])
        implied = implied_outcome(headers.get(file, ()), self._detail(file))
        if implied is None:
            return -1
        rows = await settled_rows.list_unconfirmed_items(
            uow.connection, file, implied.version, position, IMPLIED_BATCH_SIZE
        )
        await self._match_references(uow, {(*file, row.reference) for row in rows}, headers)
        return rows[-1].position if len(rows) == IMPLIED_BATCH_SIZE else -1

    async def _match(
        self, uow: UnitOfWork, pairs: set[ReferenceKey], files: set[FileKey], attribution: Attribution
    ) -> None:
        files = files | {pair[:2] for pair in pairs}
        known = await locks.lock_sent_files(uow.connection, files)
        await attribution.write(uow.connection)
        await self._match_references(uow, pairs, await self._load_headers(uow.connection, files))
        await self._process_headers(uow, {file for file, sent in known.items() if sent}, files)

    async def _load_headers(self, connection: AsyncConnection, files: Iterable[FileKey]) -> HeadersByFile:
        headers: dict[FileKey, list[FileConfirmation]] = defaultdict(list)
        for row in await settled_rows.load_headers(connection, files):
            headers[row.vpd, row.sent_file].append(settled_rows.row_to_header(row))
        return headers

    def _detail(self, file: FileKey) -> ConfirmationDetail:
        return self._details.get(file[0], "every_record")

    async def _match_references(self, uow: UnitOfWork, pairs: Collection[ReferenceKey], headers: HeadersByFile) -> None:
        """Match the items of each reference in a file."""
        items, answers = await settled_rows.load_references(uow.connection, pairs)
        changed: list[tuple[Row[Any], SentItem]] = []
        results: dict[ReferenceKey, MatchResult] = {}
        for pair in sorted(set(items) | set(answers)):
            file, item_rows, confirmations = pair[:2], items.get(pair, []), answers.get(pair, [])
            before = [settled_rows.row_to_item(row) for row in item_rows]
            implied = implied_outcome(
                headers.get(file, ()), self._detail(file), files_naming_others(before, confirmations)
            )
            result = match_confirmations(before, confirmations, implied)
            results[pair] = result
            for version, fate in result.fates.items():
                uow.set_outcome(pair[0], version.file, version.line, fate)
            changed += [
                (row, item)
                for row, previous, item in zip(item_rows, before, result.items, strict=True)
                if previous != item
            ]
        await self._save(uow, changed)
        await settled_rows.mark_matched(uow.connection, {pair for pair in answers if pair in items})
        await anomalies.save_item_anomalies(uow.connection, results)

    async def _save(self, uow: UnitOfWork, changed: Collection[tuple[Row[Any], SentItem]]) -> None:
        counts: dict[FileKey, Counter[str]] = defaultdict(Counter)
        timestamp = self._work.clock.now()
        rows = []
        for row, item in changed:
            is_changed = settled_rows.row_to_item(row).outcome != item.outcome
            revision = row.revision + is_changed
            rows.append(_columns(row, item, revision, timestamp if is_changed else row.settled_at))
            counts[row.vpd, row.sent_file][row.state] -= 1
            counts[row.vpd, row.sent_file][item.outcome.state] += 1
            if is_changed:
                publish_item_outcome(uow, row, item, revision)
        await settled_rows.save_items(uow.connection, rows)
        await settled_rows.add_counts(uow.connection, counts)

    async def _process_headers(self, uow: UnitOfWork, known: set[FileKey], files: Iterable[FileKey]) -> None:
        """Publish the confirmations of sent files once, and record their anomalies."""
        rows = await settled_rows.load_headers(uow.connection, files)
        failed = {(row.vpd, row.sent_file) for row in rows if row.status == "FAIL"}
        confirmed = await settled_rows.files_with_confirmed_records(uow.connection, failed)
        findings: dict[tuple[str, str, int], tuple[Row[Any], set[str]]] = {}
        for row in rows:
            file = (row.vpd, row.sent_file)
            if file not in known:
                uow.set_outcome(row.vpd, row.file, row.line, Fate.PARKED_NOTHING_SENT)
                continue
            codes = header_anomalies(settled_rows.row_to_header(row), self._detail(file), confirmed=file in confirmed)
            findings[row.vpd, row.file, row.line] = (row, codes)
            uow.set_outcome(
                row.vpd, row.file, row.line, Fate.UNCHANGED if row.status == DUPLICATE_STATUS else Fate.APPLIED
            )
            if not row.known:
                publish_file_outcome(uow, row)
        await anomalies.save_header_anomalies(uow.connection, findings)


def _columns(row: Row[Any], item: SentItem, revision: int, settled_at: datetime | None) -> dict[str, Any]:
    return {
        "vpd": row.vpd, "sent_file": row.sent_file, "position": row.position,
        "state": item.outcome.state, "code": item.outcome.code, "warning": item.outcome.warning,
        "esr_record_id": item.outcome.esr_record_id, "revision": revision, "own": item.own,
        "answer_file": item.version.file, "answer_no": item.version.file_no, "answer_line": item.version.line,
        "settled_at": settled_at,
    }  # fmt: skip


def publish_item_outcome(uow: UnitOfWork, row: Row[Any], item: SentItem, revision: int) -> None:
    """Publish ESR's outcome for an item."""
    outcome: ItemOutcome = item.outcome
    fields: dict[str, Any] = {
        "vpd": row.vpd,
        "cause": events.Cause(CMC_STREAM, item.version.file, item.version.file_no),
        "reference": row.reference,
        "person_id": row.person_id,
        "key": row.key,
        "code": outcome.code,
        "warning": outcome.warning,
        "sent_file": row.sent_file,
        "position": row.position,
        "change": row.change,
        "revision": revision,
    }
    if outcome.state == "confirmed":
        event: events.CompletionAnswer = events.CompletionConfirmed(
            **fields, esr_record_id=outcome.esr_record_id, competence_id=row.competence_id, achieved_on=row.achieved_on,
            expires_on=row.expires_on,
        )  # fmt: skip
    else:
        event = events.CompletionRejected(**fields)
    uow.emit(event, row.sent_file, row.position, revision)


def publish_file_outcome(uow: UnitOfWork, row: Row[Any]) -> None:
    """Publish ESR's outcome for a whole file."""
    event = events.CompletionFileAnswered(
        vpd=row.vpd, cause=events.Cause(CMC_STREAM, row.file, row.file_no), sent_file=row.sent_file, status=row.status,
        code=row.code,
    )  # fmt: skip
    uow.emit(event, row.file, row.line)
