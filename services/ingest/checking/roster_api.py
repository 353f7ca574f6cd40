"""The routes that list the people whom full files omit."""

from collections.abc import Mapping

from fastapi import APIRouter

from services.ingest.checking import roster
from services.ingest.domain import AdmissionPolicy
from shared.contracts.feeds import ingest as contract
from shared.db.engine import TrustReader
from shared.platform.service.routing import Vpd, handle


def add_roster_routes(router: APIRouter, reader: TrustReader, policies: Mapping[str, AdmissionPolicy]) -> None:
    """Add the routes. ``policies`` are by trust."""

    # The list is JSON because `esrbridge status` prints it too, and starts faster without the contract.
    @handle(router, contract.LIST_ABSENT_PEOPLE)
    async def list_absent_people(vpd: Vpd) -> list[contract.AbsentPerson]:
        """List people who were missing from a full file and have not appeared in a later file."""
        async with reader.trust(vpd) as connection:
            return contract.LIST_ABSENT_PEOPLE.parse(await roster.list_absent(connection, vpd))

    @handle(router, contract.LIST_MISSING_PEOPLE)
    async def list_missing_people(vpd: Vpd, name: str, query: contract.MissingQuery) -> list[contract.MissingPerson]:
        """List the people whom a full file leaves out, while it is held for that reason (F018)."""
        async with reader.trust(vpd) as connection:
            file = await roster.find_held_file(connection, vpd, name, query.sha256)
            if file is None:
                return []
            other_kinds = policies.get(vpd, AdmissionPolicy()).list_kinds_with_other_people(file.kind)
            missing = await roster.list_missing(connection, vpd, file.sha256, other_kinds)
        return contract.LIST_MISSING_PEOPLE.parse(missing)
