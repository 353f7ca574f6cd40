"""Removes the employee numbers of erased people from other posts."""

from sqlalchemy import Text, delete, literal, select, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.derivation.slices import POST_ENTITY, UNMATCHED_ENTITY
from services.people.posts.joining import HOLDER_NUMBER, MANAGER_POST
from services.people.posts.numbers import mark_erased
from services.people.schema import FACTS
from services.people.store import PersonKey
from shared.db.conditions import one_of
from shared.esr.reports.numbers import fold_number
from shared.platform.erasure.rules import MANAGER_ID
from shared.platform.subject_access import DataSubject


async def block_numbers(connection: AsyncConnection, subject: DataSubject) -> None:
    """Keep out the rows that have any employee number of these people. A placement's number is another trust's."""
    vpd = subject.vpd
    query = select(FACTS.c.data[HOLDER_NUMBER].astext).where(FACTS.c.vpd == vpd, FACTS.c.entity != "non_staff")
    stored = await connection.scalars(query.where(one_of(FACTS.c.owner, subject.person_ids)))
    numbers = {fold_number(number) for number in stored if number}
    await mark_erased(connection, vpd, numbers)
    is_theirs = (FACTS.c.entity == UNMATCHED_ENTITY) & one_of(FACTS.c.data[HOLDER_NUMBER].astext, numbers)
    await connection.execute(delete(FACTS).where(FACTS.c.vpd == vpd, is_theirs))


async def forget_manager_posts(connection: AsyncConnection, subject: DataSubject) -> set[PersonKey]:
    """Remove the references to these managers' posts, whose IDs may be their numbers. Return their staff."""
    statement = update(FACTS).where(
        FACTS.c.vpd == subject.vpd,
        FACTS.c.entity.in_((POST_ENTITY, UNMATCHED_ENTITY)),
        one_of(FACTS.c.data[MANAGER_ID].astext, subject.person_ids),
        FACTS.c.data.has_key(MANAGER_POST),
    )
    statement = statement.values(data=FACTS.c.data.op("-")(literal(MANAGER_POST, Text)))
    return {(subject.vpd, owner) for owner in await connection.scalars(statement.returning(FACTS.c.owner)) if owner}
