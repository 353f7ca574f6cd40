"""Queries for confirmations: files not yet confirmed, and the confirmations written."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

from sqlalchemy import Row, Text, cast, delete, func, insert, select, text, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.schema import ANSWERS, FILES, LINE_CODES, UNANSWERED
from services.ingest.store import is_arrival
from shared.db import locks
from shared.db.bulk import build_bulk_insert
from shared.db.conditions import one_of
from shared.transport.departed import Departed

BATCH: Final = 50

AnyRow = Row[*tuple[Any, ...]]


@dataclass(frozen=True, slots=True)
class Answer:
    """A confirmation: its sequence number, the file it confirms and the status. Times are naive and local."""

    vpd: str
    number: int
    name: str
    file: str
    sha256: str
    status: str
    current_run: datetime


async def unanswered(connection: AsyncConnection, vpds: Sequence[str]) -> Sequence[AnyRow]:
    """Return the files that have not been confirmed to their sender, oldest first."""
    query = select(FILES).where(text(UNANSWERED), one_of(FILES.c.vpd, vpds))
    return (await connection.execute(query.order_by(FILES.c.received_at, FILES.c.number).limit(BATCH))).all()


async def lock(connection: AsyncConnection, row: AnyRow) -> AnyRow | None:
    """Serialise a trust's confirmations across replicas. Return None if another has confirmed this file."""
    await locks.lock_for_transaction(connection, locks.make_answers_key(row.vpd))
    query = select(FILES).where(is_arrival(row.vpd, row.name, row.sha256), text(UNANSWERED))
    return (await connection.execute(query)).first()


async def last(connection: AsyncConnection, vpd: str) -> AnyRow | None:
    """Return the last confirmation of a trust."""
    query = select(ANSWERS).where(ANSWERS.c.vpd == vpd).order_by(ANSWERS.c.number.desc()).limit(1)
    return (await connection.execute(query)).first()


async def keep(connection: AsyncConnection, answer: Answer) -> None:
    """Record a confirmation that is to be delivered."""
    await connection.execute(
        insert(ANSWERS).values(
            vpd=answer.vpd,
            number=answer.number,
            name=answer.name,
            file=answer.file,
            sha256=answer.sha256,
            status=answer.status,
            current_run=answer.current_run,
        )
    )


async def add_forgotten(connection: AsyncConnection, vpd: str, left: Departed, moment: datetime) -> None:
    """Record a delivered confirmation that is missing from the database. The file it confirmed is unknown."""
    await connection.execute(
        insert(ANSWERS).values(
            vpd=vpd,
            number=left.number,
            name=left.name,
            file="",
            sha256="",
            status="",
            current_run=left.current_run,
            delivered_at=moment,
        )
    )


async def mark_answered(connection: AsyncConnection, row: AnyRow, *, repeat: bool) -> None:
    """Record that a file, or with ``repeat`` a repeat of it, has been confirmed."""
    values = {"repeats_answered": row.repeats_answered + 1} if repeat else {"answered": True}
    await connection.execute(update(FILES).where(is_arrival(row.vpd, row.name, row.sha256)).values(values))


async def mark_nobody_waits(connection: AsyncConnection, row: AnyRow) -> None:
    """Record that a file is of a kind that needs no confirmation."""
    await connection.execute(
        update(FILES)
        .where(is_arrival(row.vpd, row.name, row.sha256))
        .values(answered=FILES.c.status.in_(("complete", "quarantined", "refused", "discarded")))
        .values(repeats_answered=FILES.c.repeats)
    )


async def undelivered(connection: AsyncConnection, vpds: Sequence[str]) -> Sequence[AnyRow]:
    """Return confirmations that are written but may not be in their folder."""
    query = select(ANSWERS).where(ANSWERS.c.delivered_at.is_(None), one_of(ANSWERS.c.vpd, vpds))
    return (await connection.execute(query.order_by(ANSWERS.c.vpd, ANSWERS.c.number))).all()


async def mark_delivered(connection: AsyncConnection, row: AnyRow, moment: datetime) -> bool:
    """Record a delivery. Return False if it was already recorded."""
    done = await connection.execute(
        update(ANSWERS)
        .where(ANSWERS.c.vpd == row.vpd, ANSWERS.c.number == row.number, ANSWERS.c.delivered_at.is_(None))
        .values(delivered_at=moment)
    )
    return bool(done.rowcount)


async def take_back(connection: AsyncConnection, row: AnyRow) -> None:
    """Delete an undeliverable confirmation and all later undelivered ones, so that they are rewritten."""
    mine = (ANSWERS.c.vpd == row.vpd) & (ANSWERS.c.number >= row.number) & ANSWERS.c.delivered_at.is_(None)
    gone = (await connection.execute(delete(ANSWERS).where(mine).returning(ANSWERS))).all()
    for one in gone:
        repeat = one.status == "DUPLICATE"
        values = {"repeats_answered": FILES.c.repeats_answered - 1} if repeat else {"answered": False}
        await connection.execute(update(FILES).where(is_arrival(one.vpd, one.file, one.sha256)).values(values))


async def codes(connection: AsyncConnection, vpd: str, file: str) -> dict[int, str]:
    """Return the error codes of a file's dead-lettered lines, by line."""
    query = select(LINE_CODES.c.line, LINE_CODES.c.code).where(LINE_CODES.c.vpd == vpd, LINE_CODES.c.file == file)
    return {row.line: row.code for row in await connection.execute(query)}


async def code(connection: AsyncConnection, vpd: str, file: str, line: int) -> str:
    """Return a dead-lettered line's error code, or an empty string if it is unknown."""
    mine = (LINE_CODES.c.vpd == vpd) & (LINE_CODES.c.file == file) & (LINE_CODES.c.line == line)
    return await connection.scalar(select(LINE_CODES.c.code).where(mine)) or ""


async def keep_codes(connection: AsyncConnection, said: Sequence[tuple[str, str, int, str]]) -> None:
    """Store the error codes of dead-lettered lines: (trust, file, line, code)."""
    rows = sorted({(vpd, file, line): code for vpd, file, line, code in said}.items())
    if rows:
        await connection.execute(
            _KEEP_CODES,
            {
                "vpd": [key[0] for key, _ in rows],
                "file": [key[1] for key, _ in rows],
                "line": [key[2] for key, _ in rows],
                "code": [code for _, code in rows],
            },
        )


async def of_file(connection: AsyncConnection, vpd: str, file: str) -> list[dict[str, Any]]:
    """Return a file's confirmations, oldest first."""
    delivered = cast(ANSWERS.c.delivered_at, Text)
    query = (
        select(ANSWERS.c.name, ANSWERS.c.status, func.coalesce(delivered, "").label("delivered_at"))
        .where(ANSWERS.c.vpd == vpd, ANSWERS.c.file == file)
        .order_by(ANSWERS.c.number)
    )
    return [dict(row._mapping) for row in await connection.execute(query)]  # noqa: SLF001 - SQLAlchemy's public name


_KEEP_CODES: Final = build_bulk_insert(LINE_CODES, ("vpd", "file", "line", "code"), on_conflict="update")
