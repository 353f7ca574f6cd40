"""The route with which each service exports what it stores about a person."""

from collections.abc import Sequence
from typing import Annotated, Any

from fastapi import APIRouter, Path

from shared.contracts import common
from shared.db.engine import TrustReader
from shared.platform.service.routing import Vpd, handle, join_routers
from shared.platform.subject_access import PersonalDataTable, export_sections

PersonId = Annotated[str, Path(min_length=1, max_length=60, pattern=r"^[^\x00]+$")]


def add_export_route(
    router: APIRouter, service: str, reader: TrustReader, tables: Sequence[PersonalDataTable]
) -> APIRouter:
    """Return a service's routes plus the subject access export."""
    combined = join_routers(router)

    @handle(combined, common.GET_PERSONAL_DATA, tags=["subject access export"])
    async def get_personal_data(vpd: Vpd, person_id: PersonId) -> dict[str, Any]:
        """Export everything that this service stores about a person, unmasked. Empty tables are omitted."""
        async with reader.trust(vpd) as connection:
            return {"service": service, "sections": await export_sections(connection, vpd, person_id, tables)}

    return combined
