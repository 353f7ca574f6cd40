"""Operator actions on files that were not applied, shared by the API and the command line."""

from collections.abc import Callable
from pathlib import Path
from typing import Any, Final, Literal

from sqlalchemy import select, update

from services.ingest.checking import roster
from services.ingest.domain import CORRECTION_STREAM, RELEASABLE_CODES
from services.ingest.schema import FILES
from services.ingest.store import AnyRow, is_arrival, lock_trust
from services.ingest.to_esr.full_file_requests import FileActionError
from shared import events
from shared.audit.entry import Entry
from shared.audit.trail import record
from shared.contracts.feeds.ingest import FileActionResult
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.esr.faults import FileCode

FileAction = Literal["release", "discard", "recheck"]

ACTIONS_BY_STATUS: Final[dict[str, tuple[FileAction, ...]]] = {
    "held": ("release", "discard"),
    "quarantined": ("recheck", "discard"),
    "refused": ("recheck",),
}
"""The actions available for a file in each status."""


_GAP_CODES: Final = frozenset({FileCode.F006, FileCode.F008, FileCode.F016})
"""Codes of files held because an earlier file is missing. A full file would close the gap."""


def available_actions(status: str, code: str, origin: str = "esr") -> list[str]:
    """Return the actions available for a file. ``request`` requests a full file."""
    possible: list[str] = [
        action for action in ACTIONS_BY_STATUS.get(status, ()) if action != "release" or code in RELEASABLE_CODES
    ]
    return [*possible, "request"] if status == "held" and code in _GAP_CODES and origin == "esr" else possible


class FileCommands:
    """Performs file actions on behalf of one operator."""

    def __init__(self, work: UnitOfWorkFactory, archive_path: Callable[[str, str], Path], who: str) -> None:
        self._work = work
        self._archive_path = archive_path
        self._who = who

    async def perform(self, action: FileAction, vpd: str, name: str, why: str, sha256: str = "") -> FileActionResult:
        """Release, discard or recheck a file, and return its new status.

        ``release`` admits a held file despite the hold. ``discard`` closes it without applying it. ``recheck``
        validates it again, for example after its profile is fixed. ``sha256``, or a prefix of it, distinguishes files
        with the same name. Raises FileActionError.
        """
        if not why.strip():
            raise FileActionError("a reason is required")
        async with self._work.unit() as uow:
            await lock_trust(uow.connection, vpd)
            row = await self._find(uow, vpd, name, sha256)
            if action not in ACTIONS_BY_STATUS.get(row.status, ()):
                is_replaced = row.stream == CORRECTION_STREAM and row.status == "discarded"
                advice = ". Run 'esrbridge files reread' to see what differs now" if is_replaced else ""
                raise FileActionError(f"cannot {action} file {name} because it is {row.status}{advice}")
            status = await self._apply(uow, action, row)
            entry = Entry(
                vpd=vpd,
                who=self._who,
                action=f"files: {action}",
                subject=row.name,
                why=why,
                after={"sha256": row.sha256},
            )
            await record(uow.connection, entry)
        return FileActionResult(vpd=vpd, file=row.name, sha256=row.sha256, status=status)

    async def _find(self, uow: UnitOfWork, vpd: str, name: str, sha256: str) -> AnyRow:
        query = select(FILES).where(FILES.c.vpd == vpd, FILES.c.name == name, FILES.c.sha256.startswith(sha256))
        rows = (await uow.connection.execute(query.with_for_update())).all()
        if len(rows) > 1:  # ignore an applied file with the same name
            rows = [row for row in rows if row.status in ACTIONS_BY_STATUS]
        if len(rows) != 1:
            raise FileActionError(
                f"{len(rows)} files in trust {vpd} match this name and checksum. Exactly 1 must match"
            )
        return rows[0]

    async def _apply(self, uow: UnitOfWork, action: FileAction, row: AnyRow) -> str:
        if action == "release":
            if row.code not in RELEASABLE_CODES:
                raise FileActionError(f"file {row.name} is on hold with code {row.code}, which cannot be overridden")
            values: dict[str, Any] = {"released": True, "status": "held"}
        elif action == "discard":
            values = {"status": "discarded"}
            if row.status == "quarantined":
                values |= {"previous_run": None, "current_run": None}  # ignore an invalid file's time window
            await roster.delete_mentions(uow.connection, row.vpd, row.sha256)
            cause = events.Cause(row.stream, row.name, row.number)
            event = events.FileQuarantined(vpd=row.vpd, cause=cause, status="discarded", code=row.code)
            uow.emit(event, row.name, row.sha256, "discarded")
        else:
            if row.purged_at is not None or not self._archive_path(row.vpd, row.sha256).is_file():
                raise FileActionError(f"file {row.name} is no longer in the archive. Ask for it to be sent again")
            values = {"status": "received", "code": "", "reason": "", "faults": [], "answered": False}
        await uow.connection.execute(update(FILES).where(is_arrival(row.vpd, row.name, row.sha256)).values(values))
        return str(values["status"])
