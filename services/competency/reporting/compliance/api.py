"""The compliance API: statistics, matrices and the people they count, as JSON, CSV or XLSX."""

import asyncio
from collections.abc import Awaitable, Callable
from datetime import date
from typing import Annotated, Final, TypeVar

from fastapi import APIRouter, Header, HTTPException
from fastapi.responses import Response

from services.competency.reporting.compliance import reports
from services.competency.reporting.compliance.export import MEDIA_TYPES, Format, Report, export_report
from services.competency.reporting.compliance.figure_cache import FigureCache
from services.competency.reporting.compliance.reports import ComplianceScope
from services.competency.reporting.compliance.requirement_versions import load_settings
from services.competency.reporting.compliance.trend import compute_trend
from shared.audit.scope import note_outcome, note_people
from shared.common.clock import Clock
from shared.common.json_types import Json
from shared.config import BridgeConfig
from shared.contracts.choices import MAX_COMPLIANCE_ROWS
from shared.contracts.reporting import compliance as contract
from shared.db.engine import TrustReader
from shared.platform.service.routing import Vpd, handle

Accept = Annotated[str, Header(description="application/json, text/csv, or XLSX.")]

DEFAULT_JSON_ROWS: Final = 1000

_Result = TypeVar("_Result")
_Report = TypeVar("_Report", bound=Report)

_SPREADSHEETS: Final[dict[int, Json]] = {200: {"content": {MEDIA_TYPES["csv"]: {}, MEDIA_TYPES["xlsx"]: {}}}}


def to_scope(query: contract.PeopleFilter, day: date) -> ComplianceScope:
    """Return a request's scope. ``day`` applies unless it has its own."""
    within = None
    if query.within is not None:
        within = {key.strip() for key in query.within.split(",")} - {""}
    subject = None
    if isinstance(query, contract.ComplianceFilter):
        day = query.day or day
        subject = query.subject
    return ComplianceScope(day, query.organisation, query.staff_group, subject, query.direct, within)


def add_compliance_routes(router: APIRouter, reader: TrustReader, config: BridgeConfig, clock: Clock) -> None:
    """Add the routes."""
    cache = FigureCache()

    async def run(
        compute: Callable[..., Awaitable[_Result]], vpd: str, query: contract.ComplianceFilter, **options: object
    ) -> _Result:
        async with reader.trust(vpd) as connection:
            scope = to_scope(query, clock.today())
            settings = await load_settings(connection, vpd, config, scope.day)
            return await compute(connection, vpd, settings, scope, today=clock.today(), **options)

    @handle(router, contract.GET_STATISTICS, responses=_SPREADSHEETS)
    async def get_statistics(
        vpd: Vpd, query: contract.StatisticsQuery, accept: Accept = ""
    ) -> contract.ComplianceStatistics | Response:
        """Count the requirements that are met, expire soon, have expired or were never met, in total and by group."""
        file_format = query.format or _choose_format(accept)
        report = await run(reports.compute_statistics, vpd, query, by=query.by, cache=cache)
        return await _render(report, file_format, f"compliance-{vpd}-{query.by}")

    @handle(router, contract.GET_MATRIX, responses=_SPREADSHEETS)
    async def get_matrix(
        vpd: Vpd, query: contract.MatrixQuery, accept: Accept = ""
    ) -> contract.ComplianceMatrix | Response:
        """Show the share of valid training for each organisation, division or staff group, in each subject."""
        file_format = query.format or _choose_format(accept)
        report = await run(reports.compute_matrix, vpd, query, by=query.by, levels=query.levels, cache=cache)
        return await _render(report, file_format, f"compliance-{vpd}-{query.by}-matrix")

    @handle(router, contract.GET_TREND)
    async def get_trend(vpd: Vpd, query: contract.TrendQuery) -> contract.ComplianceTrend:
        """Show stored and recalculated months, and a forecast. For months that can be compared, use ``history``."""
        return await run(compute_trend, vpd, query, months=query.months)

    @handle(router, contract.LIST_PEOPLE, responses=_SPREADSHEETS)
    async def list_people(
        vpd: Vpd, query: contract.PeopleQuery, accept: Accept = ""
    ) -> contract.CompliancePeople | Response:
        """List one row per person and requirement with the given status. Set ``reveal`` to include names."""
        file_format = query.format or _choose_format(accept)
        report = await run(reports.list_people, vpd, query, status=query.status, **_list_options(query, file_format))
        return await _render(report, file_format, f"compliance-{vpd}-{query.status}")

    @handle(router, contract.GET_PEOPLE_MATRIX, responses=_SPREADSHEETS)
    async def get_people_matrix(
        vpd: Vpd, query: contract.PeopleMatrixQuery, accept: Accept = ""
    ) -> contract.PeopleMatrix | Response:
        """List one row per person, with their status in each subject. Set ``reveal`` to include names."""
        file_format = query.format or _choose_format(accept)
        report = await run(
            reports.compute_people_matrix, vpd, query, levels=query.levels, **_list_options(query, file_format)
        )
        return await _render(report, file_format, f"compliance-{vpd}-person-matrix")


def _list_options(query: contract.PersonRowsQuery, file_format: Format) -> dict[str, object]:
    limit = query.limit or (DEFAULT_JSON_ROWS if file_format == "json" else MAX_COMPLIANCE_ROWS)
    return {"reveal": query.reveal, "offset": query.offset, "limit": limit}


def _choose_format(accept: str) -> Format:
    """Return the first supported format in the Accept header: JSON for a wildcard, 406 if none is supported."""
    accepted = [media_type.partition(";")[0].strip().lower() for media_type in accept.split(",") if media_type.strip()]
    for media_type in accepted:
        for file_format, media in MEDIA_TYPES.items():
            if media_type == media:
                return file_format
        if media_type in ("*/*", "application/*"):
            return "json"
        if media_type == "text/*":
            return "csv"
    if accepted:
        raise HTTPException(406, f"supported formats: {', '.join(MEDIA_TYPES.values())}")
    return "json"


async def _render(report: _Report, file_format: Format, name: str) -> _Report | Response:
    """Render the report in the requested format.

    Spreadsheets are built in a thread because a whole trust takes several seconds.
    """
    if file_format == "json":
        return report
    if isinstance(report, contract.CompliancePeople | contract.PeopleMatrix):
        note_people(
            filter(None, (person_id for row in report.rows for person_id in (row.person_id, row.manager_person_id)))
        )
        if not report.rows:
            note_outcome("nothing found")
    content = await asyncio.to_thread(export_report, report, file_format)
    headers = {"Content-Disposition": f'attachment; filename="{name}-{report.day}.{file_format}"'}
    return Response(content, media_type=MEDIA_TYPES[file_format], headers=headers)
