"""Republishes the current state of people and org units."""

from typing import Final

import msgspec
from sqlalchemy import select

from services.people.derivation.hierarchy import Item
from services.people.derivation.transitions import NON_STAFF, standing
from services.people.schema import HIERARCHY, METADATA, PEOPLE
from shared import events
from shared.db.unit import Unit
from shared.events import Cause
from shared.retelling.fates import fates_teller
from shared.retelling.retelling import Teller


async def tell_people(unit: Unit, vpd: str, after: str, limit: int) -> str:
    """Publish a page of people, ordered by person ID."""
    mine = (PEOPLE.c.vpd == vpd) & (PEOPLE.c.person_id > after)
    rows = (await unit.connection.execute(select(PEOPLE).where(mine).order_by(PEOPLE.c.person_id).limit(limit))).all()
    for row in rows:
        person = msgspec.convert(row.person, events.Person)
        if event := standing(person):
            stream = "trust" if row.person_id.startswith(NON_STAFF) else "feed"
            cause = Cause(stream, "", row.file_no)
            unit.emit(event(vpd=vpd, cause=cause, person=person), row.person_id, person.revision)
    return rows[-1].person_id if len(rows) == limit else ""


async def tell_places(unit: Unit, vpd: str, after: str, limit: int) -> str:
    """Publish a page of organisations and positions, ordered by kind and key."""
    place = HIERARCHY.c.kind + "/" + HIERARCHY.c.key
    mine = (HIERARCHY.c.vpd == vpd) & (HIERARCHY.c.revision > 0) & (place > after)
    rows = (await unit.connection.execute(select(HIERARCHY).where(mine).order_by(place).limit(limit))).all()
    for row in rows:
        item = msgspec.convert(row.item, Item)
        said = events.HierarchyChanged(
            vpd=vpd,
            cause=Cause("feed", "", 0),
            kind=row.kind,
            key=row.key,
            revision=row.revision,
            name=item.name,
            parent=item.parent,
            active=item.active,
        )
        unit.emit(said, row.kind, row.key, row.revision)
    return f"{rows[-1].kind}/{rows[-1].key}" if len(rows) == limit else ""


TELLERS: Final[dict[str, Teller]] = {
    "people": tell_people,
    "places": tell_places,
    "fates": fates_teller("people", METADATA),
}
