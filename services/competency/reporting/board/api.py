"""The API for boards: the history of stored and imported months, the monthly pack, and imports."""

import asyncio
from datetime import date

from fastapi import APIRouter
from fastapi.responses import Response
from msgspec.structs import replace

from services.competency.reporting.board import imports, store
from services.competency.reporting.board.history import load_history
from services.competency.reporting.board.pack import build_pack
from services.competency.reporting.board.series import build_series
from services.competency.reporting.compliance.api import to_scope
from services.competency.reporting.compliance.loading import count_people, load_requirements, load_started
from services.competency.reporting.compliance.store import month_ends
from services.competency.reporting.month_closing.store.reports import load_verification
from services.competency.reporting.starters.loading import count_starters
from services.competency.reporting.statistics.figures import Figures, extract_rules
from services.competency.reporting.statistics.notes import choose_basis
from services.competency.reporting.statistics.scope import ComplianceScope
from shared.contracts.reporting import board as contract
from shared.contracts.reporting.compliance import ComplianceFilter, Heading
from shared.formats.spreadsheets import XLSX_MEDIA_TYPE, write_xlsx
from shared.platform.service.component import Context
from shared.platform.service.routing import Vpd, handle, require_trust
from shared.sheets.pack_sheets import build_sheets


def add_board_routes(router: APIRouter, context: Context) -> None:
    """Add the routes."""
    reader, config, clock = context.reader, context.config, context.clock

    @handle(router, contract.GET_HISTORY)
    async def get_history(vpd: Vpd, query: ComplianceFilter) -> contract.ComplianceHistory:
        """Show the stored and imported months up to a day as an XmR chart. It has no recalculated month."""
        scope = to_scope(query, clock.today())
        async with reader.trust(vpd) as connection:
            history = await load_history(connection, vpd, scope, clock.today())
            stored = await month_ends.load_month_ends(connection, vpd, scope.day, scope.day)
            if stored:
                rules = (await asyncio.to_thread(stored[0].decode)).rules
            else:
                rules = extract_rules(await load_requirements(connection, vpd, config, scope.day))
        key = scope.subject or contract.OVERALL
        series = build_series(history.months, key, "Valid training", rules.targets.get(key, rules.target_percent))
        return contract.ComplianceHistory(series=series, notes=[*history.notes, *history.own_notes])

    @handle(router, contract.LIST_MONTH_ENDS)
    async def list_month_ends(vpd: Vpd) -> list[date]:
        """List the last day of each stored month, oldest first."""
        async with reader.trust(vpd) as connection:
            return await month_ends.list_stored_days(connection, vpd)

    @handle(router, contract.GET_PACK, responses={200: {"content": {XLSX_MEDIA_TYPE: {}}}})
    async def get_pack(vpd: Vpd, query: contract.PackQuery) -> contract.BoardPack | Response:
        """Return the monthly pack for a board, as JSON or as a workbook."""
        pack = await _load_pack(context, vpd, query)
        if query.format == "json":
            return pack
        headers = {"Content-Disposition": f'attachment; filename="board-pack-{vpd}-{pack.day}.xlsx"'}
        content = await asyncio.to_thread(lambda: write_xlsx(build_sheets(pack)))
        return Response(content, media_type=XLSX_MEDIA_TYPE, headers=headers)

    @handle(router, contract.LIST_IMPORTS)
    async def list_imports(vpd: Vpd) -> contract.FigureImports:
        """List the imports of earlier monthly figures, newest first. Each has all months; the newest is in use."""
        async with reader.trust(vpd) as connection:
            found = await store.list_imports(connection, vpd)
            requirements = await load_requirements(connection, vpd, config, clock.today())
        keys = {key for item in found for month in item.months for key in month.percents}
        columns = [Heading(key=key, name=name) for key, name in imports.name_columns(keys, requirements).items()]
        return contract.FigureImports(imports=found, columns=columns)

    @handle(router, contract.IMPORT_FIGURES)
    async def import_figures(vpd: Vpd, body: contract.ImportRequest) -> contract.ImportResult:
        """Import monthly figures from before the bridge. If any row has a problem, nothing is imported."""
        require_trust(config, vpd)
        async with context.work.engine.begin() as connection:
            requirements = await load_requirements(connection, vpd, config, clock.today())
            return await imports.add_import(connection, vpd, body, requirements, clock.now())


async def _load_pack(context: Context, vpd: str, query: contract.PackQuery) -> contract.BoardPack:
    today, trust = context.clock.today(), context.config.trust(vpd)
    async with context.reader.trust(vpd) as connection:
        day = query.day or max(await month_ends.list_stored_days(connection, vpd), default=today)
        scope = to_scope(query, day)
        stored = await month_ends.load_month_ends(connection, vpd, day, day)
        history = await load_history(connection, vpd, scope, today)
    basis, stored_on = choose_basis(day, today), None
    if stored:
        basis, stored_on = "stored", stored[0].stored_on
        figures = await asyncio.to_thread(stored[0].decode)
    else:
        figures = await _count_so_far(context, vpd, day)
    trust_name = trust.name if trust and trust.name else f"Trust {vpd}"
    return await asyncio.to_thread(
        build_pack,
        trust_name,
        figures,
        scope,
        basis,
        stored_on,
        months=history.months,
        starters=history.starters,
        chart_notes=history.notes,
        month_notes=history.own_notes,
    )


async def _count_so_far(context: Context, vpd: str, day: date) -> Figures:
    """Count a day that is not stored, from today's staff."""
    async with context.reader.trust(vpd) as connection:
        requirements = await load_requirements(connection, vpd, context.config, day)
        staff = await load_started(connection, vpd, day, details=False)
        figures = await count_people(connection, vpd, staff, requirements, ComplianceScope(day))
        if day > context.clock.today():
            return figures
        starters = await count_starters(connection, vpd, context.config, requirements, day, staff)
        return replace(figures, starters=starters, verification=await load_verification(connection, vpd, day))
