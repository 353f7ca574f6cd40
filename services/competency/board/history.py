"""Loads the stored and imported months that a report's charts show."""

import asyncio
from dataclasses import dataclass
from datetime import date, timedelta
from typing import Final

from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.board import imports
from services.competency.board.months import StoredMonth, summarise_months
from services.competency.board.series import Month, MonthFigure
from services.competency.closing.views import load_notes
from services.competency.compliance.month_ends import MonthEnd, load_month_ends
from services.competency.compliance.reporting.scope import ComplianceScope
from services.competency.store import load_definitions
from shared.common.clock import find_month_end, format_day
from shared.common.counts import format_count
from shared.contracts.board import OVERALL, ImportedMonth, StarterMonth

CHART_YEARS: Final = 2


@dataclass(frozen=True, slots=True)
class History:
    """The months up to a report's day, oldest first, and what a reader needs to know about them."""

    months: list[Month]
    starters: list[StarterMonth]
    notes: list[str]
    own_notes: list[str]
    """On the month that ends on the report's day."""


async def load_history(connection: AsyncConnection, vpd: str, scope: ComplianceScope, today: date) -> History:
    """Return the scope's months. Imported ones cover the whole trust, so no part of it has them."""
    first = date(max(scope.day.year - CHART_YEARS, 1), scope.day.month, 1)
    rows = await load_month_ends(connection, vpd, first, scope.day)
    incomplete: list[date] = []
    assumed: list[date] = []

    def decode(row: MonthEnd) -> StoredMonth:
        figures = row.decode()
        if figures.lacks:
            incomplete.append(row.day)
        settings = row.decode_settings()
        if settings.is_assumed:
            assumed.append(row.day)
        return StoredMonth(row.day, figures, settings)

    stored = map(decode, rows)
    summaries = await asyncio.to_thread(list, summarise_months(stored, scope, await load_definitions(connection, vpd)))
    months = {month.day: month for month, _ in summaries}
    imported = [
        month
        for month in await imports.load_months(connection, vpd)
        if first <= month.day <= scope.day and month.day not in months
    ]
    by_month = await load_notes(connection, vpd, first, today, has_figures=scope.is_whole_trust)
    own_notes = by_month.pop(scope.day, [])
    next_end = find_month_end(min(scope.day, today) + timedelta(days=1))
    notes = [note for day in sorted(by_month) if day <= next_end for note in by_month[day]]
    lacking = [f"{day:%B %Y}" for day in incomplete if day != scope.day]
    if lacking:
        notes.append(f"Closed with some data missing or in doubt, as its own pack says: {', '.join(lacking)}.")
    if assumed:
        count = format_count(len(assumed), "month")
        notes.append(f"The requirements were assumed in {count}, of which the last is {assumed[-1]:%B %Y}.")
    if not rows:
        notes.append(
            f"No month has closed by this day. This month will close after {format_day(find_month_end(today))}."
        )
    if imported and scope.is_whole_trust:
        months |= {month.day: _convert(month) for month in imported}
        sources = "; ".join(dict.fromkeys(part.rstrip(".") for month in imported for part in month.source.split("; ")))
        notes.append(f"Imported months were not counted by the bridge, and may follow other rules. Source: {sources}.")
    elif imported:
        notes.append("Imported months are for the whole trust, so they are not shown here.")
    starters = [item for _, item in summaries if item]
    return History([months[day] for day in sorted(months)], starters, notes, own_notes)


def _convert(month: ImportedMonth) -> Month:
    figures = {key: MonthFigure(percent) for key, percent in month.percents.items()}
    return Month(month.day, "imported", figures, [OVERALL] * month.requirements_changed)
