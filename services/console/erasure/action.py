"""Erases people from the console's own tables."""

from typing import Final

from sqlalchemy import Text, func, update
from sqlalchemy.dialects.postgresql import ARRAY
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.erasure import dead_letters
from shared.audit.entry import ERASED_TEXT
from shared.audit.hashes import get_staff_key, hash_person_id
from shared.audit.schema import AUDIT
from shared.common.clock import Clock
from shared.contracts.staff.erasure import ERASE_ACTION, FORCED_ERASE_ACTION
from shared.db.conditions import one_of
from shared.db.unit_of_work import UnitOfWork
from shared.platform.erasure.eraser import DeleteRows
from shared.platform.subject_access import DataSubject

_PAIR: Final = 2


async def erase_people(clock: Clock, uow: UnitOfWork, subject: DataSubject, delete_rows: DeleteRows) -> None:
    """Delete people's dead letters, and blank the reasons in audit entries about them, which are free text."""
    connection, vpd = uow.connection, subject.vpd
    letter_ids = await dead_letters.find_erased_letters(connection, subject, clock.today())
    await dead_letters.delete_letters(connection, vpd, letter_ids)
    await dead_letters.remove_mentions(connection, subject)
    await _erase_from_trail(connection, subject)
    await delete_rows(subject)


async def _erase_from_trail(connection: AsyncConnection, subject: DataSubject) -> None:
    """Leave who did what to which hashes. An entry about many people keeps its reason, which is about none of them."""
    key = await get_staff_key(connection, subject.vpd)
    hashes = [hash_person_id(key, subject.vpd, person_id) for person_id in subject.person_ids]
    is_theirs = (AUDIT.c.vpd == subject.vpd) & AUDIT.c.people.overlap(hashes)
    is_personal = AUDIT.c.people.contained_by(hashes) | (
        (AUDIT.c.subject == "") & (func.cardinality(AUDIT.c.people) == _PAIR)
    )
    is_erasure = AUDIT.c.action.in_((ERASE_ACTION, FORCED_ERASE_ACTION)) & (AUDIT.c.outcome == "done")
    has_reason = AUDIT.c.why.not_in(("", ERASED_TEXT)) & ~is_erasure
    await connection.execute(dead_letters.ALLOW_ERASING)
    await connection.execute(update(AUDIT).where(is_theirs, is_personal, has_reason).values(why=ERASED_TEXT))
    is_key = func.string_to_array(AUDIT.c.key, " ", type_=ARRAY(Text)).overlap(list(subject.person_ids))
    is_named = is_key | one_of(AUDIT.c.details["person_id"].astext, subject.person_ids)
    is_filed = is_theirs & AUDIT.c.history.in_(("records", "decisions")) & is_named
    await connection.execute(update(AUDIT).where(is_filed).values(history="", key="", verb="", details={}))
