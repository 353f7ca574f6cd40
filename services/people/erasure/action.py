"""Erases people from ``people``, and updates the records that referred to them."""

from collections.abc import Iterable

from sqlalchemy import ColumnElement, Text, and_, delete, distinct, func, literal, select, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.deriver import PersonDeriver
from services.people.erasure import records
from services.people.erasure.details import add_namesakes, load_details
from services.people.erasure.status import StoredRecord
from services.people.posts.erasure import block_numbers, forget_manager_posts
from services.people.schema import FACTS, LINKS
from services.people.store import PersonKey
from shared.audit.entry import BRIDGE_ACTOR, Entry
from shared.audit.trail import record
from shared.common.clock import Clock
from shared.db.conditions import one_of
from shared.db.unit_of_work import UnitOfWork
from shared.events.terms import NO_CAUSE
from shared.platform.erasure import register
from shared.platform.erasure.eraser import DeleteRows
from shared.platform.erasure.findings import Findings
from shared.platform.erasure.rules import MANAGER_ID, MANAGER_NUMBER
from shared.platform.subject_access import DataSubject


def is_managed_by(subject: DataSubject) -> ColumnElement[bool]:
    """Match the assignments that name one of these people as the manager."""
    is_assignment = (FACTS.c.vpd == subject.vpd) & (FACTS.c.entity == "assignment")
    return and_(is_assignment, FACTS.c.data[MANAGER_ID].astext.in_(subject.person_ids))


async def erase_people(
    deriver: PersonDeriver, clock: Clock, uow: UnitOfWork, subject: DataSubject, delete_rows: DeleteRows
) -> None:
    """Delete people without publishing a change of their state, so that nothing is suspended or withdrawn."""
    vpd, connection = subject.vpd, uow.connection
    rules = await deriver.lock_rules(uow, [vpd])
    subject = await _cancel_for_active(uow, subject, clock)
    erased = (await records.load_records(connection, vpd, subject.person_ids)).values()
    if deriver.has_post_source(vpd):
        await block_numbers(connection, subject)
    details = await load_details(connection, vpd, subject.person_ids)
    await register.add_details(connection, vpd, await add_namesakes(connection, vpd, details))
    await delete_rows(subject)
    linked = _list_linked(subject, erased) | await forget_manager_posts(connection, subject)
    await connection.execute(
        delete(LINKS).where(LINKS.c.other_vpd == vpd, one_of(LINKS.c.other_person_id, subject.person_ids))
    )
    with_number = update(FACTS).where(is_managed_by(subject), FACTS.c.data.has_key(MANAGER_NUMBER))
    await connection.execute(with_number.values(data=FACTS.c.data.op("-")(literal(MANAGER_NUMBER, Text))))
    # A trust without rules has no agreement any more, so its links have ended already.
    await deriver.update_people(uow, rules, {key: NO_CAUSE for key in linked if key[0] in rules})


async def _cancel_for_active(uow: UnitOfWork, subject: DataSubject, clock: Clock) -> DataSubject:
    """Cancel the erasure of anyone who was rehired since it was requested. Return the others."""
    people = await records.load_people(uow.connection, subject.vpd, subject.person_ids, clock.today())
    active = [person_id for person_id, person in people.items() if person.status == "active"]
    if active:
        await register.remove(uow.connection, subject.vpd, active, None)
        action, why = "people: erasure cancelled", "the person has come back"
        entries = (Entry(vpd=subject.vpd, who=BRIDGE_ACTOR, action=action, why=why, person_ids=[key]) for key in active)
        await record(uow.connection, *entries)
    return DataSubject(subject.vpd, tuple(key for key in subject.person_ids if key not in active))


def _list_linked(subject: DataSubject, erased: Iterable[StoredRecord]) -> set[PersonKey]:
    linked = {(link.vpd, link.person_id) for record in erased for link in record.person.links}
    return linked - {(subject.vpd, person_id) for person_id in subject.person_ids}


async def inspect_erasure(connection: AsyncConnection, subject: DataSubject) -> Findings:
    """Return what an erasure would leave in other people's and other trusts' records."""
    findings = Findings()
    count = await connection.scalar(select(func.count(distinct(FACTS.c.owner))).where(is_managed_by(subject)))
    if count:
        findings.remains.append(
            f"The person ID, as the manager in other people's assignments (people: {count}), until ESR changes them."
        )
    linked = select(LINKS.c.other_vpd).where(
        LINKS.c.vpd == subject.vpd, one_of(LINKS.c.person_id, subject.person_ids), LINKS.c.state == "same"
    )
    findings.remains += [
        f"Trust {vpd}'s own record of the person, with the training shared with it. Ask that trust to erase it."
        for vpd in sorted(set(await connection.scalars(linked)))
    ]
    return findings
