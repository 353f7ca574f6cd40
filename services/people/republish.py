"""Republishes the current state of people and org units."""

from typing import Final

import msgspec
from sqlalchemy import select

from services.people.derivation.hierarchy import OrgUnitDetails
from services.people.derivation.transitions import NON_STAFF, event_for_state
from services.people.org_units import publish_item
from services.people.schema import HIERARCHY, METADATA, PEOPLE
from shared import events
from shared.db.unit_of_work import UnitOfWork
from shared.events import Cause
from shared.platform.republish.outcomes import create_outcome_publisher
from shared.platform.republish.republisher import StatePublisher


async def publish_people(uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
    """Publish a page of people, ordered by person ID."""
    condition = (PEOPLE.c.vpd == vpd) & (PEOPLE.c.person_id > after)
    rows = (
        await uow.connection.execute(select(PEOPLE).where(condition).order_by(PEOPLE.c.person_id).limit(limit))
    ).all()
    for row in rows:
        person = msgspec.convert(row.person, events.Person)
        if event := event_for_state(person):
            stream = "trust" if row.person_id.startswith(NON_STAFF) else "feed"
            cause = Cause(stream, "", row.file_no)
            uow.emit(event(vpd=vpd, cause=cause, person=person), row.person_id, person.revision)
    return rows[-1].person_id if len(rows) == limit else ""


async def publish_org_units(uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
    """Publish a page of organisations and positions, ordered by kind and key."""
    sort_key = HIERARCHY.c.kind + "/" + HIERARCHY.c.key
    condition = (HIERARCHY.c.vpd == vpd) & (HIERARCHY.c.revision > 0) & (sort_key > after)
    rows = (await uow.connection.execute(select(HIERARCHY).where(condition).order_by(sort_key).limit(limit))).all()
    for row in rows:
        item = msgspec.convert(row.item, OrgUnitDetails)
        publish_item(uow, (vpd, row.kind, row.key), item, row.revision, Cause("feed", "", 0))
    return f"{rows[-1].kind}/{rows[-1].key}" if len(rows) == limit else ""


PUBLISHERS: Final[dict[str, StatePublisher]] = {
    "people": publish_people,
    "places": publish_org_units,
    "fates": create_outcome_publisher("people", METADATA),
}
