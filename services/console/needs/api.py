"""API of ``console``: what needs attention, as all services report it, and its acknowledgement."""

from typing import Annotated, Any

from fastapi import APIRouter, Depends, HTTPException
from pydantic import Field

from services.console.api import Decision, Vpd, storable
from services.console.needs import acknowledgements
from services.console.needs.asking import Needs, ask
from services.console.web.reads import Reads
from shared.attention.matters import What
from shared.errors import DecisionError
from shared.service.component import Attention, Context


class IssueDecision(Decision):
    """A decision about the issues of one kind. Without ``code`` it is about all of them."""

    what: What
    code: Annotated[str, Field(max_length=100)] | None = None


def make_needs_router(context: Context, reads: Reads, own: Attention) -> APIRouter:
    """Return the routes. ``own`` returns the console's own issues."""
    router = APIRouter(tags=["attention"], dependencies=[Depends(storable)])

    async def collect(vpd: str) -> Needs:
        """A trust that was removed is no longer served, and still has an issue."""
        trust, now = context.config.trust(vpd), context.work.clock.now()
        async with context.reader.trust(vpd) as connection:
            needs = await ask(reads, own, connection, [trust] if trust else [], now)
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

    @router.get("/v1/needs")
    async def list_for_all_trusts() -> dict[str, dict[str, Any]]:
        """The same by VPD, also of trusts that are not served. Issues of no trust are under the empty key."""
        async with context.work.reading() as connection:
            needs = await ask(reads, own, connection, context.config.trusts, context.work.clock.now())
        vpds = {trust.vpd for trust in context.config.trusts} | {matter.vpd for matter in needs.matters}
        return {vpd: describe(needs, vpd) for vpd in sorted(vpds)}

    @router.get("/v1/trusts/{vpd}/needs")
    async def needs(vpd: Vpd) -> dict[str, Any]:
        """What needs attention, the worst first; ``unread`` names services that did not respond."""
        return describe(await collect(vpd), vpd)

    @router.post("/v1/trusts/{vpd}/needs/acknowledge")
    async def acknowledge(vpd: Vpd, decision: IssueDecision) -> dict[str, Any]:
        """Accept an issue as it is. It needs attention again as soon as it gets worse."""
        matters, now = (await collect(vpd)).of(vpd), context.work.clock.now()
        try:
            async with context.work.engine.begin() as connection:
                given = await acknowledgements.acknowledge(
                    connection, matters, decision.what, decision.code, decision.who, decision.why, now
                )
        except DecisionError as error:
            raise HTTPException(409, str(error)) from error
        return {"acknowledged": [item.as_json() for item in given]}

    @router.post("/v1/trusts/{vpd}/needs/unacknowledge")
    async def unacknowledge(vpd: Vpd, decision: IssueDecision) -> dict[str, Any]:
        """Undo an acknowledgement."""
        try:
            async with context.work.engine.begin() as connection:
                ended = await acknowledgements.withdraw(
                    connection, vpd, decision.what, decision.code, decision.who, decision.why
                )
        except DecisionError as error:
            raise HTTPException(409, str(error)) from error
        return {"unacknowledged": [item.as_json() for item in ended]}

    return router
