"""Sends ESR a confirmation for every file accepted, refused or repeated.

A confirmation is staged in the archive, recorded with its number, and only then copied to ``to-esr``. Numbers therefore
have no gaps, and after a crash the same bytes are delivered.
"""

import asyncio
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from time import monotonic
from typing import BinaryIO, Final

import structlog

from services.ingest.store import AnyRow
from services.ingest.to_esr import store
from services.ingest.to_esr.details import TEXT_LENGTH, ConfirmationDetail, RecordResult, build_details, sanitise_text
from shared import events
from shared.accounting import Fate, block_of
from shared.common.atomic_files import copy_atomically, stream_atomically
from shared.common.transient_errors import get_error_code
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.errors import ConfigurationError, FileRefusedError, RecordError, StorageUnavailableError
from shared.esr.contract import prove_file
from shared.esr.faults import FileCode
from shared.esr.profile import Profile
from shared.esr.reader import read_records
from shared.esr.specification.layout import Kind
from shared.esr.translation.receipts import Receipt
from shared.esr.writer import write_records
from shared.network.transport.sent_files import OUTBOX, SentFileMarker, find_last_sent_file, record_sent_file

NAME_LENGTH: Final = 60

_FAILED: Final = ("quarantined", "refused", "discarded")
"""Statuses of files from which no records are loaded."""

log = structlog.get_logger(__name__)


@dataclass(frozen=True, slots=True)
class FileSummary:
    """What became of a whole file."""

    status: str
    read: int = 0
    warned: int = 0
    failed: int = 0
    kind: str = ""
    code: str = ""
    text: str = ""

    def list_facts(self, profile: Profile, file: str) -> dict[str, str]:
        """Return the facts of the summary record for the named file."""
        columns = {
            "confirmed_file": sanitise_text(profile, file)[:NAME_LENGTH] or "?",
            "file_status": self.status,
            "records_read": str(self.read),
            "records_success": str(self.read - self.failed),
            "records_warning": str(self.warned),
            "records_failed": str(self.failed),
            "message_type": self.kind,
            "message_code": self.code,
            "message_text": sanitise_text(profile, self.text)[:TEXT_LENGTH],
        }
        return {name: value for name, value in columns.items() if value}


class ConfirmationWriter:
    """Writes and delivers confirmations for every trust whose profile defines them."""

    def __init__(
        self,
        work: UnitOfWorkFactory,
        profiles: Mapping[str, Profile],
        files: Path,
        archive_path: Callable[[str, str], Path],
        grace_seconds: float = 0.0,
    ) -> None:
        """``grace_seconds`` delays a file's confirmation while it has lines parked for an unknown person.

        The same file may contain that person, and another service may be about to process them.
        """
        self._grace_seconds = grace_seconds
        self._first_seen: dict[tuple[str, str], float] = {}
        self.waiting: dict[str, str] = {}
        """An error code for each trust whose confirmation could not be written or delivered."""
        self._work = work
        self._profiles = profiles
        self._files = files
        self._archive_path = archive_path

    async def run(self) -> int:
        """Confirm pending files. Return the number of confirmations written or delivered."""
        async with self._work.reading() as connection:
            waiting = await store.list_unconfirmed(connection, sorted(self._profiles))
        written = 0
        failed: dict[str, Exception] = {}
        unspelt: dict[str, str] = {}
        for row in waiting:
            if await self._awaits_companion(row) or self._is_in_grace_period(row):
                continue
            try:
                written += await self._confirm_file(row)
            except FileNotFoundError:  # archive recovery handles it
                continue
            except (RecordError, ValueError) as error:  # its profile cannot spell it, which must stop no other trust
                log.warning("failed to spell confirmation", vpd=row.vpd, file=row.name, error=type(error).__name__)
                unspelt[f"{row.vpd}/esr"] = ConfigurationError.code
            except (OSError, StorageUnavailableError, FileRefusedError) as error:
                # The disk is full, the file is unreadable, or our output is invalid. Continue with the others.
                log.warning("failed to write confirmation", vpd=row.vpd, file=row.name, error=type(error).__name__)
                failed[row.vpd] = error
        blocked: dict[str, Exception] = {}
        written += await self._deliver(blocked)
        failed |= blocked
        self.waiting = unspelt | {f"{vpd}/esr": get_error_code(error) for vpd, error in failed.items()}
        if failed:
            raise next(iter(failed.values()))
        return written

    async def _awaits_companion(self, row: AnyRow) -> bool:
        if row.origin != "esr" or not _has_parked_lines(row):
            return False
        async with self._work.reading() as connection:
            return await store.has_queued_companion(connection, row)

    def _is_in_grace_period(self, row: AnyRow) -> bool:
        if not self._grace_seconds or not _has_parked_lines(row):
            return False
        since = self._first_seen.setdefault((row.vpd, row.name), monotonic())
        if monotonic() - since < self._grace_seconds:
            return True
        del self._first_seen[row.vpd, row.name]
        return False

    async def _confirm_file(self, row: AnyRow) -> int:
        profile = self._profiles[row.vpd]
        kind = confirmation_kind(profile, row.kind) if row.origin == "esr" else None
        async with self._work.unit() as uow:
            locked = await store.lock_unconfirmed(uow.connection, row)
            if locked is None:
                return 0
            if kind is None:
                await store.mark_not_required(uow.connection, locked)
                return 0
            repeat = locked.answered or locked.status not in ("complete", *_FAILED)
            await self._write(uow, profile.for_kind(kind.code), kind, locked, repeat=repeat)
            await store.mark_confirmed(uow.connection, locked, repeat=repeat)
        return 1

    async def _write(self, uow: UnitOfWork, profile: Profile, kind: Kind, row: AnyRow, *, repeat: bool) -> None:
        last = await self._last_confirmation(uow, profile, kind, row.vpd)
        number = last.number + 1 if last else profile.control.sequence.start
        now = self._work.clock.now().replace(tzinfo=None, microsecond=0)
        summary, record_details = await self._build_content(uow, profile, kind, row, repeat=repeat)
        receipt = Receipt(profile, kind, summary.list_facts(profile, row.name))
        if not receipt.can_be_written:
            return
        previous_run = last.current_run if last else None
        now = receipt.choose_time(row.vpd, now, previous_run)
        name = profile.file_name(row.vpd, kind.code, now, number, receipt.envelope)
        staged = self._staging_path(row.vpd, name)

        def write(target: BinaryIO) -> None:
            write_records(
                target,
                profile,
                kind.code,
                vpd=row.vpd,
                date=now,
                seq=number,
                created=now,
                previous_run=previous_run,
                current_run=now,
                records=receipt.list_lines(facts for _, facts in record_details),
                envelope=receipt.envelope,
            )

        await asyncio.to_thread(stream_atomically, staged, write)
        await asyncio.to_thread(prove_file, profile, name, staged, vpd=row.vpd)
        confirmation = store.FileConfirmation(row.vpd, number, name, row.name, row.sha256, summary.status, now)
        await store.add_confirmation(uow.connection, confirmation)
        event = events.FileConfirmed(
            vpd=row.vpd,
            cause=events.Cause(row.stream, row.name, row.number),
            status=summary.status,
            code=summary.code,
            confirmation=name,
        )
        uow.emit(event, name)

    async def _last_confirmation(self, uow: UnitOfWork, profile: Profile, kind: Kind, vpd: str) -> AnyRow | None:
        """Return the last confirmation, including one that a database restored from a backup lacks."""
        departed = await asyncio.to_thread(find_last_sent_file, self._files / vpd, profile, kind.code)
        last = await store.last_confirmation(uow.connection, vpd)
        if departed is None or departed.number <= (last.number if last else 0):
            return last
        log.warning("database is behind the files sent, skipping used numbers", vpd=vpd, file=departed.name)
        await store.add_recovered(uow.connection, vpd, departed, self._work.clock.now())
        return await store.last_confirmation(uow.connection, vpd)

    async def _build_content(
        self, uow: UnitOfWork, profile: Profile, kind: Kind, row: AnyRow, *, repeat: bool
    ) -> tuple[FileSummary, Iterator[tuple[RecordResult, dict[str, str]]]]:
        """Return the file's summary and the details of its records."""
        if row.status in _FAILED:  # applies to repeats too
            reason = FileCode.F005 if row.code == FileCode.F025 else row.code  # ESR knows no other for incomplete files
            return FileSummary("FAIL", kind="ERROR", code=reason, text=row.reason), iter(())
        if repeat:
            code = FileCode.F007
            return FileSummary("DUPLICATE", kind="WARNING", code=code, text=code.meaning), iter(())
        blocks = {
            entry.index: entry for entry in await self._work.ledger.list_blocks(uow.connection, (row.vpd, row.name))
        }
        codes: dict[int, str] = {}
        if any(Fate.DEAD_LETTERED in block for block in blocks.values()):
            codes = await store.load_error_codes(uow.connection, row.vpd, row.name)

        def outcome_of(line: int) -> Fate:
            block = blocks.get(block_of(line))
            return block.get(line).fate if block else Fate.PENDING

        detail = profile.control.confirm_detail[kind.code]

        def read_details(detail: ConfirmationDetail) -> Iterator[tuple[RecordResult, dict[str, str]]]:
            records = read_records(self._archive_path(row.vpd, row.sha256), profile, name=row.name)
            return build_details(profile, records, outcome_of, codes, detail)

        counts = await asyncio.to_thread(_count_results, read_details("exceptions_only"))
        failed, warned = counts["failed"], counts["warned"]
        if not failed:
            has_details = warned or detail == "every_record"
            return FileSummary("SUCCESS", row.records, warned), read_details(detail) if has_details else iter(())
        text = f"{failed} of {row.records} records {'was' if failed == 1 else 'were'} not loaded"
        summary = FileSummary("PARTIAL", row.records, warned, failed, "WARNING", FileCode.F000, text)
        return summary, read_details(detail)

    async def _deliver(self, blocked: dict[str, Exception]) -> int:
        """Copy staged confirmations to the folders ESR collects from. Adds each trust that fails to ``blocked``."""
        async with self._work.reading() as connection:
            ready = await store.list_undelivered(connection, sorted(self._profiles))
        delivered = 0
        for row in ready:
            if row.vpd in blocked:
                continue
            async with self._work.engine.begin() as connection:
                if not await store.lock_undelivered(connection, row):
                    continue
                try:
                    await asyncio.to_thread(self._copy_to_outbox, row)
                except FileNotFoundError:  # the archive lost it before delivery; rewrite it with the same number
                    await store.delete_undelivered(connection, row)
                    log.warning("confirmation missing from archive, rewriting", vpd=row.vpd, file=row.name)
                    return delivered + 1
                except (OSError, StorageUnavailableError) as error:
                    blocked[row.vpd] = error
                    continue
                delivered += await store.mark_delivered(connection, row, self._work.clock.now())
            log.info("confirmation delivered", vpd=row.vpd, file=row.name)
        return delivered

    def _copy_to_outbox(self, row: AnyRow) -> None:
        trust = self._files / row.vpd
        kind = self._profiles[row.vpd].parse_file_name(row.name).kind
        copy_atomically(self._staging_path(row.vpd, row.name), trust / OUTBOX / row.name)
        record_sent_file(trust, kind, SentFileMarker(row.name, row.number, row.current_run))

    def _staging_path(self, vpd: str, name: str) -> Path:
        """Return the path where a confirmation is staged and then retained."""
        return self._archive_path(vpd, "").parent / "answers" / name


def _has_parked_lines(row: AnyRow) -> bool:
    return any(Fate(int(fate)).group == "parked" for fate in row.fates)


def _count_results(record_details: Iterator[tuple[RecordResult, dict[str, str]]]) -> Counter[str]:
    return Counter("failed" if verdict.failed else "warned" for verdict, _ in record_details if verdict.kind)


def confirmation_kind(profile: Profile, kind: str) -> Kind | None:
    """Return the kind of file that confirms files of ``kind``, or None if no confirmation is expected.

    ESR did not send this trust a file of unknown kind, so it waits for no answer to one.
    """
    known = profile.kinds.get(kind)
    if known is None or known.flow != "esr_to_lms" or profile.find_usable_kind("receipts") is None:
        return None
    return profile.kinds[known.confirmed_by] if known.confirmed_by else None
