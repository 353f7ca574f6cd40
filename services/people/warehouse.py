"""The routes that give the console the people, posts and names of a trust's tables."""

from collections import defaultdict
from typing import Final

import msgspec
from fastapi import APIRouter
from sqlalchemy import text

from shared.contracts.attention.answers import PeopleRequest
from shared.contracts.warehouse import sources as contract
from shared.db.engine import TrustReader
from shared.events import Person
from shared.platform.service.routing import Vpd, handle
from shared.warehouse.packing import pack, to_text
from shared.warehouse.people import LISTED_STATES, build_person_rows
from shared.warehouse.tables import TableName

_PERSON: Final = msgspec.json.Decoder(Person)

_LISTED: Final = "FROM people.people WHERE vpd = :vpd AND state = ANY(CAST(:states AS text[]))"
_REVISIONS: Final = text(f"SELECT person_id, CAST(revision AS text) {_LISTED}")
_PEOPLE: Final = text(f"SELECT CAST(person AS text) {_LISTED} AND person_id = ANY(CAST(:people AS text[]))")


def add_source_routes(router: APIRouter, reader: TrustReader) -> None:
    """Add the routes."""

    @handle(router, contract.GET_PEOPLE_STAMPS)
    async def get_people_stamps(vpd: Vpd) -> contract.Stamps:
        """Show the revision of everyone who is in the tables."""
        async with reader.trust(vpd) as connection:
            rows = await connection.execute(_REVISIONS, {"vpd": vpd, "states": LISTED_STATES})
            return dict(rows.all())

    @handle(router, contract.GET_PEOPLE_ROWS)
    async def get_people_rows(vpd: Vpd, body: PeopleRequest) -> dict[TableName, contract.PackedRows]:
        """Show some people's rows, by table."""
        async with reader.trust(vpd) as connection:
            stored = await connection.scalars(_PEOPLE, {"vpd": vpd, "states": LISTED_STATES, "people": body.person_ids})
        packed: dict[TableName, dict[str, bytes]] = defaultdict(dict)
        for person in map(_PERSON.decode, stored):
            for name, rows in build_person_rows(person).items():
                packed[name][person.person_id] = pack(rows)
        return {name: to_text(by_person) for name, by_person in packed.items()}
