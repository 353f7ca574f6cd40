"""The compliance API: statistics and the people they count, as JSON, CSV or XLSX."""

import asyncio
from typing import Annotated, Final

from fastapi import APIRouter, Header, HTTPException
from fastapi.responses import Response

from services.competency.compliance import reports
from services.competency.compliance.export import MEDIA_TYPES, Format, export_report
from services.competency.compliance.reports import ComplianceScope
from services.competency.compliance.trend import compute_trend
from shared.common.clock import Clock
from shared.common.json_types import Json
from shared.config import BridgeConfig
from shared.config.compliance import ComplianceSettings
from shared.contracts import compliance as contract
from shared.contracts.choices import MAX_COMPLIANCE_ROWS
from shared.db.engine import TrustReader
from shared.platform.service.routing import Vpd, handle

Accept = Annotated[str, Header(description="application/json, text/csv, or XLSX.")]

DEFAULT_JSON_ROWS: Final = 1000


_SPREADSHEETS: Final[dict[int, Json]] = {200: {"content": {MEDIA_TYPES["csv"]: {}, MEDIA_TYPES["xlsx"]: {}}}}


def add_compliance_routes(router: APIRouter, reader: TrustReader, config: BridgeConfig, clock: Clock) -> None:
    """Add the routes."""

    def to_filter(query: contract.ComplianceFilter) -> ComplianceScope:
        return ComplianceScope(query.day or clock.today(), query.organisation, query.staff_group, query.subject)

    @handle(router, contract.GET_STATISTICS, responses=_SPREADSHEETS)
    async def get_statistics(vpd: Vpd, query: contract.StatisticsQuery, accept: Accept = "") -> Json | Response:
        """Count the requirements that are met, expire soon, have expired or were never met, in total and by group."""
        filters, file_format = to_filter(query), query.format or _choose_format(accept)
        async with reader.trust(vpd) as connection:
            report = await reports.compute_statistics(connection, vpd, _settings(config, vpd), filters, query.by)
        return await _render(report, file_format, f"compliance-{vpd}-{query.by}-{filters.day}")

    @handle(router, contract.GET_TREND)
    async def get_trend(vpd: Vpd, query: contract.TrendQuery) -> Json:
        """Show monthly compliance rates for current staff, with a forecast that assumes no further training."""
        async with reader.trust(vpd) as connection:
            return await compute_trend(connection, vpd, _settings(config, vpd), to_filter(query), query.months)

    @handle(router, contract.LIST_PEOPLE, responses=_SPREADSHEETS)
    async def list_people(vpd: Vpd, query: contract.PeopleQuery, accept: Accept = "") -> Json | Response:
        """List one row per person and requirement with the given status. Set ``reveal`` to include names."""
        filters, file_format = to_filter(query), query.format or _choose_format(accept)
        limit = query.limit or (DEFAULT_JSON_ROWS if file_format == "json" else MAX_COMPLIANCE_ROWS)
        async with reader.trust(vpd) as connection:
            report = await reports.list_people(
                connection, vpd, _settings(config, vpd), filters, query.status, reveal=query.reveal, limit=limit
            )
        return await _render(report, file_format, f"compliance-{vpd}-{query.status}-{filters.day}")


def _settings(config: BridgeConfig, vpd: str) -> ComplianceSettings:
    trust = config.trust(vpd)
    return trust.compliance if trust else ComplianceSettings()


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


async def _render(report: Json, file_format: Format, name: str) -> Json | Response:
    """Render the report in the requested format.

    Spreadsheets are built in a thread because a whole trust takes several seconds.
    """
    if file_format == "json":
        return report
    content = await asyncio.to_thread(export_report, report, file_format)
    headers = {"Content-Disposition": f'attachment; filename="{name}.{file_format}"'}
    return Response(content, media_type=MEDIA_TYPES[file_format], headers=headers)
