"""Erases what deleting a person's own rows would leave."""

from typing import Final

from sqlalchemy import text

from services.outbound.store.accounts import account_store
from services.outbound.store.locks import SYNC_LOCK
from shared.db import locks
from shared.db.unit_of_work import UnitOfWork
from shared.platform.erasure.eraser import DeleteRows, ErasurePostponedError
from shared.platform.subject_access import (
    DataSubject,
)


async def erase_people(uow: UnitOfWork, subject: DataSubject, delete_rows: DeleteRows) -> None:
    """Delete people between two sync passes, with the stored completion files and match candidates that name them."""
    if not await locks.try_lock_for_transaction(uow.connection, locks.make_outbound_key(SYNC_LOCK, subject.vpd)):
        raise ErasurePostponedError("the trust's LMS is being updated")
    await uow.connection.execute(_DROP_FILE_CONTENT, {"vpd": subject.vpd, "people": subject.person_ids})
    await uow.connection.execute(_DROP_CANDIDATES, {"vpd": subject.vpd, "idnumbers": subject.idnumbers})
    await account_store.remember_erased_suspensions(uow.connection, subject.vpd, subject.person_ids)
    await delete_rows(subject)


_DROP_FILE_CONTENT: Final = text("""
UPDATE outbound.outfiles SET content = NULL WHERE vpd = :vpd AND announced AND content IS NOT NULL
    AND name IN (SELECT sent_file FROM outbound.items WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[])))
""")
_IS_ERASED_ACCOUNT: Final = "c->>'idnumber' = ANY(CAST(:idnumbers AS text[])) AND c->>'lms_id' <> m.lms_id"
_DROP_CANDIDATES: Final = text(f"""
UPDATE outbound.matches m SET candidates = (
    SELECT COALESCE(jsonb_agg(c), '[]') FROM jsonb_array_elements(m.candidates) c
    WHERE ({_IS_ERASED_ACCOUNT}) IS NOT TRUE)
WHERE m.vpd = :vpd AND EXISTS (SELECT FROM jsonb_array_elements(m.candidates) c WHERE {_IS_ERASED_ACCOUNT})
""")
