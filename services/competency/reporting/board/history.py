"""Loads the stored and imported months that a report's charts show."""

import asyncio
from dataclasses import dataclass
from datetime import date, timedelta
from typing import Final

from services.competency.reporting.board.month_notes import MonthFacts, describe_change, describe_months
from services.competency.reporting.board.months import StoredMonth, summarise_months
from services.competency.reporting.board.series import Month, MonthFigure
from services.competency.reporting.board.store import load_months
from services.competency.reporting.compliance.store.month_ends import MonthEnd, load_month_ends
from services.competency.reporting.month_closing.views import load_notes
from services.competency.reporting.requirement_changes.store import list_doubts
from services.competency.reporting.statistics.scope import ComplianceScope
from services.competency.training.store.definitions import load_definitions
from shared.common.clock import find_month_end, format_day
from shared.contracts.reporting.board import OVERALL, ImportedMonth, StarterMonth
from shared.db.engine import Connection
from shared.formats.framework.meanings import load_built_in

CHART_YEARS: Final = 2


@dataclass(frozen=True, slots=True)
class History:
    """The months up to a report's day, oldest first, and what a reader needs to know about them."""

    months: list[Month]
    starters: list[StarterMonth]
    notes: list[str]
    own_notes: list[str]
    """On the report's own day."""


async def load_history(connection: Connection, vpd: str, scope: ComplianceScope, today: date) -> History:
    """Return the scope's months. Imported ones cover the whole trust, so no part of it has them."""
    first = _find_first_day(scope.day)
    rows = await load_month_ends(connection, vpd, first, scope.day)
    facts: list[MonthFacts] = []

    def decode(row: MonthEnd) -> StoredMonth:
        figures = row.decode()
        settings = row.decode_settings()
        facts.append(MonthFacts(row.day, bool(figures.lacks), settings.is_assumed, figures.subject_titles))
        return StoredMonth(row.day, figures, settings)

    stored = map(decode, rows)
    definitions = await load_definitions(connection, vpd, load_built_in())  # each month reads them by its own framework
    summaries = await asyncio.to_thread(list, summarise_months(stored, scope, definitions))
    months = {summary.month.day: summary.month for summary in summaries}
    imported = [
        month
        for month in await load_months(connection, vpd)
        if first <= month.day <= scope.day and month.day not in months
    ]
    by_month = await load_notes(connection, vpd, first, today, has_figures=scope.is_whole_trust)
    own_notes = by_month.pop(scope.day, [])
    if len(facts) > 1 and facts[-1].day == scope.day:
        own_notes += describe_change(months[facts[-2].day], months[scope.day], facts[-2].titles)
    if scope.is_whole_trust and scope.day >= today:
        own_notes += await list_doubts(connection, vpd, scope.day)
    next_end = find_month_end(min(scope.day, today) + timedelta(days=1))
    # Only a month's own pack has its whole ledger.
    notes = [by_month[day][-1] for day in sorted(by_month) if day <= next_end and by_month[day]]
    notes += describe_months(facts, scope.day)
    if not rows and scope.day >= today.replace(day=1):
        notes.append(f"No month has closed yet. This month will close after {format_day(find_month_end(today))}.")
    if imported and scope.is_whole_trust:
        months |= {month.day: _convert(month) for month in imported}
        sources = "; ".join(dict.fromkeys(part.rstrip(".") for month in imported for part in month.source.split("; ")))
        notes.append(f"Imported months were not counted by the bridge, and may follow other rules. Source: {sources}.")
    elif imported:
        notes.append("Imported months are for the whole trust, so they are not shown here.")
    starters = [summary.starters for summary in summaries if summary.starters]
    in_order = [months[day] for day in sorted(months)]
    return History(months=in_order, starters=starters, notes=notes, own_notes=own_notes)


def _find_first_day(day: date) -> date:
    """Return the first day that a chart covers.

    A day within a month has the same chart, and so the same limits, as the month end before it.
    """
    first = date(max(day.year - CHART_YEARS, 2), day.month, 1)
    return first if day == find_month_end(day) else first - timedelta(days=1)


def _convert(month: ImportedMonth) -> Month:
    figures = {key: MonthFigure(percent) for key, percent in month.percents.items()}
    changed = [OVERALL] if month.requirements_changed else []
    return Month(day=month.day, basis="imported", figures=figures, changed=changed)
