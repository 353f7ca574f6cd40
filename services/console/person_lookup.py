"""The console's way to the lookup. It also knows erased people, and those who have only a failed record."""

import asyncio
from collections.abc import Sequence
from functools import partial

from services.console.dead_letters.owners import find_owners
from services.console.peers import SERVICES
from shared.common.person_numbers import Number, NumberKind, PersonId
from shared.contracts.staff.lookup import LIST_HELD, HeldNumber
from shared.db.engine import TrustReader
from shared.network.service_client import ServiceClient, ServiceError
from shared.platform.erasure import register
from shared.platform.service.person_lookup import PersonLookup, ask_people


def create_lookup(client: ServiceClient, reader: TrustReader) -> PersonLookup:
    """Return the lookup. For an operation of another service, it answers as that service's own would."""
    return PersonLookup(partial(ask_people, client), partial(_find_held, client, reader))


async def _find_held(
    client: ServiceClient, reader: TrustReader, service: str, vpd: str, numbers: Sequence[Number]
) -> list[HeldNumber]:
    if service in SERVICES:
        return await _ask_service(client, service, vpd, numbers)
    keys = [(vpd, number.value) for number in numbers if number.kind is NumberKind.PERSON_ID]
    async with reader.shared_schema() as connection:
        erased = (await register.find(connection, keys)).values()
    held = [HeldNumber(kind=NumberKind.PERSON_ID, person_id=PersonId(tombstone.person_id)) for tombstone in erased]
    async with reader.trust(vpd) as connection:
        held += await find_owners(connection, vpd, numbers)
    for found in await asyncio.gather(*(_ask_service(client, name, vpd, numbers) for name in SERVICES)):
        held += found
    # The register and the hashes ignore case. Of two spellings, the register's is kept.
    return list({item.person_id.lower(): item for item in reversed(held)}.values())


async def _ask_service(client: ServiceClient, service: str, vpd: str, numbers: Sequence[Number]) -> list[HeldNumber]:
    """Return those of the numbers that a service has data for. One that is down must not stop an erasure."""
    kinds = {number.owner_id: number.kind for number in numbers}
    try:
        held = await client.call(LIST_HELD.on(service).at(vpd), person_ids=list(kinds))
    except ServiceError:
        return []
    return [HeldNumber(kind=kinds[person_id], person_id=person_id) for person_id in held]
