"""API of ``console``: what needs attention, as all services report it, and its acknowledgement."""

from typing import Any

from fastapi import APIRouter, Depends, HTTPException

from services.console.api import storable
from services.console.needs import acknowledgements
from services.console.needs.asking import Needs, ask
from shared.contracts import console as contract
from shared.network.service_client import ServiceClient
from shared.service.component import Attention, Context
from shared.service.routing import Vpd, handle


def make_needs_router(context: Context, client: ServiceClient, own: Attention) -> APIRouter:
    """Return the routes. ``own`` returns the console's own issues."""
    router = APIRouter(tags=["attention"], dependencies=[Depends(storable)])

    async def collect(vpd: str) -> Needs:
        """A trust that was removed is no longer served, and still has an issue."""
        trust, now = context.config.trust(vpd), context.work.clock.now()
        async with context.reader.trust(vpd) as connection:
            needs = await ask(client, own, connection, [trust] if trust else [], now)
        if trust is None and not (needs.of(vpd) or needs.acknowledged_in(vpd)):
            raise HTTPException(404, "this bridge does not serve that trust")
        return needs

    def describe(needs: Needs, vpd: str) -> dict[str, Any]:
        trust, now = context.config.trust(vpd), context.work.clock.now()
        return {
            "name": trust.name if trust else "",
            "needs_somebody": [matter.told for matter in needs.of(vpd) if not matter.passes(now)],
            "acknowledged": [item.as_json() for item in needs.acknowledged_in(vpd)],
            "unread": list(needs.unread),
        }

    @handle(router, contract.GET_ALL_ATTENTION)
    async def list_for_all_trusts() -> dict[str, dict[str, Any]]:
        """List the issues by VPD, including trusts that are not served. Issues of no trust are under the empty key."""
        async with context.work.reading() as connection:
            needs = await ask(client, own, connection, context.config.trusts, context.work.clock.now())
        vpds = {trust.vpd for trust in context.config.trusts} | {matter.vpd for matter in needs.matters}
        return {vpd: describe(needs, vpd) for vpd in sorted(vpds)}

    @handle(router, contract.GET_ATTENTION)
    async def list_for_trust(vpd: Vpd) -> dict[str, Any]:
        """What needs attention, the worst first; ``unread`` names services that did not respond."""
        return describe(await collect(vpd), vpd)

    @handle(router, contract.ACKNOWLEDGE_ISSUE)
    async def acknowledge(vpd: Vpd, decision: contract.IssueDecision) -> dict[str, Any]:
        """Accept an issue as it is. It needs attention again as soon as it gets worse."""
        matters, now = (await collect(vpd)).of(vpd), context.work.clock.now()
        async with context.work.engine.begin() as connection:
            given = await acknowledgements.acknowledge(
                connection, matters, decision.what, decision.code, decision.who, decision.why, now
            )
        return {"acknowledged": [item.as_json() for item in given]}

    @handle(router, contract.UNACKNOWLEDGE_ISSUE)
    async def unacknowledge(vpd: Vpd, decision: contract.IssueDecision) -> dict[str, Any]:
        """Undo an acknowledgement."""
        async with context.work.engine.begin() as connection:
            ended = await acknowledgements.withdraw(
                connection, vpd, decision.what, decision.code, decision.who, decision.why
            )
        return {"unacknowledged": [item.as_json() for item in ended]}

    return router
