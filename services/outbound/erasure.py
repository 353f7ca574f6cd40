"""Erases people from ``outbound``, and says which of them still have work on its way to the LMS or ESR."""

from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.accounts import erased_suspensions
from services.outbound.locks import SYNC_LOCK
from shared.contracts.erasure import AWAITS_SUSPENSION
from shared.db import locks
from shared.db.unit_of_work import UnitOfWork
from shared.platform.erasure.eraser import DeleteRows, ErasurePostponedError
from shared.platform.erasure.findings import Findings
from shared.platform.subject_access import DataSubject


async def inspect(connection: AsyncConnection, subject: DataSubject) -> Findings:
    """Find what would be left undone. After an erasure, nothing would suspend the account or send the completions."""
    findings, params = Findings(), {"vpd": subject.vpd, "people": subject.person_ids}
    for row in await connection.execute(_ACCOUNTS, params):
        if row.is_active and row.holds_for_others:
            findings.refusals[row.person_id] = "their LMS account is in use for a job at another trust on the same site"
        elif row.is_active or row.awaits_suspension:
            findings.waits[row.person_id] = AWAITS_SUSPENSION
    for row in await connection.execute(_COMPLETIONS, params):
        if row.is_written:
            findings.refusals[row.person_id] = "a completion of theirs is in a file that has not been delivered to ESR"
        else:
            findings.waits.setdefault(row.person_id, "a completion of theirs is still on its way to ESR")
    return findings


async def erase_people(uow: UnitOfWork, subject: DataSubject, delete_rows: DeleteRows) -> None:
    """Delete people between two sync passes, with the stored completion files and match candidates that name them."""
    if not await locks.try_lock_for_transaction(uow.connection, locks.make_outbound_key(SYNC_LOCK, subject.vpd)):
        raise ErasurePostponedError("the trust's LMS is being updated")
    await uow.connection.execute(_DROP_FILE_CONTENT, {"vpd": subject.vpd, "people": subject.person_ids})
    await uow.connection.execute(_DROP_CANDIDATES, {"vpd": subject.vpd, "idnumbers": subject.idnumbers})
    await erased_suspensions.remember(uow.connection, subject.vpd, subject.person_ids)
    await delete_rows(subject)


_OWN_ROWS: Final = "vpd = :vpd AND person_id = ANY(CAST(:people AS text[]))"
_ACCOUNTS: Final = text(f"""
SELECT person_id, person->>'state' IN ('applicant', 'employee', 'non_staff') AS is_active,
    holder = vpd || '-' || person_id AND own_person->>'state' <> person->>'state' AS holds_for_others,
    not_before IS NOT NULL OR NOT CAST(seen->>'suspended' AS boolean) AND NOT lms_suspends AND closes_on IS NOT NULL
        AS awaits_suspension
FROM outbound.accounts WHERE {_OWN_ROWS}
""")  # noqa: S608
_COMPLETIONS: Final = text(f"""
SELECT person_id, bool_or(state = 'written') AS is_written FROM outbound.completions WHERE {_OWN_ROWS}
    AND (state IN ('waiting', 'written', 'sent', 'overdue') OR asked OR (withdrawn OR barred) AND state = 'confirmed')
GROUP BY person_id
""")  # noqa: S608
_DROP_FILE_CONTENT: Final = text(f"""
UPDATE outbound.outfiles SET content = NULL WHERE vpd = :vpd AND announced AND content IS NOT NULL
    AND name IN (SELECT sent_file FROM outbound.items WHERE {_OWN_ROWS})
""")  # noqa: S608
_IS_ERASED_ACCOUNT: Final = "c->>'idnumber' = ANY(CAST(:idnumbers AS text[])) AND c->>'lms_id' <> m.lms_id"
_DROP_CANDIDATES: Final = text(f"""
UPDATE outbound.matches m SET candidates = (
    SELECT COALESCE(jsonb_agg(c), '[]') FROM jsonb_array_elements(m.candidates) c
    WHERE ({_IS_ERASED_ACCOUNT}) IS NOT TRUE)
WHERE m.vpd = :vpd AND EXISTS (SELECT FROM jsonb_array_elements(m.candidates) c WHERE {_IS_ERASED_ACCOUNT})
""")  # noqa: S608
