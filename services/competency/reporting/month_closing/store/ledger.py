"""The ledger of each month. Entries are only added, and ``month_ends`` has the figures of the one in force.

A month that closed by itself gets its first entry when something else is added.
"""

from datetime import date, datetime
from typing import Any, Final, NamedTuple

from sqlalchemy import delete, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.reporting.compliance.store.month_ends import MonthEnd, load_month_ends
from services.competency.reporting.statistics.figures import add_counts, compute_percent
from services.competency.schema import MONTH_ENDS, MONTH_ENTRIES
from shared.common.clock import LONDON
from shared.contracts.reporting.months import EntryAction, MonthEntry

_ENTRY: Final = MONTH_ENTRIES.c


class Posting(NamedTuple):
    """What is done to a month, and by whom. ``who`` is empty for the bridge itself."""

    action: EntryAction
    at: datetime
    who: str = ""
    why: str = ""


async def post(connection: AsyncConnection, vpd: str, day: date, posting: Posting, figures: MonthEnd | None) -> None:
    """Add an entry, and put its figures in force unless it is only a comparison. The caller has locked the month."""
    await add_first_entry(connection, vpd, day)
    await _add_entry(connection, vpd, day, posting, figures)
    if posting.action == "recounted":
        return
    await connection.execute(delete(MONTH_ENDS).filter_by(vpd=vpd, day=day))
    if figures:
        await connection.execute(_PUT_IN_FORCE, {"vpd": vpd, "day": day})


async def add_first_entry(connection: AsyncConnection, vpd: str, day: date) -> None:
    """Enter a stored month in the ledger, unless it is there."""
    if await list_entries(connection, vpd, day, day):
        return
    for stored in await load_month_ends(connection, vpd, day, day):
        await _add_entry(connection, vpd, day, Posting("closed", stored.stored_at), stored)


async def list_entries(connection: AsyncConnection, vpd: str, first: date, last: date) -> dict[date, list[MonthEntry]]:
    """Return the entries of these months, oldest first, without their figures."""
    names = ("number", "action", "at", "who", "why", "valid", "required")
    query = select(_ENTRY.day, *(_ENTRY[name] for name in names))
    query = query.where(_ENTRY.vpd == vpd, _ENTRY.day.between(first, last)).order_by(_ENTRY.day, _ENTRY.number)
    entries: dict[date, list[MonthEntry]] = {}
    for row in await connection.execute(query):
        values = {name: getattr(row, name) for name in names} | {"at": row.at.astimezone(LONDON)}
        percent = compute_percent(row.valid, row.required) if row.required else None
        entries.setdefault(row.day, []).append(MonthEntry(**values, percent=percent))
    return entries


async def load_figures(connection: AsyncConnection, vpd: str, day: date, number: int) -> MonthEnd | None:
    """Return an entry's figures, or None if it has none."""
    row = (await connection.execute(_FIGURES, {"vpd": vpd, "day": day, "number": number})).first()
    return MonthEnd(*row) if row else None


async def load_last_in_force(connection: AsyncConnection, vpd: str, day: date) -> MonthEnd | None:
    """Return a month's figures, or those that it had before it was left out."""
    for stored in await load_month_ends(connection, vpd, day, day):
        return stored
    entries = (await list_entries(connection, vpd, day, day)).get(day, [])
    number = max((entry.number for entry in entries if entry.was_in_force), default=0)
    return await load_figures(connection, vpd, day, number)


async def _add_entry(
    connection: AsyncConnection, vpd: str, day: date, posting: Posting, figures: MonthEnd | None
) -> None:
    values: dict[str, Any] = dict.fromkeys(("figures", "settings", "stored_at", "valid", "required"))
    if figures:
        total = add_counts(group.total for group in figures.decode().groups)
        values = {"figures": figures.content, "settings": figures.settings, "stored_at": figures.stored_at}
        values |= {"valid": total.valid, "required": total.required}
    await connection.execute(_ADD_ENTRY, {"vpd": vpd, "day": day} | posting._asdict() | values)


_ADD_ENTRY: Final = text("""
INSERT INTO competency.month_entries
    (vpd, day, number, action, at, who, why, valid, required, stored_at, figures, settings)
SELECT :vpd, :day, COALESCE(max(number), 0) + 1, :action, :at, :who, :why, :valid, :required, :stored_at,
    CAST(CAST(:figures AS text) AS json), CAST(CAST(:settings AS text) AS json)
FROM competency.month_entries WHERE vpd = :vpd AND day = :day
""")

_PUT_IN_FORCE: Final = text("""
INSERT INTO competency.month_ends (vpd, day, stored_at, figures, settings)
SELECT vpd, day, stored_at, figures, settings FROM competency.month_entries
WHERE vpd = :vpd AND day = :day ORDER BY number DESC LIMIT 1
""")

_FIGURES: Final = text("""
SELECT day, stored_at, CAST(figures AS text), CAST(settings AS text) FROM competency.month_entries
WHERE (vpd, day, number) = (:vpd, :day, :number) AND figures IS NOT NULL
""")
