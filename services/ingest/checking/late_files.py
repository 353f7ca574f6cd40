"""Keeps an export or a list that arrives late from undoing one that has a later date in its name."""

import asyncio
from collections.abc import Collection, Iterable, Sequence
from contextlib import suppress
from datetime import datetime, time

from sqlalchemy import select, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.arrival.accept import ArchivePathResolver
from services.ingest.arrival.versions import VERSIONED_ORIGINS
from services.ingest.checking.late_rows import OutdatedLines, update_outdated
from services.ingest.domain import ACCEPTED_STATUSES, STAFF_LIST_KIND, original_name
from services.ingest.file_names import FEED_PREFIXES, OWN_PREFIXES
from services.ingest.schema import FILES
from services.ingest.source import FileOffset, FileSource, ReportSource, SourceLine
from services.ingest.store import AnyRow, is_arrival
from shared.common.clock import LONDON
from shared.db.conditions import one_of
from shared.errors import FileRefusedError
from shared.esr.faults import FileCode
from shared.formats.parsing.name_dates import find_name_date


def find_own_date(file: AnyRow) -> datetime | None:
    """Return the time in the name of a sender's export or list. ESR's files have numbers and headers instead."""
    if file.origin not in VERSIONED_ORIGINS or file.name.startswith(OWN_PREFIXES):
        return None
    return find_name_date(original_name(file.name), _get_arrival(file).date())


def sort_by_own_date(files: Sequence[AnyRow]) -> list[AnyRow]:
    """Return files that arrived together with the dated ones in order. The others keep their places."""
    dates = {index: moment for index, file in enumerate(files) if (moment := find_own_date(file))}
    places = dict(zip(dates, sorted(dates, key=dates.__getitem__), strict=True))
    return [files[places.get(index, index)] for index in range(len(files))]


async def discard_if_outdated(connection: AsyncConnection, source: FileSource, file: AnyRow, kind: str) -> None:
    """Discard a staff list or a report of everyone's present state, if a later one has been taken in."""
    report = source.report_for(file.name) if isinstance(source, ReportSource) else None
    is_new_list = kind == STAFF_LIST_KIND and not file.found_as  # a list is uploaded again in order to go back to it
    if not (is_new_list or (report and report.current)):
        return
    later = await _list_later_files(connection, file, kind, (*ACCEPTED_STATUSES, "checked"))
    if isinstance(source, ReportSource):
        later = [other for other in later if source.report_for(other.name) == report]
    if later:
        values = {"status": "discarded", "code": FileCode.F026, "reason": f"{later[0].name} is newer", "answered": True}
        await connection.execute(update(FILES).where(is_arrival(file.vpd, file.name, file.sha256)).values(values))


async def find_outdated_lines(
    connection: AsyncConnection, source: FileSource, archive_path: ArchivePathResolver, vpd: str, name: str, sha256: str
) -> OutdatedLines:
    """Return the lines of an export or a list of people about which a later file has already spoken."""
    file = (await connection.execute(select(FILES).where(is_arrival(vpd, name, sha256)))).one()
    later = await _list_later_files(connection, file, file.kind, ACCEPTED_STATUSES)
    if not later:
        return {}

    def read(row: AnyRow) -> list[SourceLine]:
        lines = source.read_records(archive_path(vpd, row.sha256), row.name, FileOffset())
        return [line for line in lines if not line.ignored]

    def compare() -> OutdatedLines:
        lines = read(file)
        outdated: OutdatedLines = {}
        for other in sorted(
            later, key=lambda row: (find_own_date(row) or _get_arrival(row).replace(tzinfo=None), row.number)
        ):
            with suppress(FileNotFoundError, FileRefusedError):  # it has expired, or had another profile
                update_outdated(outdated, lines, [line for line in read(other) if not line.faults])
        return outdated

    return await asyncio.to_thread(compare)


async def _list_later_files(
    connection: AsyncConnection, file: AnyRow, kind: str, statuses: Collection[str]
) -> list[AnyRow]:
    own_date = find_own_date(file)
    if own_date is None:
        return []
    query = select(FILES).where(
        FILES.c.vpd == file.vpd,
        FILES.c.received_at >= datetime.combine(own_date.date(), time(), LONDON),
        FILES.c.origin == file.origin,
        FILES.c.kind == kind,
        one_of(FILES.c.status, statuses),
    )
    others: Iterable[AnyRow] = await connection.execute(query.order_by(FILES.c.received_at.desc()))
    return [other for other in others if not other.name.startswith(FEED_PREFIXES) and _is_later(other, file, own_date)]


def _is_later(other: AnyRow, file: AnyRow, own_date: datetime) -> bool:
    other_date = find_own_date(other)
    if other_date:
        return other_date > own_date
    # An undated file counts for the day of its arrival. One that is saved again under its old name is newer than that.
    is_earlier_arrival = _get_arrival(other).date() < _get_arrival(file).date()
    return is_earlier_arrival and _get_arrival(other).date() > own_date.date() and not file.found_as


def _get_arrival(file: AnyRow) -> datetime:
    received_at: datetime = file.received_at
    return received_at.astimezone(LONDON)
