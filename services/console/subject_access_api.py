"""The route that exports everything that all services store about one person."""

from typing import Any

from fastapi import APIRouter, Depends, HTTPException

from services.console.subject_access import export_and_audit
from shared.contracts import common
from shared.contracts import console as contract
from shared.db.engine import TrustReader
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.network.service_client import ServiceClient, ServiceError
from shared.platform.service.routing import Vpd, handle, reject_nul_characters


def make_person_router(reader: TrustReader, work: UnitOfWorkFactory, client: ServiceClient) -> APIRouter:
    """Return the route."""
    router = APIRouter(tags=["subject access export"], dependencies=[Depends(reject_nul_characters)])

    @handle(router, contract.EXPORT_PERSON)
    async def export_person(vpd: Vpd, body: contract.ExportRequest) -> dict[str, Any]:
        """Export all data that the services store about one person, unmasked. The requester and reason are audited.

        It is a POST, so that the person ID never appears in a URL. Returns 503 if a service is unavailable, because an
        export must be complete.
        """

        async def fetch_sections(service: str) -> list[dict[str, Any]]:
            try:
                data = await client.call(common.GET_PERSONAL_DATA.on(service).at(vpd, body.person_id))
            except ServiceError:
                raise HTTPException(503, f"{service} did not respond, so the export would be incomplete") from None
            return [section.to_json() for section in data.sections]

        return await export_and_audit(work, reader, fetch_sections, vpd, body.person_id, body.who, body.why)

    return router
