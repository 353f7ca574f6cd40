"""The routes that list months, and restate, leave out or keep one."""

from datetime import date

from fastapi import APIRouter

from services.competency.reporting.month_closing import decisions, views
from shared.contracts.reporting import months as contract
from shared.contracts.reporting.board import EARLIEST_MONTH
from shared.platform.service.component import Context
from shared.platform.service.routing import Vpd, handle, require_trust


def add_month_routes(router: APIRouter, context: Context) -> None:
    """Add the routes."""
    clock = context.clock

    async def load_month(vpd: str, day: date) -> contract.MonthStatus:
        async with context.reader.trust(vpd) as connection:
            [month] = await views.list_months(connection, vpd, day, day, clock.today())
        return month

    @handle(router, contract.LIST_MONTHS)
    async def list_months(vpd: Vpd) -> list[contract.MonthStatus]:
        """List the months that have ended, newest first, with what each waits for and its earlier figures."""
        async with context.reader.trust(vpd) as connection:
            return await views.list_months(connection, vpd, EARLIEST_MONTH, clock.today(), clock.today())

    @handle(router, contract.RESTATE_MONTH)
    async def restate_month(vpd: Vpd, body: contract.RestateRequest) -> contract.MonthStatus:
        """Count a month again, or close a provisional one. Its state is `counting` until that is done."""
        require_trust(context.config, vpd)
        async with context.work.unit() as uow:
            await decisions.restate(uow, vpd, body, clock.now())
        return await load_month(vpd, body.day)

    @handle(router, contract.LEAVE_OUT_MONTH)
    async def leave_out_month(vpd: Vpd, body: contract.MonthDecision) -> contract.MonthStatus:
        """Leave a month out of the charts. Its figures stay in its ledger."""
        require_trust(context.config, vpd)
        async with context.work.unit() as uow:
            await decisions.leave_out(uow, vpd, body, clock.now())
        return await load_month(vpd, body.day)

    @handle(router, contract.KEEP_MONTH)
    async def keep_month(vpd: Vpd, body: contract.KeepRequest) -> contract.MonthStatus:
        """Keep a month's figure after a recall, or go back to one in its ledger."""
        require_trust(context.config, vpd)
        async with context.work.unit() as uow:
            await decisions.keep(uow, vpd, body, clock.now())
        return await load_month(vpd, body.day)
