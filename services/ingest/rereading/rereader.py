"""Reads each trust's archive again when that is due, and puts the resulting correction on hold."""

import asyncio
import time
import uuid
from collections.abc import Callable, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass
from typing import Final

import structlog

from services.ingest.arrival.archive import Archive
from services.ingest.checking import roster
from services.ingest.domain import CORRECTION_STREAM, FEED_STREAM
from services.ingest.esr.corrections import CorrectionWriter, WrittenCorrection, read_corrected_people
from services.ingest.esr.feed import describe_feed_kinds
from services.ingest.esr.files import EsrFileSource
from services.ingest.rereading import store
from services.ingest.rereading.comparer import ArchiveComparer
from services.ingest.rereading.edits import LineEdits
from services.ingest.rereading.erased import ErasedPeople
from services.ingest.rereading.model import ArchivedFile
from services.ingest.rereading.preview import Preview
from services.ingest.rereading.reading import ReadableFile, check_file, has_full_files
from services.ingest.rereading.store import Claim, RereadingResult
from services.ingest.rereading.workspace import open_workspace
from services.ingest.store import lock_trust
from services.ingest.to_esr.full_file_requests import FileActionError, FullFileRequester
from shared import events
from shared.common.counts import format_count
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.esr.faults import FileCode
from shared.esr.profile import Profile
from shared.esr.specification.feed_digest import alters_values
from shared.network.service_client import ServiceClient

PROGRESS_SECONDS: Final = 0.5

log = structlog.get_logger(__name__)


class ClaimLostError(Exception):
    """Another replica has taken over."""


@dataclass(frozen=True, slots=True)
class _Reading:
    """What was found in the archive as it stood at the file number ``up_to``."""

    up_to: int
    failed_lines: int
    files: Sequence[ReadableFile]
    is_complete: bool
    preview: Preview
    written: WrittenCorrection


class ArchiveRereader:
    """Reads one trust's archive again."""

    def __init__(
        self,
        work: UnitOfWorkFactory,
        archive: Archive,
        get_client: Callable[[], ServiceClient],
        requester: FullFileRequester,
    ) -> None:
        self._work = work
        self._archive = archive
        self._get_client = get_client
        self._requester = requester
        self._reported_at = 0.0

    async def reread(self, vpd: str, profile: Profile) -> bool:
        """Read a trust's files with a profile. Return False if another replica does."""
        claim = Claim(vpd, profile.feed_digest, uuid.uuid4().hex)
        async with self._work.engine.begin() as connection:
            await lock_trust(connection, vpd)
            if not await store.take_claim(connection, claim):
                return False
            up_to = await store.find_position(connection, vpd)
        try:
            self._archive.folder(vpd).mkdir(parents=True, exist_ok=True)
            with closing(CorrectionWriter(self._archive.folder(vpd))) as writer, suppress(ClaimLostError):
                await self._conclude(claim, await self._read(claim, profile, up_to, writer))
        finally:
            async with self._work.engine.begin() as connection:
                await store.release_claim(connection, claim)
        return True

    async def _read(self, claim: Claim, profile: Profile, up_to: int, writer: CorrectionWriter) -> _Reading:
        async with self._work.reading() as connection:
            applied = await store.list_applied(connection, claim.vpd, FEED_STREAM)
            earlier = await store.list_applied(connection, claim.vpd, CORRECTION_STREAM)
            erased = await ErasedPeople.load(connection, claim.vpd)
            before = await store.load_state(connection, claim.vpd)
            is_held = await store.find_held(connection, claim.vpd) is not None
        # Only then can the lines that cannot be read again have been misread.
        is_in_doubt = not before or bool(before.full_file_needed_since) or alters_values(before.profile, claim.profile)
        is_requested = bool(before and before.is_requested)
        source = EsrFileSource(profile)
        files = await self._list_readable(claim, source, applied)
        has_gaps = sum(file.is_whole for file in files) < len(applied)
        preview = Preview()

        async def report_progress(stage: str, done: int, total: int) -> None:
            await self._report_progress(claim, stage, done, total)

        if files:
            with open_workspace(self._archive.folder(claim.vpd), claim.vpd) as workspace:
                comparer = ArchiveComparer(claim.vpd, workspace, erased, preview, report_progress, LineEdits(profile))
                await comparer.load_stored(self._get_client(), max(file.records for file in applied))
                await comparer.load_dead_letters(self._work, files)
                await comparer.read_files(source, files, has_gaps=has_gaps and (is_in_doubt or is_requested or is_held))
                await comparer.write_correction(writer, files, earlier)
        written = await asyncio.to_thread(writer.finish)
        is_in_doubt |= is_requested and written.records > 0
        is_complete = not (has_gaps and is_in_doubt) or has_full_files(files, describe_feed_kinds(profile))
        failed_lines = sum(file.failed_records for file in applied)
        return _Reading(up_to, failed_lines, files, is_complete, preview, written)

    async def _list_readable(
        self, claim: Claim, source: EsrFileSource, applied: Sequence[ArchivedFile]
    ) -> list[ReadableFile]:
        """Return the files since the last one that cannot be read, because that may have outdated any before it."""
        files: list[ReadableFile] = []
        for file in reversed(applied):
            path = self._archive.path(claim.vpd, file.sha256)
            readable = await asyncio.to_thread(check_file, source, file, path, claim.vpd)
            if readable is None:
                break
            files.append(readable)
            await self._report_progress(claim, "checking files", len(files), len(applied))
        return files[::-1]

    async def _report_progress(self, claim: Claim, stage: str, done: int, total: int) -> None:
        if time.monotonic() - self._reported_at < PROGRESS_SECONDS:
            return
        self._reported_at = time.monotonic()
        async with self._work.engine.begin() as connection:
            if not await store.report_progress(connection, claim, stage, done, total):
                raise ClaimLostError

    async def _conclude(self, claim: Claim, reading: _Reading) -> None:
        """Store the result, unless a file has been accepted meanwhile. The rereading is then still due."""
        vpd, now = claim.vpd, self._work.clock.now()
        async with self._work.unit() as uow:
            await lock_trust(uow.connection, vpd)
            if await store.find_position(uow.connection, vpd) != reading.up_to:
                return
            before = await store.load_state(uow.connection, vpd)
            needed_since = before.full_file_needed_since if before else None
            result = RereadingResult(
                up_to=reading.up_to,
                failed_lines=reading.failed_lines,
                files=len(reading.files),
                findings=reading.preview.list_sentences(),
                full_file_needed_since=None if reading.is_complete else needed_since or now,
                finished_at=now,
            )
            if not await store.save_result(uow.connection, claim, result):
                return
            await store.save_checks(uow.connection, vpd, {file.file.name: file.checked for file in reading.files})
            await self._replace_held(uow, vpd, reading, result)
        log.info("files read again", vpd=vpd, count=len(reading.files), records=reading.written.records)
        if not (reading.is_complete or needed_since):
            with suppress(FileActionError):  # this ESR takes no requests, so it is a task
                await self._requester.request(vpd, "ingest", "the archive has no full file to read again")

    async def _replace_held(self, uow: UnitOfWork, vpd: str, reading: _Reading, result: RereadingResult) -> None:
        """Hold the new correction. One that is the same as the last stays, with any decision on it."""
        written, held = reading.written, await store.find_held(uow.connection, vpd)
        path = self._archive.path(vpd, written.sha256)
        if written.records:
            written.path.replace(path)
        if held and held.sha256 == written.sha256:
            return
        if held:
            await roster.delete_mentions(uow.connection, vpd, held.sha256)
            if await store.withdraw_held(uow.connection, held, result.finished_at):
                self._archive.path(vpd, held.sha256).unlink(missing_ok=True)
        if not written.records:
            return
        files = format_count(len(reading.files), "archived file")
        reason = f"the profile now reads {files} differently. If you release this, {reading.preview.summarise()}"
        name = await store.hold_correction(uow.connection, vpd, written, reading.files[0].file.number, reason, result)
        await roster.record_mentions(uow.connection, vpd, written.sha256, read_corrected_people(path))
        cause = events.Cause(CORRECTION_STREAM, name, reading.up_to)
        uow.emit(events.FileHeld(vpd=vpd, cause=cause, status="held", code=FileCode.F024), name, written.sha256)
