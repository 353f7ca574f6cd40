"""Validates the structure of received files and decides which may be applied next."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import structlog

from services.ingest import store
from services.ingest.checking import roster
from services.ingest.domain import FEED, WAITING, File, Policy, Ruling, repeats, rule
from services.ingest.source import Checked, Source
from shared import events
from shared.config import FileCalendar
from shared.db.unit import Unit, Work
from shared.errors import StorageUnavailableError
from shared.esr.faults import Fault, FileCode
from shared.esr.profile import Profile
from shared.transient import is_transient

log = structlog.get_logger(__name__)


class Judge:
    """Validates files and admits those that are next in order."""

    def __init__(
        self,
        work: Work,
        sources: Mapping[tuple[str, str], Source],
        policies: Mapping[str, Policy],
        archived: Callable[[str, str], Path],
        on_break: Callable[[str], Awaitable[None]],
        *,
        bundles: bool = True,
    ) -> None:
        """``on_window_gap`` is called for a trust whose windows do not meet.

        ``bundles`` allows bundling known records.
        """
        self._work = work
        self._sources = sources
        self._policies = policies
        self._archived = archived
        self._on_break = on_break
        self._bundles = bundles

    async def run(self) -> int:
        """Validate new files and decide on waiting ones. Return the number of changes.

        An archive outage (StorageUnavailableError) or database outage is raised after all other work is done, and the
        file waits. Any other error during validation quarantines the file.
        """
        checked, failed = await self._check()
        ruled, also_failed = await self._rule()
        if error := failed or also_failed:
            raise error
        return checked + ruled

    async def _check(self) -> tuple[int, Exception | None]:
        async with self._work.reading() as connection:
            waiting = await store.unchecked(connection, sorted({vpd for vpd, _ in self._sources}))
        done = 0
        failed: Exception | None = None
        for row in waiting:
            try:
                await self._check_one(row)
                done += 1
            except FileNotFoundError:  # archive recovery handles it
                continue
            except OSError as error:  # unreadable; continue with the others
                log.warning("file cannot be checked", vpd=row.vpd, error=type(error).__name__)
                failed = StorageUnavailableError(f"a file cannot be read from the archive ({type(error).__name__})")
            except Exception as error:  # noqa: BLE001 - the others must not wait for it
                failed = failed or error
        return done, failed

    async def _check_one(self, row: store.AnyRow) -> None:
        source = self._sources[row.vpd, row.origin]
        path = self._archived(row.vpd, row.sha256)
        try:
            await self._store_result(row, await asyncio.to_thread(source.check, path, row.name, row.vpd))
        except Exception as error:
            if is_transient(error):
                raise
            log.exception("file check failed unexpectedly", vpd=row.vpd)
            fault = Fault(FileCode.F021, 0, None, f"{FileCode.F021.meaning} ({type(error).__name__})")
            await self._store_result(row, replace(source.identify(row.name), faults=(fault,)))

    async def _store_result(self, row: store.AnyRow, checked: Checked) -> None:
        async with self._work.unit() as unit:
            await store.lock_trust(unit.connection, row.vpd)
            if await store.set_checked(unit.connection, row.vpd, row.name, row.sha256, checked):
                if checked.faults:
                    _refuse(unit, row, checked)
                elif checked.stream == FEED:
                    people = self._sources[row.vpd, row.origin].people(self._archived(row.vpd, row.sha256), row.name)
                    await roster.note(unit.connection, row.vpd, row.sha256, people)

    async def _rule(self) -> tuple[int, Exception | None]:
        changed = 0
        failed: Exception | None = None
        async with self._work.reading() as connection:
            waiting = await store.streams_with_waiting(connection)
        for vpd, stream in waiting:
            if vpd not in self._policies:
                continue  # a trust that is no longer served; its files stay where they are
            try:
                changed += await self._rule_on(vpd, stream)
            except Exception as error:  # noqa: BLE001 - the other trusts must not wait for it
                failed = failed or error
        return changed, failed

    async def _rule_on(self, vpd: str, stream: str) -> int:
        async with self._work.unit() as unit:
            await store.lock_trust(unit.connection, vpd)
            files = await self._of_stream(unit, vpd, stream)
            rulings = rule(stream, files, self._policies[vpd])
            for ruling in rulings:
                bundled = self._bundles and stream == FEED and repeats(ruling.file, files)
                await store.apply_ruling(unit.connection, vpd, ruling, bundled=bundled)
                if stream == FEED:
                    await _keep_roster(unit, vpd, ruling)
                _announce(unit, vpd, stream, ruling)
        if any(ruling.code == FileCode.F008 for ruling in rulings):
            await self._on_break(vpd)
        return len(rulings)

    async def _of_stream(self, unit: Unit, vpd: str, stream: str) -> Sequence[File]:
        files = await store.of_stream(unit.connection, vpd, stream)
        return [
            replace(file, absence=await roster.absence(unit.connection, vpd, file.sha256))
            if stream == FEED and file.mode == "full" and file.status in WAITING
            else file
            for file in files
        ]


def policy_of(calendar: FileCalendar, profile: Profile) -> Policy:
    """Return the admission policy from a trust's calendar and profile."""
    control = profile.control
    return Policy(
        hold_gaps=control.sequence.gap == "hold",
        check_windows=control.window.check != "none",
        number_may_fall=control.sequence.reset_on_full,
        full_files_a_week=calendar.full_files_a_week,
        absent_percent=calendar.absent_percent,
    )


def _refuse(unit: Unit, row: store.AnyRow, checked: Checked) -> None:
    code = checked.faults[0].code
    said = events.FileQuarantined(vpd=row.vpd, cause=events.Cause("", row.name, 0), status="quarantined", code=code)
    unit.emit(said, row.name, row.sha256)
    # A name outside the profile could contain personal data, so it is not logged.
    log.warning("file quarantined", vpd=row.vpd, file=row.name if checked.stream else "", code=code)


async def _keep_roster(unit: Unit, vpd: str, ruling: Ruling) -> None:
    """Merge an admitted file's people into the roster, and report those that a full file omits."""
    file = ruling.file
    if ruling.status == "refused":
        await roster.forget(unit.connection, vpd, file.sha256)
    if ruling.status != "ready":
        return
    absent = await roster.let_in(unit.connection, vpd, file)
    if absent:
        cause = events.Cause(FEED, file.name, file.number)
        unit.emit(events.PeopleAbsent(vpd=vpd, cause=cause, status="reported", absent=absent), file.name, file.sha256)
        log.warning("people left out of a full file", vpd=vpd, file=file.name, count=absent)


def _announce(unit: Unit, vpd: str, stream: str, ruling: Ruling) -> None:
    file = ruling.file
    cause = events.Cause(stream, file.name, file.number)
    if ruling.status == "held":
        unit.emit(events.FileHeld(vpd=vpd, cause=cause, status="held", code=ruling.code), *_identity(ruling))
        if ruling.code == FileCode.F017:
            surplus = events.FullFilesSurplus(vpd=vpd, cause=cause, status="held", code=ruling.code)
            unit.emit(surplus, *_identity(ruling))
    elif ruling.status == "refused":
        said = events.FileQuarantined(vpd=vpd, cause=cause, status="refused", code=ruling.code)
        unit.emit(said, *_identity(ruling))
    else:
        return
    log.warning("file not applied", vpd=vpd, file=file.name, status=ruling.status, code=ruling.code)


def _identity(ruling: Ruling) -> tuple[str, str, str]:
    return (ruling.file.name, ruling.file.sha256, ruling.code)
