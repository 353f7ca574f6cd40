"""HTTP API for the four outcomes."""

from fastapi import APIRouter

from services.outbound.store.outcomes import reports
from shared.contracts.attention import outcomes as contract
from shared.platform.service.component import Context
from shared.platform.service.routing import Vpd, handle, require_trust


def make_outcome_router(context: Context) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["outcomes"])

    @handle(router, contract.GET_OUTCOMES)
    async def get_outcomes(vpd: Vpd) -> list[contract.OutcomeFigures]:
        """Show for how many people each outcome holds."""
        trust = require_trust(context.config, vpd)
        async with context.reader.trust(vpd) as connection:
            figures = await reports.load_figures(connection, [trust], context.clock.now())
        return figures[vpd]

    @handle(router, contract.LIST_MISSES)
    async def list_misses(vpd: Vpd, query: contract.MissQuery) -> list[contract.OutcomeMiss]:
        """List the people for whom an outcome does not hold.

        To get the next page, set ``after`` to the last entry's ``cursor``.
        """
        if require_trust(context.config, vpd).is_planning:
            return []
        async with context.reader.trust(vpd) as connection:
            return await reports.list_misses(connection, vpd, query)

    return router
