"""Erases people from the console's own tables."""

from sqlalchemy import ARRAY, Text, cast, func, update

from services.console import store
from services.console.erasure import dead_letters
from services.console.schema import AUDIT_EVENTS
from services.console.search_hashes import hash_staff_number
from shared.common.clock import Clock
from shared.contracts.staff.erasure import ERASE_ACTION, FORCED_ERASE_ACTION
from shared.db.unit_of_work import UnitOfWork
from shared.platform.erasure.eraser import DeleteRows
from shared.platform.subject_access import DataSubject


async def erase_people(clock: Clock, uow: UnitOfWork, subject: DataSubject, delete_rows: DeleteRows) -> None:
    """Delete people's dead letters, and blank the reasons in audit entries about them, which are free text."""
    connection, vpd = uow.connection, subject.vpd
    letter_ids = await dead_letters.find_erased_letters(connection, subject, clock.today())
    await dead_letters.delete_letters(connection, vpd, letter_ids)
    await dead_letters.remove_mentions(connection, subject)
    key = await store.get_staff_key(connection, vpd)
    hashes = [hash_staff_number(key, vpd, person_id) for person_id in subject.person_ids]
    await connection.execute(dead_letters.ALLOW_ERASING)
    entries = update(AUDIT_EVENTS).where(
        AUDIT_EVENTS.c.vpd == vpd,
        AUDIT_EVENTS.c.why.not_in(("", dead_letters.ERASED_REASON)),
        AUDIT_EVENTS.c.deed.not_in((ERASE_ACTION, FORCED_ERASE_ACTION)),
        func.string_to_array(AUDIT_EVENTS.c.subject, " ").bool_op("&&")(cast(hashes, ARRAY(Text))),
    )
    await connection.execute(entries.values(why=dead_letters.ERASED_REASON))
    await delete_rows(subject)
