"""The monthly share of valid training, with a forecast that assumes no further training.

A month whose end was stored shows those figures. Other months are recalculated from current staff, each counted from
their hire date, so a trust has a history from its first day.
"""

import asyncio
from collections.abc import Sequence
from datetime import date
from typing import Final

from services.competency.reporting.compliance.loading import build_requirements
from services.competency.reporting.compliance.store.individuals import (
    MAX_PEOPLE_LOADED_BY_ID,
    load_holdings,
    load_individuals,
)
from services.competency.reporting.compliance.store.month_ends import MonthEnd, load_month_ends
from services.competency.reporting.requirements.organisations import OrganisationTree
from services.competency.reporting.requirements.subject_targets import resolve_targets
from services.competency.reporting.statistics.figures import add_counts, compute_percent, select_groups
from services.competency.reporting.statistics.history import DayCount, count_days
from services.competency.reporting.statistics.notes import Basis, choose_basis, describe_source
from services.competency.reporting.statistics.scope import ComplianceScope, select_members
from services.competency.training.renewal.periods import Period, PeriodUnit
from shared.config.compliance import ComplianceSettings
from shared.contracts.reporting.compliance import ComplianceMonth, ComplianceTrend
from shared.db.engine import Connection

FORECAST_MONTHS: Final = 3
"""Number of months to forecast."""


async def compute_trend(
    connection: Connection,
    vpd: str,
    settings: ComplianceSettings,
    scope: ComplianceScope,
    months: int,
    *,
    today: date | None = None,
) -> ComplianceTrend:
    """Count the valid requirements on one day of each month."""
    days = sample_dates(scope.day, months)
    requirements = await build_requirements(connection, vpd, settings, scope.day)
    members = await asyncio.to_thread(select_members, await load_individuals(connection, vpd), requirements, scope)
    humans = [member.individual.human for member in members] if len(members) <= MAX_PEOPLE_LOADED_BY_ID else None
    counts = await asyncio.to_thread(count_days, members, await load_holdings(connection, vpd, humans), settings, days)
    points = {
        (day.year, day.month): _to_point(day, count, scope, choose_basis(day, today or scope.day))
        for day, count in zip(days, counts, strict=True)
    }
    stored = await load_month_ends(connection, vpd, days[0], scope.day)
    points |= await asyncio.to_thread(_list_stored_points, stored, scope)
    return ComplianceTrend(
        day=scope.day,
        target_percent=resolve_targets(requirements).get(scope.subject or "", settings.target_percent),
        months=[point for point in points.values() if point.required],
        requirements=describe_source(requirements),
    )


def sample_dates(day: date, months: int) -> list[date]:
    """Return one date per month: ``months`` before ``day``, ``day`` itself, and the forecast months."""
    before = [Period(offset, PeriodUnit.MONTH).before(day) for offset in range(months, 0, -1)]
    return [*before, day, *(Period(offset, PeriodUnit.MONTH).after(day) for offset in range(1, FORECAST_MONTHS + 1))]


def _list_stored_points(
    month_ends: Sequence[MonthEnd], scope: ComplianceScope
) -> dict[tuple[int, int], ComplianceMonth]:
    points = {}
    for month_end in month_ends:
        day, stored_on, figures = month_end.day, month_end.stored_on, month_end.decode()
        groups = select_groups(figures, OrganisationTree(figures.organisations), scope)
        total = add_counts(group.total for group in groups)
        point = points[day.year, day.month] = _to_point(day, DayCount(total.required, total.valid), scope, "stored")
        point.stored_on = stored_on
    return points


def _to_point(day: date, count: DayCount, scope: ComplianceScope, basis: Basis) -> ComplianceMonth:
    return ComplianceMonth(
        day=day,
        required=count.required,
        valid=count.valid,
        percent=compute_percent(count.valid, count.required),
        ahead=day > scope.day,
        basis=basis,
    )
