"""Validates the structure of received files and decides which may be applied next."""

import asyncio
from collections import defaultdict
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Final

import structlog
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest import store
from services.ingest.checking import roster
from services.ingest.checking.cut_copies import close_cut_copies
from services.ingest.checking.late_files import discard_if_outdated, sort_by_own_date
from services.ingest.domain import (
    CORRECTION_STREAM,
    FEED_STREAM,
    FEED_STREAMS,
    LMS_STREAM,
    POSTS_STREAM,
    STAFF_LIST_KIND,
    WAITING_STATUSES,
    AdmissionDecision,
    AdmissionPolicy,
    StreamFile,
    decide_admissions,
    is_repeat_full_file,
    number_undated_file,
)
from services.ingest.esr.feed import describe_feed_kinds
from services.ingest.fair_share import FileSlots, TrustJob, run_per_trust
from services.ingest.posts.admission import PostAdmission, load_beside
from services.ingest.posts.store import date_list, load_choice
from services.ingest.progress import cut_off
from services.ingest.source import FileCheckResult, FileSource, refresh_source
from shared import events
from shared.common.transient_errors import is_storage_error, is_transient
from shared.config import FileCalendar, TrustConfig
from shared.config.trust_profiles import load_trust_profile
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.errors import StorageUnavailableError
from shared.esr.faults import Fault, FileCode
from shared.esr.profile import Profile
from shared.esr.reports.columns import ColumnChoice
from shared.formats.parsing.workbooks import estimate_text_bytes

MAX_CONCURRENT_ADMISSIONS: Final = 2
"""Each holds a database connection, for a second or two if it merges a full file into the roster."""

CorrectionAdmission = Callable[
    [AsyncConnection, str, Sequence[StreamFile], Sequence[StreamFile]], Awaitable[list[AdmissionDecision]]
]
"""Decides on a trust's corrections, given those and the files with which they take turns."""

log = structlog.get_logger(__name__)


class AdmissionController:
    """Validates files and admits those that are next in order."""

    def __init__(
        self,
        work: UnitOfWorkFactory,
        sources: Mapping[tuple[str, str], FileSource],
        policies: Mapping[str, AdmissionPolicy],
        archive_path: Callable[[str, str], Path],
        on_window_gap: Callable[[str], Awaitable[None]],
        *,
        bundles: bool = True,
        slots: FileSlots | None = None,
        posts: PostAdmission | None = None,
        decide_corrections: CorrectionAdmission | None = None,
    ) -> None:
        """``on_window_gap`` is called for a trust whose windows do not meet.

        ``bundles`` allows bundling known records.
        """
        self._work = work
        self._sources = sources
        self._policies = policies
        self._archive_path = archive_path
        self._on_window_gap = on_window_gap
        self._bundles = bundles
        self._posts = posts or PostAdmission(sources, policies, archive_path)
        self._decide_corrections = decide_corrections
        self._slots = slots or FileSlots()
        self._admission_slots = asyncio.Semaphore(MAX_CONCURRENT_ADMISSIONS)
        self.waiting: dict[str, str] = {}
        """The error code of each trust whose archived files cannot be read."""

    async def run(self) -> int:
        """Validate new files and decide on waiting ones, for each trust separately. Return the number of changes.

        An archive outage (StorageUnavailableError) or database outage is raised after all other work is done, and the
        file waits. Any other error during validation quarantines the file.
        """
        return await run_per_trust(self._find_jobs)

    async def _find_jobs(self) -> dict[str, TrustJob]:
        unchecked, streams = defaultdict[str, list[store.AnyRow]](list), defaultdict[str, set[str]](set)
        async with self._work.reading() as connection:
            for row in await store.list_undecided(connection, sorted({vpd for vpd, _ in self._sources})):
                if row.status == "received":
                    unchecked[row.vpd].append(row)
                elif row.vpd in self._policies:
                    streams[row.vpd].add(row.stream)
        self.waiting = {vpd: code for vpd, code in self.waiting.items() if vpd in unchecked or vpd in streams}
        return {vpd: partial(self._process_trust, vpd, unchecked[vpd], streams[vpd]) for vpd in [*unchecked, *streams]}

    async def _process_trust(self, vpd: str, unchecked: Sequence[store.AnyRow], streams: set[str]) -> int:
        """Validate a trust's files in order, then decide on ``streams`` and on those of the valid files."""
        changed = 0
        failure: Exception | None = None
        for row in sort_by_own_date(unchecked):
            try:
                text_bytes = await asyncio.to_thread(estimate_text_bytes, self._archive_path(vpd, row.sha256))
                async with self._slots.hold(text_bytes):
                    checked = await self._validate_file(row)
                changed += 1
                if not checked.faults:
                    streams.add(checked.stream)
            except FileNotFoundError:  # archive recovery handles it
                continue
            except OSError as error:  # unreadable; continue with the others
                log.warning("failed to check file", vpd=vpd, error=type(error).__name__)
                failure = StorageUnavailableError(f"could not read a file from the archive ({type(error).__name__})")
            except Exception as error:  # noqa: BLE001 - one failure must not block other files
                failure = failure or error
        for stream in sorted(streams):
            try:
                async with self._admission_slots:
                    changed += await self._admit_stream(vpd, stream)
            except Exception as error:  # noqa: BLE001 - one failure must not block other streams
                failure = failure or error
        if failure and is_storage_error(failure):
            self.waiting[vpd] = StorageUnavailableError.code
        else:
            self.waiting.pop(vpd, None)
        if failure:
            raise failure
        return changed

    async def _validate_file(self, row: store.AnyRow) -> FileCheckResult:
        source = self._sources[row.vpd, row.origin]
        path = self._archive_path(row.vpd, row.sha256)
        async with self._work.reading() as connection:
            choice = await refresh_source(source, connection)
        try:
            checked = await asyncio.to_thread(source.check, path, row.name, row.vpd)
            await self._store_result(row, checked, choice)
        except Exception as error:
            if is_transient(error):
                raise
            log.exception("file check failed unexpectedly", vpd=row.vpd)
            fault = Fault(FileCode.F021, 0, None, f"{FileCode.F021.meaning} ({type(error).__name__})")
            checked = replace(source.identify(row.name), faults=(fault,))
            await self._store_result(row, checked, choice)
        return checked

    async def _store_result(self, row: store.AnyRow, checked: FileCheckResult, choice: ColumnChoice) -> None:
        async with self._work.unit() as uow:
            await store.lock_trust(uow.connection, row.vpd)
            if checked.kind == STAFF_LIST_KIND:
                if choice != await load_choice(uow.connection, row.vpd):  # saved meanwhile, so it is checked again
                    return
                checked = await date_list(uow.connection, row, checked)
            elif checked.stream in FEED_STREAMS and not checked.number:
                checked = await self._add_number(uow, row.vpd, checked)
            if await store.set_checked(uow.connection, row.vpd, row.name, row.sha256, checked):
                if checked.faults:
                    _publish_quarantined(uow, row, checked)
                elif checked.stream == FEED_STREAM:
                    people = self._sources[row.vpd, row.origin].read_people(
                        self._archive_path(row.vpd, row.sha256), row.name
                    )
                    await roster.record_mentions(uow.connection, row.vpd, row.sha256, people)
                elif checked.stream == LMS_STREAM:
                    await close_cut_copies(uow.connection, row, self._archive_path(row.vpd, row.sha256))
                if not checked.faults:
                    await discard_if_outdated(uow.connection, self._sources[row.vpd, row.origin], row, checked.kind)

    async def _add_number(self, uow: UnitOfWork, vpd: str, checked: FileCheckResult) -> FileCheckResult:
        files = await store.load_stream(uow.connection, vpd, checked.stream)
        number = number_undated_file(checked.kind, checked.seq, self._work.clock.today(), files, self._policies[vpd])
        return replace(checked, number=number)

    async def _admit_stream(self, vpd: str, stream: str) -> int:
        async with self._work.unit() as uow:
            await store.lock_trust(uow.connection, vpd)
            files = await self._load_stream(uow, vpd, stream)
            decisions = await self._decide(uow, vpd, stream, files)
            ready = next((decision.file for decision in decisions if decision.status == "ready"), None)
            if ready and stream in FEED_STREAMS and await self._is_paused(uow, vpd, ready):
                return 0
            for decision in decisions:
                bundled = self._bundles and stream == FEED_STREAM and is_repeat_full_file(decision.file, files)
                await store.save_admission(uow.connection, vpd, decision, bundled=bundled)
                if stream in (FEED_STREAM, CORRECTION_STREAM) and self._carries_people(vpd, decision.file):
                    await _update_roster(uow, vpd, decision, self._policies[vpd])
                _publish_decision(uow, vpd, stream, decision)
        if stream != POSTS_STREAM and any(decision.code == FileCode.F008 for decision in decisions):
            await self._on_window_gap(vpd)
        return len(decisions)

    async def _decide(
        self, uow: UnitOfWork, vpd: str, stream: str, files: Sequence[StreamFile]
    ) -> list[AdmissionDecision]:
        if stream == POSTS_STREAM:
            return await self._posts.decide(uow.connection, vpd, files)
        beside = await load_beside(uow.connection, vpd, stream)
        if stream != CORRECTION_STREAM:
            return decide_admissions(stream, files, self._policies[vpd], beside)
        return await self._decide_corrections(uow.connection, vpd, files, beside) if self._decide_corrections else []

    async def _is_paused(self, uow: UnitOfWork, vpd: str, file: StreamFile) -> bool:
        return await cut_off.is_paused(uow.connection, vpd, file, self._policies[vpd].kinds, self._work.clock.now())

    def _carries_people(self, vpd: str, file: StreamFile) -> bool:
        return self._policies[vpd].get_kind(file.kind).carries("person")

    async def _add_absence(self, uow: UnitOfWork, vpd: str, file: StreamFile) -> StreamFile:
        other_kinds = self._policies[vpd].list_kinds_with_other_people(file.kind)
        return replace(file, absence=await roster.count_absent(uow.connection, vpd, file.sha256, other_kinds))

    async def _load_stream(self, uow: UnitOfWork, vpd: str, stream: str) -> Sequence[StreamFile]:
        files = await store.load_stream(uow.connection, vpd, stream)
        return [
            await self._add_absence(uow, vpd, file)
            if stream == FEED_STREAM
            and file.mode == "full"
            and file.status in WAITING_STATUSES
            and self._carries_people(vpd, file)
            else file
            for file in files
        ]


def build_policy(calendar: FileCalendar, profile: Profile) -> AdmissionPolicy:
    """Return the admission policy from a trust's calendar and profile."""
    control = profile.control
    has_changes = any(kind.role == "changes" for kind in profile.kinds.values())
    return AdmissionPolicy(
        hold_gaps=control.sequence.gap == "hold",
        check_windows=control.window.check != "none",
        number_may_fall=control.sequence.reset_on_full,
        full_files_a_week=calendar.full_files_a_week if has_changes else 0,
        absent_percent=calendar.absent_percent,
        kinds=describe_feed_kinds(profile),
    )


def build_post_policy(trust: TrustConfig) -> AdmissionPolicy:
    """Return the admission policy for a trust's source of posts. No number of full files is agreed for it."""
    if not trust.posts.profile:
        return AdmissionPolicy(absent_percent=trust.calendar.absent_percent)
    policy = build_policy(trust.calendar, load_trust_profile(trust.posts.profile, trust.vpd))
    return replace(policy, full_files_a_week=0)


def _publish_quarantined(uow: UnitOfWork, row: store.AnyRow, checked: FileCheckResult) -> None:
    code = checked.faults[0].code
    event = events.FileQuarantined(vpd=row.vpd, cause=events.Cause("", row.name, 0), status="quarantined", code=code)
    uow.emit(event, row.name, row.sha256)
    # A name outside the profile could contain personal data, so it is not logged.
    log.warning("file quarantined", vpd=row.vpd, file=row.name if checked.stream else "", code=code)


async def _update_roster(uow: UnitOfWork, vpd: str, decision: AdmissionDecision, policy: AdmissionPolicy) -> None:
    """Merge an admitted file's people into the roster, and report those that a full file omits."""
    file = decision.file
    if decision.status == "refused":
        await roster.delete_mentions(uow.connection, vpd, file.sha256)
    if decision.status != "ready":
        return
    absent = await roster.merge_file(uow.connection, vpd, file, policy.list_kinds_with_other_people(file.kind))
    if absent:
        cause = events.Cause(FEED_STREAM, file.name, file.number)
        uow.emit(events.PeopleAbsent(vpd=vpd, cause=cause, status="reported", absent=absent), file.name, file.sha256)
        log.warning("people missing from full file", vpd=vpd, file=file.name, count=absent)


def _publish_decision(uow: UnitOfWork, vpd: str, stream: str, decision: AdmissionDecision) -> None:
    file = decision.file
    cause = events.Cause(stream, file.name, file.number)
    if decision.status == "held":
        uow.emit(events.FileHeld(vpd=vpd, cause=cause, status="held", code=decision.code), *_event_identity(decision))
        if decision.code == FileCode.F017:
            surplus = events.FullFilesSurplus(vpd=vpd, cause=cause, status="held", code=decision.code)
            uow.emit(surplus, *_event_identity(decision))
    elif decision.status == "refused":
        event = events.FileQuarantined(vpd=vpd, cause=cause, status="refused", code=decision.code)
        uow.emit(event, *_event_identity(decision))
    else:
        return
    log.warning("file not applied", vpd=vpd, file=file.name, status=decision.status, code=decision.code)


def _event_identity(decision: AdmissionDecision) -> tuple[str, str, str]:
    return (decision.file.name, decision.file.sha256, decision.code)
