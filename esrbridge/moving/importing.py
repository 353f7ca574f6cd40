"""``esrbridge admin import``: replaces what a bridge stores about one trust with an export."""

from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, ExitStack, asynccontextmanager
from dataclasses import dataclass, replace
from datetime import datetime
from pathlib import Path

from sqlalchemy import delete
from sqlalchemy.ext.asyncio import AsyncEngine

from esrbridge.folder_database import get_url
from esrbridge.moving import migration, withdrawals
from esrbridge.moving.export_file import ExportFile, LeftOut, open_export
from esrbridge.moving.home import Disks, Request, audit, open_home
from esrbridge.moving.later_decisions import LaterDecision, list_later_decisions
from esrbridge.moving.pausing import request_resync, wait_for_services
from esrbridge.moving.trust_files import StagedFiles, list_superseded, mark_left_out, require_same_owner
from esrbridge.trust_export import require_new_file, write_export
from shared.db import import_trust
from shared.db.import_trust import StoredTrust
from shared.db.purge_trust import is_in_settings
from shared.errors import ConfigurationError
from shared.platform.erasure import history
from shared.platform.erasure.register import STORAGE
from shared.settings import pauses
from shared.settings.schema import ERASURE_TASKS as TASKS


@dataclass(frozen=True, slots=True)
class ImportReport:
    """What an import found, and whether it was carried out."""

    vpd: str
    exported_at: datetime
    version: str
    handed_over: bool
    rows: int
    people: int
    raw_files: int | None
    stored: StoredTrust
    """What this bridge had before."""
    paused: bool
    """Whether the trust has to be resumed after the import."""
    imported: bool = False
    partners: tuple[str, ...] = ()
    """The trusts with which the imported people are linked."""
    decisions: tuple[LaterDecision, ...] = ()
    """Those that were made here and that the export lacks."""
    unsent_withdrawals: int = 0
    left_out: tuple[LeftOut, ...] = ()


async def import_file(request: Request, disks: Disks, file: Path, keep: Path | None, *, apply: bool) -> ImportReport:
    """Check an export and, with ``apply``, import it. What it replaces is exported to ``keep`` first."""
    with open_export(file) as export:
        if export.manifest.vpd != request.vpd:
            raise ConfigurationError(f"{file} holds trust {export.manifest.vpd!r}, not {request.vpd}. Check both")
        require_same_owner(disks)
        async with open_home(request) as engine:
            importer = _Importer(engine, request, disks, export)
            report = await importer.inspect()
            if not apply:
                return report
            if keep:
                require_new_file(keep)
            elif report.stored.rows:
                raise ConfigurationError(
                    f"trust {request.vpd} already has {report.stored.rows:,} rows here. Run this without --yes to "
                    "compare them with the export. To replace them, add --keep with a new file to save them in"
                )
            await importer.run(keep if report.stored.rows else None)
            async with engine.connect() as connection:
                partners = await import_trust.list_partners(connection, request.vpd)
            return replace(report, imported=True, partners=partners, decisions=importer.decisions)


class _Importer:
    def __init__(self, engine: AsyncEngine, request: Request, disks: Disks, export: ExportFile) -> None:
        self._engine = engine
        self._request = request
        self._vpd = request.vpd
        self._disks = disks
        self._export = export
        self._needs_conversion = False
        self.decisions: tuple[LaterDecision, ...] = ()
        """The decisions that the export lacked when the rows were replaced, which may be more than were inspected."""

    async def inspect(self) -> ImportReport:
        """Compare the export with what is stored. Raises ConfigurationError if it cannot be imported here."""
        manifest, vpd = self._export.manifest, self._vpd
        async with self._engine.connect() as connection:
            self._needs_conversion = await migration.needs_conversion(connection, manifest)
            # Running services would work on its rows with default settings, in which no training is mapped.
            if not (self._request.is_folder or await is_in_settings(connection, vpd)):
                raise ConfigurationError(
                    f"the services have no settings for trust {vpd}. If you have just added them, try again in a "
                    f"minute. Otherwise run `esrbridge admin pause {vpd}` first, and then add them"
                )
            return ImportReport(
                vpd=vpd,
                exported_at=manifest.exported_at,
                version=manifest.version,
                handed_over=manifest.handed_over,
                rows=sum(manifest.rows.values()),
                people=manifest.rows.get("people.people", 0),
                raw_files=manifest.raw_files,
                left_out=tuple(manifest.left_out),
                stored=await import_trust.describe_stored(connection, vpd),
                paused=bool((await pauses.load(connection, vpd)).reason),
                decisions=await list_later_decisions(connection, self._export),
                unsent_withdrawals=await withdrawals.count_unsent(connection, vpd),
            )

    async def run(self, keep: Path | None) -> None:
        """Prepare what may fail, replace the rows in one transaction, and then let the files appear."""
        request, disks = self._request, self._disks
        files = StagedFiles(self._export, disks)
        with files.unpack(), ExitStack() as stack:
            tables = self._export
            if self._needs_conversion:
                converted = files.scratch / "converted.zip"
                url = get_url(self._engine) if request.is_folder else str(request.location)
                await migration.convert(self._engine, url, self._export, converted)
                tables = stack.enter_context(open_export(converted))
            async with self._stop_services():
                if keep:
                    now = request.clock.now()
                    await write_export(self._engine, self._vpd, keep, request.why, now, disks.archive, disks.files)
                superseded = await self._replace_rows(tables)
            for path in superseded:
                path.unlink(missing_ok=True)
            files.publish()
        await self._mark_importing(is_importing=False)
        await import_trust.update_statistics(self._engine, tables.manifest.rows)

    @asynccontextmanager
    async def _stop_services(self) -> AsyncIterator[None]:
        """Pause the trust, and undo that after a failure. A folder's lock is enough, and ends even with a kill."""
        if self._request.is_folder:
            yield
            return
        was_importing = await self._mark_importing(is_importing=True)
        try:
            await wait_for_services(self._engine, self._vpd)
            yield
        except BaseException:
            await self._mark_importing(is_importing=was_importing)
            raise

    async def _mark_importing(self, *, is_importing: bool) -> bool:
        """Start or end the import's pause, and return whether there was one."""
        async with self._engine.begin() as connection:
            pause = await pauses.load(connection, self._vpd)
            if not is_importing:
                await request_resync(connection, self._request)
            changed = replace(pause, is_importing=is_importing, since=self._request.clock.now())
            await pauses.save(connection, self._vpd, changed)
        return pause.is_importing

    async def _replace_rows(self, tables: ExportFile) -> list[Path]:
        """Commit the rows with the trust paused, because its files are still missing. Return the superseded lists."""
        request, vpd = self._request, self._vpd
        started = request.clock.now()
        async with self._engine.begin() as connection:
            erasures = await history.merge(connection, vpd, (), ())
            self.decisions = await list_later_decisions(connection, tables)
            pause = await pauses.load(connection, vpd)
            async with AsyncExitStack() as stack:
                # When a trust moves back, what is stored here is older than the export.
                is_move = self._export.manifest.handed_over and pause.reason and not self.decisions
                if not is_move:
                    await stack.enter_async_context(withdrawals.keep_withdrawals(connection, vpd, self.decisions))
                await import_trust.replace_rows(connection, vpd, tables.manifest.rows, tables.read_table)
            await history.merge(connection, vpd, erasures, ())
            if not request.is_folder:  # only a folder rewrites its database's files
                await connection.execute(delete(TASKS).where(TASKS.c.vpd == vpd, TASKS.c.service == STORAGE))
            await mark_left_out(connection, self._export, self._disks.archive / vpd, started)
            superseded = await list_superseded(connection, vpd, self._disks.files / vpd)
            await audit(connection, vpd, "imported the trust's data", request.why)
            await pauses.save(connection, vpd, replace(pause, is_importing=True, since=started, replaced_at=started))
        return superseded
