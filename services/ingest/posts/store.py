"""Queries for a trust's staff lists and its choice of their columns."""

from dataclasses import replace
from datetime import datetime

import msgspec
from sqlalchemy import func, select, update
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.arrival import versions
from services.ingest.arrival.accept import ArchivePathResolver, accept_file
from services.ingest.domain import ACCEPTED_STATUSES, POSTS_STREAM, STAFF_LIST_KIND
from services.ingest.schema import COLUMN_CHOICES, FILES
from services.ingest.source import FileCheckResult
from services.ingest.store import AnyRow, Arrival, is_arrival, lock_trust
from shared.audit.entry import Entry
from shared.audit.trail import record
from shared.common.clock import LONDON
from shared.db.unit_of_work import UnitOfWork
from shared.esr.reports.columns import ColumnChoice
from shared.esr.reports.unit_ids import KnownUnit, UnitRegister


async def load_choice(connection: AsyncConnection, vpd: str) -> ColumnChoice:
    """Return the trust's choice of columns, which is empty until it has made one."""
    return await connection.scalar(select(COLUMN_CHOICES.c.choice).where(COLUMN_CHOICES.c.vpd == vpd)) or {}


async def load_register(connection: AsyncConnection, vpd: str) -> UnitRegister:
    """Return the organisations that the trust's lists have had."""
    stored = await connection.scalar(select(COLUMN_CHOICES.c.organisations).where(COLUMN_CHOICES.c.vpd == vpd))
    return msgspec.convert(stored or {}, dict[str, KnownUnit])


async def save_register(connection: AsyncConnection, vpd: str, register: UnitRegister) -> None:
    """Replace the organisations of a trust that has chosen its columns."""
    statement = update(COLUMN_CHOICES).where(COLUMN_CHOICES.c.vpd == vpd)
    await connection.execute(statement.values(organisations=msgspec.to_builtins(register)))


async def find_newest_list(connection: AsyncConnection, vpd: str) -> AnyRow | None:
    """Return the last file that arrived in ``from-posts``, unless it was discarded or has left the archive."""
    query = select(FILES).where(FILES.c.vpd == vpd, FILES.c.origin == "posts", FILES.c.purged_at.is_(None))
    is_unchecked = (FILES.c.status == "received") & (FILES.c.seq == 0)
    order = (is_unchecked.desc(), FILES.c.current_run.desc().nulls_last(), FILES.c.seq.desc(), FILES.c.mtime_ns.desc())
    return (await connection.execute(query.where(FILES.c.status != "discarded").order_by(*order).limit(1))).first()


async def is_earlier_list(connection: AsyncConnection, arrival: Arrival) -> bool:
    """Return whether an arrival repeats a staff list that has been applied, replaced or discarded."""
    query = select(FILES.c.kind).where(is_arrival(arrival.vpd, arrival.name, arrival.sha256))
    if await connection.scalar(query) != STAFF_LIST_KIND:
        return False
    newest = await find_newest_list(connection, arrival.vpd)
    return newest is None or newest.sha256 != arrival.sha256 or newest.status == "complete"


async def date_list(connection: AsyncConnection, row: AnyRow, checked: FileCheckResult) -> FileCheckResult:
    """Give a list its place in the order of arrival. It keeps that place if it is checked again."""
    if row.kind == STAFF_LIST_KIND:
        return replace(checked, seq=row.seq, current_run=row.current_run)
    query = select(func.max(FILES.c.seq), func.max(FILES.c.current_run))
    last_seq, last_time = (
        await connection.execute(query.where(FILES.c.vpd == row.vpd, FILES.c.stream == POSTS_STREAM))
    ).one()
    # Lists that are found together are checked in the order in which they were saved, not archived.
    arrived_at = row.received_at.astimezone(LONDON).replace(tzinfo=None)
    return replace(checked, seq=(last_seq or 0) + 1, current_run=max(arrived_at, last_time or arrived_at))


async def save_choice(
    uow: UnitOfWork,
    archive_path: ArchivePathResolver,
    vpd: str,
    choice: ColumnChoice,
    who: str,
    why: str,
    now: datetime,
) -> None:
    """Remember a choice of columns, and queue the newest list to be read with it."""
    connection = uow.connection
    await lock_trust(connection, vpd)
    has_changed = choice != await load_choice(connection, vpd)
    row = insert(COLUMN_CHOICES).values(vpd=vpd, choice=dict(choice))
    await connection.execute(row.on_conflict_do_update(index_elements=["vpd"], set_={"choice": dict(choice)}))
    newest = await find_newest_list(connection, vpd)
    subject = newest.name if newest else ""
    await record(connection, Entry(vpd=vpd, who=who, action="staff list: choose columns", subject=subject, why=why))
    if newest is None:
        return
    if newest.status not in ACCEPTED_STATUSES:
        unchecked = {"status": "received", "code": "", "reason": "", "faults": [], "answered": False}
        await connection.execute(update(FILES).where(is_arrival(vpd, newest.name, newest.sha256)).values(unchecked))
    elif has_changed:  # an applied file's lines keep their outcomes, so it arrives again as its next version
        original = Arrival(vpd, newest.found_as or newest.name, newest.sha256, "posts", newest.size, newest.mtime_ns)
        arrival = await versions.name_next_version(connection, original)
        await accept_file(uow, archive_path, arrival, archive_path(vpd, newest.sha256), now)
