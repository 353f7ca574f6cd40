"""Matches items under their completion files' locks, publishes changes and records each line's outcome."""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from typing import Any, Final

from sqlalchemy import Row
from sqlalchemy.ext.asyncio import AsyncConnection

from services.confirmations import locks
from services.confirmations.domain import (
    NO_VERSION,
    FileConfirmation,
    ItemOutcome,
    MatchResult,
    SentItem,
    match_confirmations,
)
from services.confirmations.intake import ANSWER_STREAM
from services.confirmations.locks import FileKey
from services.confirmations.matching import anomalies, search
from services.confirmations.matching import queries as settled_rows
from services.confirmations.matching.anomalies import ReferenceKey
from services.confirmations.matching.attribution import (
    DUPLICATE_STATUS,
    Attribution,
    attribute_lines,
    name_numbered_files,
    recount_lines,
)
from services.confirmations.matching.file_confirmations import header_anomalies, implied_outcome
from services.confirmations.metrics import count_refusals
from shared import events
from shared.accounting import Fate
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.esr.abilities import Abilities, AnswerDetail

IMPLIED_BATCH_SIZE: Final = 2000
"""Items resolved in one transaction from their file's confirmation."""

LinesByFile = Mapping[FileKey, Collection[int]]
"""Lines received, by confirmation file."""

HeadersByFile = Mapping[FileKey, Sequence[FileConfirmation]]
"""File confirmations, by completion file."""


class ConfirmationMatcher:
    """Updates items from the confirmations stored so far. Any replica may run any method at any time."""

    def __init__(self, work: UnitOfWorkFactory, abilities: Mapping[str, Abilities]) -> None:
        self._work = work
        self._abilities = abilities

    def get_abilities(self, vpd: str) -> Abilities:
        """Return the abilities of a trust's ESR."""
        return self._abilities.get(vpd) or Abilities()

    async def match_lines(self, uow: UnitOfWork, lines: LinesByFile, *, first: bool = True) -> Attribution:
        """Match lines of confirmation files. Return their attribution, including files with lines remaining."""
        await _begin(uow, {vpd for vpd, _ in lines})
        attribution = Attribution()
        for key in sorted(lines):
            await attribute_lines(uow.connection, key, lines[key], attribution, first=first)
        for vpd, file, line in attribution.waiting:
            uow.set_outcome(vpd, file, line, Fate.PARKED_NOTHING_SENT)
        await self._match(uow, attribution.pairs, attribution.files, attribution)
        return attribution

    async def match_sent_items(self, uow: UnitOfWork, sent: Sequence[events.CompletionSent]) -> set[FileKey]:
        """Match newly received items. Return the files whose other items may now be confirmed by silence."""
        vpds = {event.vpd for event in sent}
        await _begin(uow, vpds)
        for vpd in vpds:
            await search.mark_due(uow.connection, vpd, [event for event in sent if event.vpd == vpd])
        pairs = {(event.vpd, event.sent_file, event.reference) for event in sent}
        files = {pair[:2] for pair in pairs}
        await self._match(uow, pairs, files, Attribution())
        return {file for file in files if self._detail(file) == "exceptions_only"}

    async def match_due_lines(self, vpds: Collection[str]) -> None:
        """Search for the items of lines that do not name them, in as many transactions as needed."""
        while vpds:
            async with self._work.reading() as connection:
                vpds = await search.list_due_trusts(connection, vpds)
            for vpd in vpds:
                async with self._work.unit() as uow:
                    await _begin(uow, [vpd])
                    result = await search.place_due_lines(uow.connection, vpd, self.get_abilities(vpd))
                    files = await recount_lines(uow.connection, vpd, result.answer_files)
                    await self._match(uow, result.found | result.vacated, files, Attribution(), result.vacated)
                count_refusals(uow.messages, self._work.metrics)
                await self.apply_file_outcomes(files)

    async def apply_file_outcomes(self, files: Collection[FileKey]) -> None:
        """Apply file confirmations to items with none of their own, in as many transactions as needed."""
        for file in sorted(files):
            position = 0
            while position >= 0:
                async with self._work.unit() as uow:
                    position = await self._apply_file_outcome_batch(uow, file, position)
                count_refusals(uow.messages, self._work.metrics)

    async def _apply_file_outcome_batch(self, uow: UnitOfWork, file: FileKey, position: int) -> int:
        await locks.lock_trusts(uow.connection, [file[0]])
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
        self,
        uow: UnitOfWork,
        pairs: set[ReferenceKey],
        files: set[FileKey],
        attribution: Attribution,
        vacated: Collection[ReferenceKey] = (),
    ) -> None:
        files = files | {pair[:2] for pair in pairs}
        known = await locks.lock_sent_files(uow.connection, files)
        await attribution.write(uow.connection)
        await self._match_references(uow, pairs, await self._load_headers(uow.connection, files), vacated)
        await self._process_headers(uow, {file for file, sent in known.items() if sent}, files)

    async def _load_headers(self, connection: AsyncConnection, files: Collection[FileKey]) -> HeadersByFile:
        headers: dict[FileKey, list[FileConfirmation]] = defaultdict(list)
        checked_vpds = {file[0] for file in files if self._detail(file) == "exceptions_only"}
        for row in await settled_rows.load_headers(connection, files, checked_vpds):
            headers[row.vpd, row.sent_file].append(settled_rows.row_to_header(row))
        return headers

    def _detail(self, file: FileKey) -> AnswerDetail:
        return self.get_abilities(file[0]).answer_detail

    async def _match_references(
        self,
        uow: UnitOfWork,
        pairs: Collection[ReferenceKey],
        headers: HeadersByFile,
        vacated: Collection[ReferenceKey] = (),
    ) -> None:
        """Match the items of each reference in a file. The ``vacated`` have lost a line, and so start as open."""
        items, answers = await settled_rows.load_references(uow.connection, pairs)
        changed: list[tuple[Row[Any], SentItem]] = []
        results: dict[ReferenceKey, MatchResult] = {}
        for pair in sorted(set(items) | set(answers)):
            file, item_rows, confirmations = pair[:2], items.get(pair, []), answers.get(pair, [])
            before = [settled_rows.row_to_item(row) for row in item_rows]
            implied = implied_outcome(headers.get(file, ()), self._detail(file))
            start = [_reopen(item) for item in before] if pair in vacated else before
            result = match_confirmations(start, confirmations, implied)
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
            if is_changed and item.outcome.state != "open":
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


async def _begin(uow: UnitOfWork, vpds: Collection[str]) -> None:
    await locks.lock_trusts(uow.connection, vpds)
    await name_numbered_files(uow.connection, vpds)


def _reopen(item: SentItem) -> SentItem:
    return replace(item, outcome=ItemOutcome(), version=NO_VERSION, own=False)


def _columns(row: Row[Any], item: SentItem, revision: int, settled_at: datetime | None) -> dict[str, Any]:
    return {
        "vpd": row.vpd, "sent_file": row.sent_file, "position": row.position,
        "state": item.outcome.state, "code": item.outcome.code, "warning": item.outcome.warning,
        "esr_record_id": item.outcome.esr_record_id, "revision": revision, "own": item.own,
        "answer_file": item.version.file, "answer_no": item.version.file_no, "answer_line": item.version.line,
        "settled_at": None if item.outcome.state == "open" else settled_at,
    }  # fmt: skip


def publish_item_outcome(uow: UnitOfWork, row: Row[Any], item: SentItem, revision: int) -> None:
    """Publish ESR's outcome for an item."""
    outcome: ItemOutcome = item.outcome
    fields: dict[str, Any] = {
        "vpd": row.vpd,
        "cause": events.Cause(ANSWER_STREAM, item.version.file, item.version.file_no),
        "reference": row.reference,
        "person_id": row.person_id,
        "key": row.key,
        "code": outcome.code,
        "warning": outcome.warning,
        "sent_file": row.sent_file,
        "file_number": row.file_number,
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
        vpd=row.vpd, cause=events.Cause(ANSWER_STREAM, row.file, row.file_no), sent_file=row.sent_file,
        status=row.status, code=row.code,
    )  # fmt: skip
    uow.emit(event, row.file, row.line)
