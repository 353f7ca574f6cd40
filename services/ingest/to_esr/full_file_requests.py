"""Requests a full file from ESR, timed to leave neither a gap nor an overlap."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import structlog
from sqlalchemy import Row, func, select, update
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.domain import FEED_STREAM, next_snapshot_time
from services.ingest.schema import FILES, REQUESTS
from services.ingest.store import lock_trust
from shared import events
from shared.common.atomic_files import write_atomically
from shared.common.credentials import describe_credential
from shared.common.transient_errors import get_error_code
from shared.db import locks
from shared.db.conditions import has_rows, one_of
from shared.errors import BridgeError, DecisionError
from shared.esr.contract import prove_file
from shared.esr.profile import Profile
from shared.esr.writer import REQUEST_NUMBER, write_file

if TYPE_CHECKING:
    from shared.db.unit_of_work import UnitOfWorkFactory

log = structlog.get_logger(__name__)


class FileActionError(DecisionError):
    """The requested action is not possible for this file."""

    code = "FILE_ACTION"


class FullFileRequester:
    """Writes and delivers snapshot requests."""

    def __init__(self, work: UnitOfWorkFactory, profiles: Mapping[str, Profile], files: Path) -> None:
        self._work = work
        self._profiles = profiles
        self._files = files
        self.waiting: Mapping[str, str] = {}
        """The error code of each trust whose request could not be delivered."""

    async def request(self, vpd: str, who: str, why: str) -> tuple[str, datetime]:
        """Record a request for a full file and return its file name and snapshot time. Idempotent for that time.

        Raises FileActionError if the trust's profile has no request file.
        """
        profile = self._profiles.get(vpd)
        kind = profile.find_usable_kind("request") if profile else None
        if profile is None or kind is None:
            raise FileActionError(
                f"trust {vpd} is not on this bridge, or its profile does not support full file requests. "
                "Order a full file from the ESR service desk"
            )
        now = self._work.clock.now()
        async with self._work.unit() as uow:
            await lock_trust(uow.connection, vpd)
            as_at = next_snapshot_time(now.replace(tzinfo=None), await _last_window_end(uow.connection, vpd))
            name = profile.file_name(vpd, kind.code, as_at.date(), REQUEST_NUMBER)
            row = insert(REQUESTS).values(vpd=vpd, as_at=as_at, name=name, asked_at=now, who=who, why=why)
            inserted = await uow.connection.execute(row.on_conflict_do_nothing())
            if inserted.rowcount:
                cause = events.Cause("", name, 0)
                uow.emit(
                    events.SnapshotRequested(vpd=vpd, cause=cause, status="requested", as_at=as_at.isoformat()), name
                )
                log.info("full file requested", vpd=vpd, file=name)
        return name, as_at

    async def on_window_gap(self, vpd: str) -> None:
        """Request a full file after a gap between windows, if the profile enables it. Otherwise an operator decides."""
        profile = self._profiles[vpd]
        if profile.control.window.on_break == "hold_and_request_full" and profile.find_usable_kind("request"):
            await self.request(vpd, "ingest", "a file's window does not start where the previous one ended (F008)")

    async def deliver(self) -> int:
        """Deliver recorded requests to the folders ESR collects from, and return their number.

        Raises the first failure after delivering the others.
        """
        async with self._work.reading() as connection:
            ready = await _undelivered(connection, sorted(self._profiles))
        failed: dict[str, Exception] = {}
        for row in ready:
            try:
                await self._deliver_request(row)
            except (BridgeError, OSError) as error:
                failed[row.vpd] = error
        self.waiting = {vpd: get_error_code(error) for vpd, error in failed.items()}
        if failed:
            raise next(iter(failed.values()))
        return len(ready)

    async def _deliver_request(self, row: Row[*tuple[Any, ...]]) -> None:
        """Write a request's file, unless another replica has, and ESR may have collected it."""
        content = self._render(row)
        prove_file(self._profiles[row.vpd], row.name, content, vpd=row.vpd)
        is_pending = (REQUESTS.c.vpd == row.vpd, REQUESTS.c.as_at == row.as_at, REQUESTS.c.delivered_at.is_(None))
        async with self._work.engine.begin() as connection:
            await locks.lock_for_transaction(connection, locks.make_answers_key(row.vpd))
            marked = await connection.execute(
                update(REQUESTS).where(*is_pending).values(delivered_at=self._work.clock.now())
            )
            if marked.rowcount:
                write_atomically(self._files / row.vpd / "to-esr" / row.name, content)

    def _render(self, row: Row[*tuple[Any, ...]]) -> bytes:
        profile = self._profiles[row.vpd]
        kind = profile.find_usable_kind("request")
        if kind is None:
            raise FileActionError(f"the profile for trust {row.vpd} no longer supports full file requests")
        return write_file(
            profile,
            kind.code,
            vpd=row.vpd,
            date=row.as_at.date(),
            seq=REQUEST_NUMBER,
            created=row.as_at,
            previous_run=None,
            current_run=row.as_at,
            records=[],
        )


HAS_REQUESTS: Final = has_rows(REQUESTS.fullname)
HAS_UNDELIVERED: Final = has_rows(REQUESTS.fullname, "delivered_at IS NULL")


async def list_requests(connection: AsyncConnection, vpd: str) -> list[dict[str, Any]]:
    """Return a trust's full file requests, newest first."""
    query = select(REQUESTS).where(REQUESTS.c.vpd == vpd).order_by(REQUESTS.c.as_at.desc())
    return [
        {
            "file": row.name,
            "as_at": row.as_at.isoformat(),
            "who": row.who,
            **describe_credential(row.credential),
            "why": row.why,
            "delivered": row.delivered_at is not None,
        }
        for row in await connection.execute(query)
    ]


async def _last_window_end(connection: AsyncConnection, vpd: str) -> datetime | None:
    """Return the end of the newest window among applied and waiting files."""
    query = select(func.max(FILES.c.current_run)).where(
        FILES.c.vpd == vpd, FILES.c.stream == FEED_STREAM, FILES.c.status != "quarantined"
    )
    window_end: datetime | None = await connection.scalar(query)
    return window_end


async def _undelivered(connection: AsyncConnection, vpds: Sequence[str]) -> Sequence[Row[*tuple[Any, ...]]]:
    query = select(REQUESTS).where(REQUESTS.c.delivered_at.is_(None), one_of(REQUESTS.c.vpd, vpds))
    return (await connection.execute(query.order_by(REQUESTS.c.vpd, REQUESTS.c.as_at))).all()
