"""Sends ESR a confirmation (CTC) for every file accepted, refused or repeated.

A confirmation is staged in the archive, recorded with its number, and only then copied to ``to-esr``. Numbers therefore
have no gaps, and after a crash the same bytes are delivered.
"""

import asyncio
import itertools
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from time import monotonic
from typing import BinaryIO, Final

import structlog

from services.ingest.store import AnyRow
from services.ingest.towards_esr import store
from services.ingest.towards_esr.details import TEXT_LENGTH, Detail, Verdict, details, writable
from shared import events
from shared.accounting import Fate, block_of
from shared.db.unit import Unit, Work
from shared.errors import FileRefusedError, StorageUnavailableError
from shared.esr.contract import prove_file
from shared.esr.faults import FileCode
from shared.esr.profile import Profile
from shared.esr.reader import read_records
from shared.esr.specification.layout import Kind
from shared.esr.writer import write_records
from shared.files import copy_file, put_written
from shared.transport.departed import OUTBOX, Departed, last_departure, note_departure

NAME_LENGTH: Final = 60

_FAILED: Final = ("quarantined", "refused", "discarded")
"""Statuses of files of which nothing is loaded."""

log = structlog.get_logger(__name__)


@dataclass(frozen=True, slots=True)
class Summary:
    """The CFH record, which summarises a whole file."""

    status: str
    read: int = 0
    warned: int = 0
    failed: int = 0
    kind: str = ""
    code: str = ""
    text: str = ""

    def columns(self, profile: Profile, file: str) -> dict[str, str]:
        """Return the record for the file of this name."""
        columns = {
            "confirmed_file": writable(profile, file)[:NAME_LENGTH] or "?",
            "file_status": self.status,
            "records_read": str(self.read),
            "records_success": str(self.read - self.failed),
            "records_warning": str(self.warned),
            "records_failed": str(self.failed),
            "message_type": self.kind,
            "message_code": self.code,
            "message_text": writable(profile, self.text)[:TEXT_LENGTH],
        }
        return {name: value for name, value in columns.items() if value}


class Answers:
    """Writes and delivers the confirmations of every trust whose profile has any."""

    def __init__(
        self,
        work: Work,
        profiles: Mapping[str, Profile],
        files: Path,
        archived: Callable[[str, str], Path],
        patience: float = 0.0,
    ) -> None:
        """``grace_seconds`` delays a file's confirmation while it has lines parked for an unknown person.

        The same file may contain that person, and another service may be about to process them.
        """
        self._patience = patience
        self._first_seen: dict[tuple[str, str], float] = {}
        self._work = work
        self._profiles = profiles
        self._files = files
        self._archived = archived

    async def run(self) -> int:
        """Confirm pending files. Return the number of confirmations written or delivered."""
        async with self._work.reading() as connection:
            waiting = await store.unanswered(connection, sorted(self._profiles))
        written = 0
        failed: Exception | None = None
        for row in waiting:
            if self._is_early(row):
                continue
            try:
                written += await self._answer(row)
            except FileNotFoundError:  # archive recovery handles it
                continue
            except (OSError, StorageUnavailableError, FileRefusedError) as error:
                # The disk is full, the file is unreadable, or our output is invalid. Continue with the others.
                log.warning("file cannot be answered", vpd=row.vpd, file=row.name, error=type(error).__name__)
                failed = error
        written += await self._deliver()
        if failed is not None:
            raise failed
        return written

    def _is_early(self, row: AnyRow) -> bool:
        if not self._patience or not any(Fate(int(fate)).group == "parked" for fate in row.fates):
            return False
        since = self._first_seen.setdefault((row.vpd, row.name), monotonic())
        if monotonic() - since < self._patience:
            return True
        del self._first_seen[row.vpd, row.name]
        return False

    async def _answer(self, row: AnyRow) -> int:
        profile = self._profiles[row.vpd]
        kind = answering_kind(profile, row.kind) if row.origin == "esr" else None
        async with self._work.unit() as unit:
            fresh = await store.lock(unit.connection, row)
            if fresh is None:
                return 0
            if kind is None:
                await store.mark_nobody_waits(unit.connection, fresh)
                return 0
            repeat = fresh.answered or fresh.status not in ("complete", *_FAILED)
            await self._write(unit, profile, kind, fresh, repeat=repeat)
            await store.mark_answered(unit.connection, fresh, repeat=repeat)
        return 1

    async def _write(self, unit: Unit, profile: Profile, kind: Kind, row: AnyRow, *, repeat: bool) -> None:
        last = await self._last(unit, profile, kind, row.vpd)
        number = last.number + 1 if last else profile.control.sequence.start
        now = self._work.clock.now().replace(tzinfo=None, microsecond=0)
        name = profile.file_name(row.vpd, kind.code, now.date(), number)
        summary, told = await self._say(unit, profile, kind, row, repeat=repeat)
        staged = self._staged(row.vpd, name)

        def write(target: BinaryIO) -> None:
            write_records(
                target,
                profile,
                kind.code,
                vpd=row.vpd,
                date=now.date(),
                seq=number,
                created=now,
                previous_run=last.current_run if last else None,
                current_run=now,
                records=itertools.chain(
                    [("CFH", summary.columns(profile, row.name))], (("CFD", columns) for _, columns in told)
                ),
            )

        await asyncio.to_thread(put_written, staged, write)
        await asyncio.to_thread(prove_file, profile, name, staged, vpd=row.vpd)
        answer = store.Answer(row.vpd, number, name, row.name, row.sha256, summary.status, now)
        await store.keep(unit.connection, answer)
        said = events.FileConfirmed(
            vpd=row.vpd,
            cause=events.Cause(row.stream, row.name, row.number),
            status=summary.status,
            code=summary.code,
            confirmation=name,
        )
        unit.emit(said, name)

    async def _last(self, unit: Unit, profile: Profile, kind: Kind, vpd: str) -> AnyRow | None:
        """Return the last confirmation, including one that a database restored from a backup lacks."""
        left = await asyncio.to_thread(last_departure, self._files / vpd, profile, kind.code)
        last = await store.last(unit.connection, vpd)
        if left is None or left.number <= (last.number if last else 0):
            return last
        log.warning("the database is older than the files sent; their numbers are passed over", vpd=vpd, file=left.name)
        await store.add_forgotten(unit.connection, vpd, left, self._work.clock.now())
        return await store.last(unit.connection, vpd)

    async def _say(
        self, unit: Unit, profile: Profile, kind: Kind, row: AnyRow, *, repeat: bool
    ) -> tuple[Summary, Iterator[tuple[Verdict, dict[str, str]]]]:
        """Return the file's summary and the details of its records."""
        if row.status in _FAILED:  # however often it came
            return Summary("FAIL", kind="ERROR", code=row.code, text=row.reason), iter(())
        if repeat:
            code = FileCode.F007
            return Summary("DUPLICATE", kind="WARNING", code=code, text=code.meaning), iter(())
        blocks = {one.index: one for one in await self._work.ledger.blocks(unit.connection, (row.vpd, row.name))}
        codes = await store.codes(unit.connection, row.vpd, row.name)

        def fate_of(line: int) -> Fate:
            block = blocks.get(block_of(line))
            return block.get(line).fate if block else Fate.PENDING

        detail = profile.control.confirm_detail[kind.code]

        def told(detail: Detail) -> Iterator[tuple[Verdict, dict[str, str]]]:
            records = read_records(self._archived(row.vpd, row.sha256), profile, name=row.name)
            return details(profile, records, fate_of, codes, detail)

        counts = await asyncio.to_thread(_count, told("exceptions_only"))
        failed, warned = counts["failed"], counts["warned"]
        if not failed:
            return Summary("SUCCESS", row.records, warned), told(detail)
        text = f"{failed} of {row.records} records {'was' if failed == 1 else 'were'} not loaded"
        summary = Summary("PARTIAL", row.records, warned, failed, "WARNING", FileCode.F000, text)
        return summary, told(detail)

    async def _deliver(self) -> int:
        """Copy staged confirmations to the folders ESR collects from. One blocked folder does not stop the others."""
        async with self._work.reading() as connection:
            ready = await store.undelivered(connection, sorted(self._profiles))
        delivered = 0
        shut: dict[str, OSError | StorageUnavailableError] = {}
        for row in ready:
            if row.vpd in shut:
                continue
            try:
                await asyncio.to_thread(self._put, row)
            except FileNotFoundError:  # the archive lost it before delivery; rewrite it with the same number
                async with self._work.engine.begin() as connection:
                    await store.take_back(connection, row)
                log.warning("confirmation is written again", vpd=row.vpd, file=row.name)
                return delivered + 1
            except (OSError, StorageUnavailableError) as error:
                shut[row.vpd] = error
                continue
            async with self._work.engine.begin() as connection:
                delivered += await store.mark_delivered(connection, row, self._work.clock.now())
            log.info("confirmation delivered", vpd=row.vpd, file=row.name)
        if shut:
            raise next(iter(shut.values()))
        return delivered

    def _put(self, row: AnyRow) -> None:
        trust = self._files / row.vpd
        kind = self._profiles[row.vpd].parse_file_name(row.name).kind
        copy_file(self._staged(row.vpd, row.name), trust / OUTBOX / row.name)
        note_departure(trust, kind, Departed(row.name, row.number, row.current_run))

    def _staged(self, vpd: str, name: str) -> Path:
        """Return the path where a confirmation is staged and then retained."""
        return self._archived(vpd, "").parent / "answers" / name


def _count(told: Iterator[tuple[Verdict, dict[str, str]]]) -> Counter[str]:
    return Counter("failed" if verdict.failed else "warned" for verdict, _ in told if verdict.kind)


def answering_kind(profile: Profile, kind: str) -> Kind | None:
    """Return the kind of file that confirms files of ``kind``, or None if no confirmation is expected.

    A file of unknown kind is confirmed like the feed, if the profile has only one kind of confirmation.
    """
    known = profile.kinds.get(kind)
    if known is not None:
        wanted = {known.confirmed_by} if known.flow == "esr_to_lms" else set()
    else:
        wanted = {one.code for one in profile.kinds.values() if one.flow == "lms_to_esr" and one.mode == "confirm"}
    codes = [code for code in wanted if code]
    return profile.kinds[codes[0]] if len(codes) == 1 else None
