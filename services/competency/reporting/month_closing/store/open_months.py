"""Queries for the months that have yet to be counted: the current one, provisional ones, and those to count again."""

from collections.abc import Sequence
from datetime import date, datetime, timedelta
from typing import Any, Final, Literal

import msgspec
from sqlalchemy import ColumnElement, Row, delete, func, select, text, update
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.schema import MONTH_ENDS, MONTH_ENTRIES, MONTH_PEOPLE, OPEN_MONTHS
from shared.common.clock import find_month_end
from shared.common.json_types import Json
from shared.config import TrustConfig
from shared.db.conditions import has_rows
from shared.events.month_ends import HeldItem, HeldMatter, MonthOrganisation

_MONTH: Final = OPEN_MONTHS.c


class Order(msgspec.Struct, frozen=True):
    """Why a month is counted without waiting. After a recall it is only compared with its figure."""

    purpose: Literal["restate", "compare"]
    given_on: date
    who: str = ""
    why: str = ""
    has_current_rules: bool = False


class HoldReport(msgspec.Struct, frozen=True):
    """What ``outbound`` has said about its holds. The other items are stored only until they have been weighed."""

    request: str
    asked_at: datetime
    applied: dict[str, int]
    state: Literal["asked", "behind", "listed", "weighed"] = "asked"
    items: tuple[HeldItem, ...] = ()
    too_many: tuple[HeldMatter, ...] = ()
    doubts: list[str] = []
    notes: list[str] = []
    kept: tuple[HeldItem, ...] = ()
    """Training that counts although ESR removed it, because that was rejected."""
    waiting: tuple[HeldItem, ...] = ()
    """Training that is on hold, or will be when the limits are next applied."""
    is_early: bool = False
    """Whether the month still waited for something else, so that it has to ask again before it closes."""


class Snapshot(msgspec.Struct, frozen=True):
    """How far ESR's data for a month has been recorded. The people are in ``month_people``."""

    request: str
    requested_at: datetime
    feed_file_no: int
    total: int | None = None
    organisations: tuple[MonthOrganisation, ...] = ()
    is_complete: bool = False
    esr_requirements: list[Json] = []
    lacks: list[str] = []
    holds: HoldReport | None = None
    doubted_people: tuple[str, ...] = ()
    """Those whose data from ESR a hold has put in doubt. They are recorded again once it has ended."""
    is_all_doubted: bool = False
    relisting: str = ""
    """The request for those people."""
    is_relisted: bool = False


class OpenMonth(msgspec.Struct, frozen=True):
    """A row of ``open_months``. The settings and mappings are those of ``bridge.yaml`` when the month ended."""

    vpd: str
    day: date
    settings: Json | None
    mappings: Json | None
    is_planning: bool
    is_cut_off: bool
    had_rule_doubt: bool
    """If so, its rules may have been wrong, and it is counted with those that cleared the doubt."""
    waits: list[str]
    waiting_since: datetime | None
    order: Order | None
    snapshot: Snapshot | None


def _describe_terms(trust: TrustConfig) -> dict[str, object]:
    return {"settings": trust.compliance.model_dump(mode="json", exclude_unset=True), "is_planning": trust.is_planning}


async def list_outdated(connection: AsyncConnection, trusts: Sequence[TrustConfig], today: date) -> list[TrustConfig]:
    """Return the trusts whose current month is not open under their present settings."""
    query = select(_MONTH.vpd, _MONTH.settings, _MONTH.is_planning).where(_MONTH.day == find_month_end(today))
    rows = await connection.execute(query)
    stored = {row.vpd: {"settings": row.settings, "is_planning": row.is_planning} for row in rows}
    return [trust for trust in trusts if stored.get(trust.vpd) != _describe_terms(trust)]


async def open_up_to(connection: AsyncConnection, trust: TrustConfig, today: date) -> bool:
    """Store the current month's settings, and open any months that an outage spanned. Return whether one is new."""
    current = find_month_end(today)
    query = select(OPEN_MONTHS).where(_MONTH.vpd == trust.vpd, _MONTH.settings.is_not(None), _MONTH.day <= current)
    last = (await connection.execute(query.order_by(_MONTH.day.desc()).limit(1))).first()
    terms = _describe_terms(trust)
    if last and last.day == current:
        if terms != {"settings": last.settings, "is_planning": last.is_planning}:
            await connection.execute(update(OPEN_MONTHS).filter_by(vpd=trust.vpd, day=current).values(terms))
        return False
    if last:
        earlier = {"settings": last.settings, "mappings": last.mappings, "is_planning": last.is_planning}
        day = last.day
        while (day := find_month_end(day + timedelta(days=1))) < current:
            await open_month(connection, trust.vpd, day, earlier)
    return await open_month(connection, trust.vpd, current, terms)


async def open_month(connection: AsyncConnection, vpd: str, day: date, terms: Json) -> bool:
    """Open a month unless it is open or has been decided. Return whether it is new."""
    if await is_decided(connection, vpd, day):
        return False
    row = insert(OPEN_MONTHS).values(vpd=vpd, day=day, **terms).on_conflict_do_nothing()
    return await connection.scalar(row.returning(_MONTH.day)) is not None


async def is_decided(connection: AsyncConnection, vpd: str, day: date) -> bool:
    """Return whether a month has been closed or left out."""
    is_closed = select(MONTH_ENDS.c.day).filter_by(vpd=vpd, day=day).exists()
    has_entries = select(MONTH_ENTRIES.c.day).filter_by(vpd=vpd, day=day).exists()
    return bool(await connection.scalar(select(is_closed | has_entries)))


async def list_ended(connection: AsyncConnection, vpd: str, today: date) -> list[OpenMonth]:
    """Return the open months that have ended, oldest first."""
    query = select(OPEN_MONTHS).where(_MONTH.vpd == vpd, _MONTH.day < today).order_by(_MONTH.day)
    return [msgspec.convert(row, OpenMonth, from_attributes=True) for row in await connection.execute(query)]


async def lock_month(connection: AsyncConnection, vpd: str, day: date, *, waits: bool = True) -> OpenMonth | None:
    """Lock and return an open month. Without ``waits``, return None if another transaction has it."""
    query = select(OPEN_MONTHS).filter_by(vpd=vpd, day=day).with_for_update(skip_locked=not waits)
    row = (await connection.execute(query)).first()
    return msgspec.convert(row, OpenMonth, from_attributes=True) if row else None


async def update_month(connection: AsyncConnection, month: OpenMonth, **values: object) -> None:
    """Set columns of a locked month."""
    columns = msgspec.to_builtins(values)
    if "waiting_since" in values:
        columns["waiting_since"] = values["waiting_since"]
    await connection.execute(update(OPEN_MONTHS).filter_by(vpd=month.vpd, day=month.day).values(columns))


async def replace_snapshot(connection: AsyncConnection, month: OpenMonth, snapshot: Snapshot | None) -> None:
    """Forget what was recorded for a locked month."""
    await connection.execute(delete(MONTH_PEOPLE).filter_by(vpd=month.vpd, day=month.day))
    await update_month(connection, month, snapshot=snapshot)


async def save_order(connection: AsyncConnection, vpd: str, day: date, order: Order) -> None:
    """Have a month counted without waiting. A comparison never replaces an approver's order."""
    row = insert(OPEN_MONTHS).values(vpd=vpd, day=day, is_cut_off=True, order=msgspec.to_builtins(order))
    if order.purpose == "compare":
        await connection.execute(row.on_conflict_do_nothing())
    else:
        changes = {"order": row.excluded.order}
        await connection.execute(row.on_conflict_do_update(index_elements=["vpd", "day"], set_=changes))


async def delete_month(connection: AsyncConnection, vpd: str, day: date) -> None:
    """Delete a month that needs no more counting, with its personal data."""
    await connection.execute(delete(OPEN_MONTHS).filter_by(vpd=vpd, day=day))
    await connection.execute(delete(MONTH_PEOPLE).filter_by(vpd=vpd, day=day))


async def find_next_cut_off(connection: AsyncConnection, vpd: str) -> date | None:
    """Return the first month end at which ESR's later files should wait."""
    day: date | None = await connection.scalar(select(func.min(_MONTH.day)).filter_by(vpd=vpd, is_cut_off=False))
    return day


async def recount_since(connection: AsyncConnection, vpd: str, first: date, today: date) -> None:
    """Count the months from ``first`` again, because training that they may include was recalled or restored."""
    for month in await list_ended(connection, vpd, today):
        if month.day >= first and await lock_month(connection, vpd, month.day):
            await replace_snapshot(connection, month, None)
    await compare_closed(connection, vpd, MONTH_ENDS.c.day >= first, today)


async def compare_closed(connection: AsyncConnection, vpd: str, condition: ColumnElement[bool], today: date) -> None:
    """Have some closed months counted again, and compared with their figures."""
    closed = select(MONTH_ENDS.c.day).where(MONTH_ENDS.c.vpd == vpd, condition)
    for day in await connection.scalars(closed.order_by(MONTH_ENDS.c.day)):
        await save_order(connection, vpd, day, Order("compare", today))


async def copy_mappings_and_list_due(
    connection: AsyncConnection, vpds: Sequence[str], today: date
) -> Sequence[Row[Any]]:
    """Update the current months' mappings, and return the ``vpd`` and ``day`` of the ended months to work on."""
    return (await connection.execute(_COPY_MAPPINGS_AND_LIST_ENDED, {"vpds": vpds, "today": today})).all()


HAS_ENDED: Final = has_rows("competency.open_months", "day < :today")


_COPY_MAPPINGS: Final = """
UPDATE competency.open_months m SET mappings = s.configured FROM competency.mapping_state s
WHERE m.vpd = s.vpd AND m.day >= :today AND m.mappings IS DISTINCT FROM s.configured
"""
"""Gives the current months the accepted mappings of ``bridge.yaml``, which has no history of its own."""

# Months for which files may be waiting come first. A trust's recounts take turns, because each holds all its staff.
_COPY_MAPPINGS_AND_LIST_ENDED: Final = text(f"""
WITH copied AS ({_COPY_MAPPINGS})
SELECT vpd, day FROM (
    SELECT vpd, day, is_cut_off, "order" IS NULL AS is_automatic,
        row_number() OVER (PARTITION BY vpd, "order" IS NULL ORDER BY day DESC) AS turn
    FROM competency.open_months WHERE vpd = ANY(CAST(:vpds AS text[])) AND day < :today
) months WHERE is_automatic OR turn = 1 ORDER BY is_cut_off, day, vpd
""")
