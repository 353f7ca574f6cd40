"""The route that exports everything that all services store about one person."""

from typing import Any

from fastapi import APIRouter, Depends, HTTPException

from services.console.api import storable
from services.console.person_file import handed_out
from shared.contracts import common
from shared.contracts import console as contract
from shared.db.engine import Reader
from shared.db.unit import Work
from shared.network.service_client import ServiceClient, ServiceError
from shared.service.routing import Vpd, handle


def make_person_router(reader: Reader, work: Work, client: ServiceClient) -> APIRouter:
    """Return the route."""
    router = APIRouter(tags=["one person's file"], dependencies=[Depends(storable)])

    @handle(router, contract.EXPORT_PERSON)
    async def file(vpd: Vpd, said: contract.ExportRequest) -> dict[str, Any]:
        """Everything every service holds of one person, values included. Who asked, and why, is written down.

        It is a POST, so that a person ID stands in no address. 503 when a service cannot be asked: there is no file
        with gaps.
        """

        async def ask(service: str) -> list[dict[str, Any]]:
            try:
                data = await client.call(common.GET_PERSONAL_DATA.on(service).at(vpd, said.person_id))
            except ServiceError:
                raise HTTPException(503, f"{service} does not answer; the file would have a gap") from None
            return [section.to_json() for section in data.sections]

        return await handed_out(work, reader, ask, vpd, said.person_id, said.who, said.why)

    return router
