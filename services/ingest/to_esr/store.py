"""Queries for confirmations: files not yet confirmed, and the confirmations written."""

from collections.abc import Sequence
from dataclasses import asdict, dataclass
from datetime import datetime
from typing import Any, Final

from sqlalchemy import Row, delete, insert, select, text, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.schema import ANSWERS, FILES, LINE_CODES, UNANSWERED
from services.ingest.store import is_arrival
from shared.db import locks
from shared.db.bulk import build_bulk_insert, execute_bulk
from shared.db.conditions import any_of, has_rows, one_of
from shared.network.transport.sent_files import SentFileMarker

BATCH_SIZE: Final = 50

AnyRow = Row[*tuple[Any, ...]]


@dataclass(frozen=True, slots=True)
class FileConfirmation:
    """A confirmation: its sequence number, the file it confirms and the status. Times are naive and local."""

    vpd: str
    number: int
    name: str
    file: str
    sha256: str
    status: str
    current_run: datetime


HAS_UNCONFIRMED: Final = any_of(
    has_rows("ingest.files", UNANSWERED), has_rows(ANSWERS.fullname, "delivered_at IS NULL")
)
"""SQL condition: a confirmation has to be written or delivered."""


async def list_unconfirmed(connection: AsyncConnection, vpds: Sequence[str]) -> Sequence[AnyRow]:
    """Return the files that have not been confirmed to their sender, oldest first."""
    query = select(FILES).where(text(UNANSWERED), one_of(FILES.c.vpd, vpds))
    return (await connection.execute(query.order_by(FILES.c.received_at, FILES.c.number).limit(BATCH_SIZE))).all()


async def has_queued_companion(connection: AsyncConnection, row: AnyRow) -> bool:
    """Return whether another part of a feed that comes in several files, such as its people, is about to be applied."""
    query = select(FILES.c.name).where(
        FILES.c.vpd == row.vpd,
        FILES.c.stream == row.stream,
        FILES.c.mode == row.mode,
        FILES.c.kind != row.kind,
        FILES.c.status.in_(("checked", "ready", "splitting", "split")),
    )
    return await connection.scalar(query.limit(1)) is not None


async def lock_unconfirmed(connection: AsyncConnection, row: AnyRow) -> AnyRow | None:
    """Serialise a trust's confirmations across replicas. Return None if another has confirmed this file."""
    await locks.lock_for_transaction(connection, locks.make_answers_key(row.vpd))
    query = select(FILES).where(is_arrival(row.vpd, row.name, row.sha256), text(UNANSWERED))
    return (await connection.execute(query)).first()


async def last_confirmation(connection: AsyncConnection, vpd: str) -> AnyRow | None:
    """Return a trust's most recent confirmation."""
    query = select(ANSWERS).where(ANSWERS.c.vpd == vpd).order_by(ANSWERS.c.number.desc()).limit(1)
    return (await connection.execute(query)).first()


async def add_confirmation(connection: AsyncConnection, confirmation: FileConfirmation) -> None:
    """Record a confirmation that is to be delivered."""
    await connection.execute(insert(ANSWERS).values(asdict(confirmation)))


async def add_recovered(connection: AsyncConnection, vpd: str, departed: SentFileMarker, now: datetime) -> None:
    """Record a delivered confirmation that is missing from the database. The file it confirmed is unknown."""
    await connection.execute(
        insert(ANSWERS).values(
            vpd=vpd,
            number=departed.number,
            name=departed.name,
            file="",
            sha256="",
            status="",
            current_run=departed.current_run,
            delivered_at=now,
        )
    )


async def mark_confirmed(connection: AsyncConnection, row: AnyRow, *, repeat: bool) -> None:
    """Record that a file, or with ``repeat`` a repeat of it, has been confirmed."""
    values = {"repeats_answered": row.repeats_answered + 1} if repeat else {"answered": True}
    await connection.execute(update(FILES).where(is_arrival(row.vpd, row.name, row.sha256)).values(values))


async def mark_not_required(connection: AsyncConnection, row: AnyRow) -> None:
    """Record that a file is of a kind that needs no confirmation."""
    await connection.execute(
        update(FILES)
        .where(is_arrival(row.vpd, row.name, row.sha256))
        .values(answered=FILES.c.status.in_(("complete", "quarantined", "refused", "discarded")))
        .values(repeats_answered=FILES.c.repeats)
    )


async def lock_undelivered(connection: AsyncConnection, row: AnyRow) -> bool:
    """Serialise a trust's deliveries across replicas. Return False if another has delivered this confirmation."""
    await locks.lock_for_transaction(connection, locks.make_answers_key(row.vpd))
    is_same = (ANSWERS.c.vpd == row.vpd) & (ANSWERS.c.name == row.name)
    return (
        await connection.scalar(select(ANSWERS.c.number).where(is_same, ANSWERS.c.delivered_at.is_(None))) is not None
    )


async def list_undelivered(connection: AsyncConnection, vpds: Sequence[str]) -> Sequence[AnyRow]:
    """Return confirmations that have been written but not yet marked as delivered."""
    query = select(ANSWERS).where(ANSWERS.c.delivered_at.is_(None), one_of(ANSWERS.c.vpd, vpds))
    return (await connection.execute(query.order_by(ANSWERS.c.vpd, ANSWERS.c.number))).all()


async def mark_delivered(connection: AsyncConnection, row: AnyRow, now: datetime) -> bool:
    """Record a delivery. Return False if it was already recorded."""
    result = await connection.execute(
        update(ANSWERS)
        .where(ANSWERS.c.vpd == row.vpd, ANSWERS.c.number == row.number, ANSWERS.c.delivered_at.is_(None))
        .values(delivered_at=now)
    )
    return bool(result.rowcount)


async def delete_undelivered(connection: AsyncConnection, row: AnyRow) -> None:
    """Delete an undeliverable confirmation and all later undelivered ones, so that they are rewritten."""
    condition = (ANSWERS.c.vpd == row.vpd) & (ANSWERS.c.number >= row.number) & ANSWERS.c.delivered_at.is_(None)
    deleted = (await connection.execute(delete(ANSWERS).where(condition).returning(ANSWERS))).all()
    for entry in deleted:
        repeat = entry.status == "DUPLICATE"
        values = {"repeats_answered": FILES.c.repeats_answered - 1} if repeat else {"answered": False}
        await connection.execute(update(FILES).where(is_arrival(entry.vpd, entry.file, entry.sha256)).values(values))


async def load_error_codes(connection: AsyncConnection, vpd: str, file: str) -> dict[int, str]:
    """Return the error codes of a file's dead-lettered lines, by line."""
    query = select(LINE_CODES.c.line, LINE_CODES.c.code).where(LINE_CODES.c.vpd == vpd, LINE_CODES.c.file == file)
    return {row.line: row.code for row in await connection.execute(query)}


async def load_error_code(connection: AsyncConnection, vpd: str, file: str, line: int) -> str:
    """Return a dead-lettered line's error code, or an empty string if it is unknown."""
    condition = (LINE_CODES.c.vpd == vpd) & (LINE_CODES.c.file == file) & (LINE_CODES.c.line == line)
    return await connection.scalar(select(LINE_CODES.c.code).where(condition)) or ""


async def save_error_codes(connection: AsyncConnection, line_codes: Sequence[tuple[str, str, int, str]]) -> None:
    """Store the error codes of dead-lettered lines: (trust, file, line, code)."""
    latest = {(vpd, file, line): code for vpd, file, line, code in line_codes}
    rows = [(*key, code) for key, code in sorted(latest.items())]
    await execute_bulk(connection, _UPSERT_CODES, ("vpd", "file", "line", "code"), rows)


_UPSERT_CODES: Final = build_bulk_insert(LINE_CODES, ("vpd", "file", "line", "code"), on_conflict="update")
