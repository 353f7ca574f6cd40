"""Loads the stored and imported months that a report's charts show."""

import asyncio
from dataclasses import dataclass
from datetime import date
from typing import Final

from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.board import imports
from services.competency.board.months import StoredMonth, summarise_months
from services.competency.board.series import Month, MonthFigure
from services.competency.compliance.month_ends import load_month_ends
from services.competency.compliance.reporting.scope import ComplianceScope
from services.competency.store import load_definitions
from shared.common.clock import find_month_end, format_day
from shared.contracts.board import OVERALL, ImportedMonth, StarterMonth

CHART_YEARS: Final = 2


@dataclass(frozen=True, slots=True)
class History:
    """The months up to a report's day, oldest first, and what a reader needs to know about them."""

    months: list[Month]
    starters: list[StarterMonth]
    notes: list[str]


async def load_history(connection: AsyncConnection, vpd: str, scope: ComplianceScope, today: date) -> History:
    """Return the scope's months. Imported ones cover the whole trust, so no part of it has them."""
    first = date(max(scope.day.year - CHART_YEARS, 1), scope.day.month, 1)
    rows = await load_month_ends(connection, vpd, first, scope.day)
    stored = (StoredMonth(row.day, row.decode(), row.decode_settings()) for row in rows)
    summaries = await asyncio.to_thread(list, summarise_months(stored, scope, await load_definitions(connection, vpd)))
    months = {month.day: month for month, _ in summaries}
    imported = [
        month
        for month in await imports.load_months(connection, vpd)
        if first <= month.day <= scope.day and month.day not in months
    ]
    notes = []
    if not rows:
        which = "next" if scope.day < today else "first"
        notes.append(f"The bridge will store its {which} month-end figures on {format_day(find_month_end(today))}.")
    if imported and scope.is_whole_trust:
        months |= {month.day: _convert(month) for month in imported}
        sources = "; ".join(dict.fromkeys(part.rstrip(".") for month in imported for part in month.source.split("; ")))
        notes.append(f"Imported months were not counted by the bridge, and may follow other rules. Source: {sources}.")
    elif imported:
        notes.append("Imported months are for the whole trust, so they are not shown here.")
    return History([months[day] for day in sorted(months)], [item for _, item in summaries if item], notes)


def _convert(month: ImportedMonth) -> Month:
    figures = {key: MonthFigure(percent) for key, percent in month.percents.items()}
    return Month(month.day, "imported", figures, [OVERALL] * month.requirements_changed)
