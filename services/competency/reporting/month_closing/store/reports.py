"""Stores what the other services report: how far the sources are complete, checks of the LMS, and a month's staff."""

from collections.abc import Sequence
from datetime import date, datetime, timedelta
from typing import Final

import msgspec
from msgspec.structs import replace
from sqlalchemy import ColumnElement, delete, select, text
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from services.competency.reporting.month_closing.store import open_months
from services.competency.reporting.month_closing.store.open_months import OpenMonth, Snapshot
from services.competency.reporting.month_closing.waits import has_esr_file
from services.competency.schema import LMS_CHECKS, MONTH_ENDS, MONTH_PEOPLE, SOURCE_MARKS
from shared.common.clock import find_day_end
from shared.common.json_types import Json
from shared.db.conditions import one_of
from shared.db.engine import autocommit
from shared.events import CompletionAnswer, Event, LmsChecked, MonthStaffListed, SourcesApplied, WithdrawalRejected
from shared.events.month_ends import HoldDecided, MonthHoldsListed

MAX_FEED_AGE: Final = timedelta(days=2)
"""A check against older files does not show that the LMS agrees with ESR."""


async def save_reports(engine: AsyncEngine, received: Sequence[Event], today: date) -> None:
    """Store each of these events that closing a month needs, in a transaction of its own."""
    for event in received:
        if isinstance(event, SourcesApplied):
            async with autocommit(engine) as connection:
                await _save_marks(connection, event)
        elif isinstance(event, LmsChecked):
            async with autocommit(engine) as connection:
                await _save_check(connection, event)
        elif isinstance(event, MonthStaffListed):
            async with engine.begin() as connection:
                await _save_staff(connection, event)
        elif isinstance(event, MonthHoldsListed):
            async with engine.begin() as connection:
                await _save_holds(connection, event)
    await _follow_decisions(engine, received, today)


async def load_marks(connection: AsyncConnection, vpd: str) -> SourcesApplied | None:
    """Return the newest report on a trust's sources."""
    content = await connection.scalar(select(SOURCE_MARKS.c.content).filter_by(vpd=vpd))
    return msgspec.convert(content, SourcesApplied) if content else None


async def load_verification(connection: AsyncConnection, vpd: str, day: date) -> Json:
    """Return the ``Verification`` up to a day."""
    checks = LMS_CHECKS.c
    last = select(checks.content).where(checks.vpd == vpd, checks.day <= day).order_by(checks.day.desc()).limit(1)
    return {
        "last_check": await connection.scalar(last),
        "last_agreement": await connection.scalar(last.where(checks.content["is_agreed"].as_boolean())),
    }


async def _save_marks(connection: AsyncConnection, event: SourcesApplied) -> None:
    values = {"revision": event.revision, "content": msgspec.to_builtins(event)}
    row = insert(SOURCE_MARKS).values(vpd=event.vpd, **values)
    is_newer = SOURCE_MARKS.c.revision < event.revision
    await connection.execute(row.on_conflict_do_update(index_elements=["vpd"], set_=values, where=is_newer))


async def _save_check(connection: AsyncConnection, event: LmsChecked) -> None:
    day = datetime.fromisoformat(event.at).date()
    stored = (await connection.execute(_ESR_STATE, {"vpd": event.vpd})).one()
    marks = msgspec.convert(stored.marks, SourcesApplied | None)
    differences = event.differences + stored.differences
    is_clean = bool(event.accounts and event.training_records) and not (differences or event.undelivered)
    content = {
        "day": day.isoformat(),
        "accounts": event.accounts,
        "training_records": event.training_records,
        "differences": differences,
        "undelivered": event.undelivered,
        "unconfirmed": event.unconfirmed,
        "is_agreed": is_clean and _are_sources_current(marks, day),
    }
    values = {"number": event.number, "content": content}
    row = insert(LMS_CHECKS).values(vpd=event.vpd, day=day, **values)
    is_newer = LMS_CHECKS.c.number < event.number
    await connection.execute(row.on_conflict_do_update(index_elements=["vpd", "day"], set_=values, where=is_newer))


def _are_sources_current(applied: SourcesApplied | None, day: date) -> bool:
    if applied is None or any(mark.rejected_files or not mark.up_to for mark in applied.marks):
        return False
    return has_esr_file(applied, day - MAX_FEED_AGE)


async def _follow_decisions(engine: AsyncEngine, received: Sequence[Event], today: date) -> None:
    """Have open months check the holds again, and compare those that closed while these changes were on hold."""
    deciding = (HoldDecided, WithdrawalRejected, CompletionAnswer)
    for vpd in sorted({event.vpd for event in received if isinstance(event, deciding)}):
        restored = [item.held_on for item in received if isinstance(item, WithdrawalRejected) and item.vpd == vpd]
        ended = [item.held_on for item in received if isinstance(item, HoldDecided) and item.vpd == vpd]
        async with autocommit(engine) as connection:
            await connection.execute(_FORGET_HOLDS, {"vpd": vpd})
            if any(restored):
                await open_months.compare_closed(connection, vpd, _select_closed_since(restored), today)
            if any(ended):
                had_holds = MONTH_ENDS.c.figures["had_holds"].as_boolean()
                await open_months.compare_closed(connection, vpd, _select_closed_since(ended) & had_holds, today)


def _select_closed_since(days: Sequence[str]) -> ColumnElement[bool]:
    first = date.fromisoformat(min(filter(None, days)))
    return MONTH_ENDS.c.stored_at >= find_day_end(first - timedelta(days=1))


async def _save_holds(connection: AsyncConnection, response: MonthHoldsListed) -> None:
    month = await open_months.lock_month(connection, response.vpd, date.fromisoformat(response.day))
    report = month.snapshot.holds if month and month.snapshot else None
    if month and month.snapshot and report and (report.request, report.state) == (response.request, "asked"):
        state = "behind" if response.is_behind else "listed"
        report = replace(report, state=state, items=response.items, too_many=response.too_many)
        await open_months.update_month(connection, month, snapshot=replace(month.snapshot, holds=report))


async def _replace_people(
    connection: AsyncConnection, month: OpenMonth, snapshot: Snapshot, page: MonthStaffListed
) -> None:
    if snapshot.is_relisted:
        return
    doubted = one_of(MONTH_PEOPLE.c.person_id, snapshot.doubted_people)
    await connection.execute(delete(MONTH_PEOPLE).filter_by(vpd=month.vpd, day=month.day).where(doubted))
    people = msgspec.json.encode(page.people).decode()
    await connection.execute(_ADD_PEOPLE, {"vpd": month.vpd, "day": month.day, "people": people})
    await open_months.update_month(connection, month, snapshot=replace(snapshot, is_relisted=True))


async def _save_staff(connection: AsyncConnection, page: MonthStaffListed) -> None:
    month = await open_months.lock_month(connection, page.vpd, date.fromisoformat(page.day))
    if month and month.snapshot and month.snapshot.relisting == page.request:
        await _replace_people(connection, month, month.snapshot, page)
        return
    if month is None or month.snapshot is None or month.snapshot.request != page.request or month.snapshot.is_complete:
        return
    people = msgspec.json.encode(page.people).decode()
    await connection.execute(_ADD_PEOPLE, {"vpd": month.vpd, "day": month.day, "people": people})
    if page.total is not None:
        snapshot = replace(month.snapshot, total=page.total, organisations=page.organisations)
        await open_months.update_month(connection, month, snapshot=snapshot)


_ESR_STATE: Final = text("""
SELECT count(*) AS differences, (SELECT content FROM competency.source_marks WHERE vpd = :vpd) AS marks
FROM competency.differences WHERE vpd = :vpd AND file_no = (
    SELECT max(file_no) FROM competency.comparisons WHERE vpd = :vpd AND compared_at IS NOT NULL)
""")

_FORGET_HOLDS: Final = text("""
UPDATE competency.open_months SET snapshot = snapshot - 'holds' WHERE vpd = :vpd AND snapshot ->> 'holds' IS NOT NULL
""")

_ADD_PEOPLE: Final = text("""
INSERT INTO competency.month_people (vpd, day, person_id, posts)
SELECT :vpd, :day, person ->> 'person_id', person
FROM jsonb_array_elements(CAST(CAST(:people AS text) AS jsonb)) AS person ON CONFLICT DO NOTHING
""")
