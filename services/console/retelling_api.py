"""API of ``console``: having every service tell again what it knows of a trust."""

from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any

from fastapi import APIRouter, Depends, HTTPException
from sqlalchemy import insert

from services.console.api import storable
from services.console.schema import DEEDS
from services.console.web.reads import STEPS, ReadError, Reads
from shared.contracts import console as contract
from shared.contracts.base import Reason
from shared.db.unit import Work
from shared.service.routing import Vpd, handle

PATH = "retelling"


def make_retelling_router(reads: Reads, work: Work) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["telling again"], dependencies=[Depends(storable)])

    @handle(router, contract.GET_FULL_RESYNC)
    async def standing(vpd: Vpd) -> Mapping[str, list[dict[str, Any]]]:
        """What each service has still to tell again."""
        return await _each(vpd, {service: reads.get(service, vpd, PATH) for service in STEPS})

    @handle(router, contract.START_FULL_RESYNC)
    async def ask(vpd: Vpd, said: Reason) -> Mapping[str, list[dict[str, Any]]]:
        """Bring a trust to the state that its facts imply, whatever the broker forgot.

        Every service tells again what it knows, and the records of files that do not add up are sent again. Nothing is
        done twice in ESR or the LMS. 503 when a service does not answer; the others have begun then, and asking again
        does no harm.
        """
        async with work.engine.begin() as connection:
            deed = {"vpd": vpd, "at": datetime.now(UTC), "who": said.who, "deed": "tell again", "why": said.why}
            await connection.execute(insert(DEEDS).values(deed | {"subject": "", "column": ""}))
        why = {"why": said.why}
        return await _each(vpd, {service: reads.act(service, vpd, PATH, who=said.who, said=why) for service in STEPS})

    return router


async def _each(vpd: str, asked: Mapping[str, Any]) -> Mapping[str, list[dict[str, Any]]]:
    found: dict[str, list[dict[str, Any]]] = {}
    silent = []
    for service, answer in asked.items():
        try:
            found[service] = await answer or []
        except ReadError:
            silent.append(service)
    if silent:
        raise HTTPException(503, f"{', '.join(silent)} cannot be asked for trust {vpd}; try again in a moment")
    return found
