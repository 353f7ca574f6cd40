"""Queries for completion files, their records, and the delivery of any file."""

import hashlib
from collections.abc import Sequence
from dataclasses import asdict, dataclass, fields
from datetime import datetime
from operator import attrgetter
from typing import Any, Final

import msgspec
from sqlalchemy import Row, Update, select, text, tuple_, update
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.esr_records import CompletionContent, ItemContext
from services.outbound.store.schema import DELIVERED, ITEMS, OUTFILES
from shared.db.bulk import build_unnest, execute_bulk
from shared.db.conditions import one_of
from shared.events import Change
from shared.network.transport.sent_files import SentFileMarker


@dataclass(frozen=True, slots=True)
class OutFile:
    """A completion file.

    ``number`` comes from the trust's file counter, and ``current_run`` is in UK local time.
    """

    vpd: str
    number: int
    name: str
    current_run: datetime
    sha256: str = ""
    delivered_at: datetime | None = None


@dataclass(frozen=True, slots=True)
class NewRecord:
    """The stored fields of a record that is about to be written."""

    person_id: str
    key: str
    reference: str
    change: Change
    replaces: str
    content: CompletionContent
    person: dict[str, str]
    person_revision: int
    context: ItemContext


@dataclass(frozen=True, slots=True)
class SentRecord:
    """A record in a delivered file."""

    position: int
    reference: str
    person_id: str
    key: str
    change: Change
    replaces: str
    content: CompletionContent
    file_number: int
    person: dict[str, str]


async def latest_file(connection: AsyncConnection, vpd: str) -> OutFile | None:
    """Return the trust's newest completion file."""
    query = select(*_FILE_COLUMNS).where(OUTFILES.c.vpd == vpd).order_by(OUTFILES.c.number.desc()).limit(1)
    row = (await connection.execute(query)).first()
    return OutFile(*row) if row else None


async def add_file(connection: AsyncConnection, file: OutFile, content: bytes, *, records: int, day: int) -> None:
    """Store a new file. ``day`` (yyyymmdd) is its cut-off, or 0 for none."""
    values = asdict(file) | {"sha256": hashlib.sha256(content).hexdigest()}
    await connection.execute(insert(OUTFILES).values(**values, content=content, records=records, day=day))


async def add_recovered(connection: AsyncConnection, vpd: str, sent_file: SentFileMarker, timestamp: datetime) -> bool:
    """Record, without content, a sent file that the database lacks. Return False if it already exists."""
    file = OutFile(vpd, sent_file.number, sent_file.name, sent_file.current_run, delivered_at=timestamp)
    row = insert(OUTFILES).values(**asdict(file), announced=True)
    return bool((await connection.execute(row.on_conflict_do_nothing())).rowcount)


async def add_records(
    connection: AsyncConnection, file: OutFile, first: int, records: Sequence[NewRecord], timestamp: datetime
) -> None:
    """Store records at consecutive positions in the file, starting at ``first``."""
    common = {"vpd": file.vpd, "sent_file": file.name, "file_number": file.number, "written_at": timestamp}
    rows = [
        msgspec.to_builtins(record) | common | {"position": position, "state": "written"}
        for position, record in enumerate(records, start=first)
    ]
    if rows:
        await connection.execute(insert(ITEMS), rows)


async def trusts_with_pending_files(connection: AsyncConnection) -> set[str]:
    """Return the trusts with files that are undelivered or not fully published."""
    return set(await connection.scalars(select(OUTFILES.c.vpd).distinct().where(~OUTFILES.c.announced)))


async def list_pending(connection: AsyncConnection, vpd: str) -> list[OutFile]:
    """Return the trust's files that are undelivered or not fully published, oldest first."""
    query = select(*_FILE_COLUMNS).where(OUTFILES.c.vpd == vpd, ~OUTFILES.c.announced).order_by(OUTFILES.c.number)
    return [OutFile(*row) for row in await connection.execute(query)]


async def load_content(connection: AsyncConnection, file: OutFile) -> bytes:
    """Load a file's content."""
    query = select(OUTFILES.c.content).where(OUTFILES.c.vpd == file.vpd, OUTFILES.c.number == file.number)
    return bytes(await connection.scalar(query) or b"")


async def mark_delivered(connection: AsyncConnection, file: OutFile, timestamp: datetime) -> None:
    """Record when a file was delivered, unless that is already recorded."""
    await connection.execute(_update_file(file).where(OUTFILES.c.delivered_at.is_(None)).values(delivered_at=timestamp))


async def mark_next_sent(
    connection: AsyncConnection, file: OutFile, timestamp: datetime, rows: int
) -> list[SentRecord]:
    """Mark the next records of a delivered file as sent at ``timestamp``, and return them in file order."""
    params: dict[str, Any] = {"vpd": file.vpd, "file": file.name}
    first = await connection.scalar(_FIRST, params)
    if first is None:
        return []
    params |= {"moment": timestamp, "first": first, "end": first + rows}
    records = [_to_sent_record(row) for row in await connection.execute(_TAKE, params)]
    keys = [(record.person_id, record.key) for record in records]
    await execute_bulk(connection, _SENT, ("person_id", "key"), keys, vpd=file.vpd)
    return sorted(records, key=attrgetter("position"))


async def mark_published(connection: AsyncConnection, file: OutFile) -> None:
    """Record that all of a file's records have been published."""
    await connection.execute(_update_file(file).values(announced=True))


def _to_sent_record(row: Row[Any]) -> SentRecord:
    return msgspec.convert(row, SentRecord, from_attributes=True)


def _update_file(file: OutFile) -> Update:
    return update(OUTFILES).where(OUTFILES.c.vpd == file.vpd, OUTFILES.c.number == file.number)


async def list_unconfirmed(
    connection: AsyncConnection, vpd: str, after: tuple[str, int], limit: int
) -> list[tuple[str, SentRecord, datetime]]:
    """Return the next sent records without a confirmation, each with its file and when that was sent."""
    key = (ITEMS.c.sent_file, ITEMS.c.position)
    query = select(ITEMS).where(ITEMS.c.vpd == vpd, ITEMS.c.state == "sent", ITEMS.c.sent_at.is_not(None))
    rows = await connection.execute(query.where(tuple_(*key) > tuple_(*after)).order_by(*key).limit(limit))
    return [(row.sent_file, _to_sent_record(row), row.sent_at) for row in rows]


async def find_delivered(
    connection: AsyncConnection, vpd: str, folder: str, files: Sequence[tuple[str, str]]
) -> dict[tuple[str, str], datetime]:
    """Return when each (name, SHA-256) in ``files`` was delivered, if it was. ``folder`` is the deliverer's key."""
    rows = await execute_bulk(connection, _FIND_DELIVERED, ("name", "sha256"), files, vpd=vpd, folder=folder)
    return {(row.name, row.sha256): row.delivered_at for row in rows}


async def list_delivered(connection: AsyncConnection, vpd: str, names: Sequence[str]) -> set[tuple[str, str]]:
    """Return the (name, SHA-256) of every delivery of these files, to any folder."""
    query = select(DELIVERED.c.name, DELIVERED.c.sha256).where(DELIVERED.c.vpd == vpd, one_of(DELIVERED.c.name, names))
    return {(row.name, row.sha256) for row in await connection.execute(query)}


async def record_delivery(
    connection: AsyncConnection, vpd: str, folder: str, name: str, sha256: str, size: int, now: datetime
) -> None:
    """Record that a file was delivered completely."""
    row = insert(DELIVERED).values(vpd=vpd, folder=folder, name=name, sha256=sha256, size=size, delivered_at=now)
    await connection.execute(row.on_conflict_do_nothing())


_FILE_COLUMNS: Final = tuple(OUTFILES.c[field.name] for field in fields(OutFile))


_FIRST: Final = text(
    "SELECT min(position) FROM outbound.items WHERE vpd = :vpd AND sent_file = :file AND sent_at IS NULL"
)

_TAKE: Final = text(
    "UPDATE outbound.items SET sent_at = :moment, state = CASE WHEN state = 'written' THEN 'sent' ELSE state END "
    "WHERE vpd = :vpd AND sent_file = :file AND position >= :first AND position < :end AND sent_at IS NULL "
    "RETURNING position, reference, person_id, key, change, replaces, content, file_number, person"
)
"""Selects by a range of positions, because a join would be planned badly before the table is analysed."""

_SENT: Final = text(
    f"UPDATE outbound.completions c SET state = 'sent' FROM {build_unnest('person_id', 'key')} "
    "WHERE (c.vpd, c.person_id, c.key) = (:vpd, t.person_id, t.key) AND c.state = 'written'"
)

_FIND_DELIVERED: Final = text(
    f"SELECT d.name, d.sha256, d.delivered_at FROM outbound.delivered d JOIN {build_unnest('name', 'sha256')} "
    "ON (d.vpd, d.folder, d.name, d.sha256) = (:vpd, :folder, t.name, t.sha256)"
)
