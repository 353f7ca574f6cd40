"""What of a service needs somebody, and the routes that say it; never who it is about."""

from collections.abc import Callable, Sequence
from dataclasses import asdict
from datetime import datetime
from typing import Annotated, Any

from fastapi import APIRouter, HTTPException, Path

from shared.attention.matters import Matter, What
from shared.config import TrustConfig
from shared.service.component import Component


async def matters_of(component: Component, trusts: Sequence[TrustConfig], now: datetime) -> list[Matter]:
    """Return what of a service needs somebody, late steps of its nights included."""
    async with component.work.reading() as connection:
        found = await component.attention(connection, trusts, now)
    served = {trust.vpd for trust in trusts}
    late = component.nights.late if component.nights else {}
    steps = (Matter(vpd, What.STEP_LATE, number, step) for (vpd, step), number in late.items() if vpd in served)
    return [one for one in (*found, *steps) if one.number]


def make_attention_router(component: Component, trusts: Callable[[], Sequence[TrustConfig]]) -> APIRouter:
    """Return the routes. ``trusts``: those that are served now."""
    router = APIRouter(tags=["attention"])

    async def say(asked: Sequence[TrustConfig]) -> list[dict[str, Any]]:
        found = await matters_of(component, asked, component.work.clock.now())
        return [asdict(matter) for matter in found]

    @router.get("/v1/attention")
    async def of_all() -> list[dict[str, Any]]:
        """What of this service needs somebody, in all trusts."""
        return await say(trusts())

    @router.get("/v1/trusts/{vpd}/attention")
    async def of_one(vpd: Annotated[str, Path(pattern=r"^[0-9]{3,4}$")]) -> list[dict[str, Any]]:
        """What of this service needs somebody in this trust."""
        mine = [trust for trust in trusts() if trust.vpd == vpd]
        if not mine:
            raise HTTPException(404, "there is no such trust here")
        return [issue for issue in await say(mine) if issue["vpd"] == vpd]

    return router
