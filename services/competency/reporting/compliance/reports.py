"""Loads the data for compliance reports and has ``statistics`` count it, in a thread as a large trust is slow.

``today`` tells a report whether its day is past or future. It defaults to that day.
"""

import asyncio
from collections.abc import Sequence
from datetime import date
from functools import partial
from itertools import chain

from services.competency.reporting.compliance.figure_cache import FigureCache
from services.competency.reporting.compliance.loading import build_requirements, count_figures, load_started
from services.competency.reporting.compliance.store import month_ends
from services.competency.reporting.compliance.store.individuals import load_expiries
from services.competency.reporting.requirements.requirements import list_limits
from services.competency.reporting.statistics.expiries import ExpiryTable
from services.competency.reporting.statistics.notes import choose_basis
from services.competency.reporting.statistics.people import PeopleTables
from services.competency.reporting.statistics.scope import ComplianceScope, Member
from services.competency.reporting.statistics.tables import FigureTables
from shared.config.compliance import ComplianceSettings
from shared.contracts.choices import MAX_COMPLIANCE_ROWS, ComplianceGrouping, ComplianceStatus, MatrixGrouping
from shared.contracts.reporting.compliance import ComplianceMatrix, CompliancePeople, ComplianceStatistics, PeopleMatrix
from shared.db.engine import Connection

__all__ = ["ComplianceScope"]


async def compute_statistics(
    connection: Connection,
    vpd: str,
    settings: ComplianceSettings,
    scope: ComplianceScope,
    by: ComplianceGrouping,
    *,
    today: date | None = None,
    cache: FigureCache | None = None,
) -> ComplianceStatistics:
    """Count requirements by status, in total and for each group."""
    tables = await _load_figure_tables(connection, vpd, settings, scope, today, cache=cache)
    return await asyncio.to_thread(tables.build_statistics, by)


async def compute_matrix(
    connection: Connection,
    vpd: str,
    settings: ComplianceSettings,
    scope: ComplianceScope,
    by: MatrixGrouping,
    *,
    levels: bool = False,
    today: date | None = None,
    cache: FigureCache | None = None,
) -> ComplianceMatrix:
    """Count each group's requirements by subject."""
    tables = await _load_figure_tables(connection, vpd, settings, scope, today, cache=cache)
    return await asyncio.to_thread(tables.build_matrix, by, levels=levels)


async def list_people(
    connection: Connection,
    vpd: str,
    settings: ComplianceSettings,
    scope: ComplianceScope,
    status: ComplianceStatus,
    *,
    reveal: bool = False,
    offset: int = 0,
    limit: int = MAX_COMPLIANCE_ROWS,
    today: date | None = None,
) -> CompliancePeople:
    """List a row for each person and requirement with a status."""
    tables = await _load_people_tables(connection, vpd, settings, scope, today, reveal=reveal)
    expiries = await _load_expiries(connection, vpd, tables.members, scope.day)
    return await asyncio.to_thread(tables.build_list, expiries, status, slice(offset, offset + limit))


async def compute_people_matrix(
    connection: Connection,
    vpd: str,
    settings: ComplianceSettings,
    scope: ComplianceScope,
    *,
    levels: bool = False,
    reveal: bool = False,
    offset: int = 0,
    limit: int = MAX_COMPLIANCE_ROWS,
    today: date | None = None,
) -> PeopleMatrix:
    """List a row for each person, with their status in each subject."""
    tables = await _load_people_tables(connection, vpd, settings, scope, today, reveal=reveal)
    page = slice(offset, offset + limit)
    expiries = await _load_expiries(connection, vpd, tables.members[page], scope.day)
    return await asyncio.to_thread(tables.build_matrix, expiries, page, levels=levels)


async def _load_expiries(connection: Connection, vpd: str, members: Sequence[Member], day: date) -> ExpiryTable:
    limits = list_limits(chain.from_iterable({member.needs for member in members}))
    return await load_expiries(connection, vpd, [member.individual for member in members], day, limits)


async def _load_figure_tables(
    connection: Connection,
    vpd: str,
    settings: ComplianceSettings,
    scope: ComplianceScope,
    today: date | None,
    *,
    cache: FigureCache | None,
) -> FigureTables:
    for stored in await month_ends.load_month_ends(connection, vpd, scope.day, scope.day):
        figures = await asyncio.to_thread(stored.decode)
        return await asyncio.to_thread(FigureTables, figures, scope, "stored", stored.stored_on)
    count = partial(count_figures, connection, vpd, settings, scope)
    figures = await (cache.get(connection, vpd, settings, scope, count) if cache else count())
    return await asyncio.to_thread(FigureTables, figures, scope, choose_basis(scope.day, today or scope.day))


async def _load_people_tables(
    connection: Connection,
    vpd: str,
    settings: ComplianceSettings,
    scope: ComplianceScope,
    today: date | None,
    *,
    reveal: bool,
) -> PeopleTables:
    requirements = await build_requirements(connection, vpd, settings, scope.day)
    individuals = await load_started(connection, vpd, scope.day)
    basis = choose_basis(scope.day, today or scope.day)
    return await asyncio.to_thread(PeopleTables, individuals, requirements, scope, basis, reveal=reveal)
