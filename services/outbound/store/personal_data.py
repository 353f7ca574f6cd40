"""The personal data that ``outbound`` stores, for the subject access export and for erasure."""

from typing import Final

from sqlalchemy import ColumnElement, Table, Text, func, select, text

from services.outbound.store import schema
from services.outbound.store.accounts import account_store
from services.outbound.store.locks import SYNC_LOCK
from shared.db import locks
from shared.db.conditions import one_of
from shared.db.unit_of_work import UnitOfWork
from shared.platform.erasure.eraser import DeleteRows, ErasurePostponedError
from shared.platform.subject_access import (
    KEPT_INDEFINITELY,
    KEPT_WHILE_CURRENT,
    DataSubject,
    PersonalDataTable,
    by_person,
)


def _is_import_state(who: DataSubject) -> ColumnElement[bool]:
    """A linked account's entries are under its own idnumber, which a ``user-key`` entry maps to the bridge's."""
    memory = schema.SITE_MEMORY.alias()
    own_idnumbers = select(func.substr(memory.c.key, len("user-key/") + 1)).where(
        memory.c.vpd == who.vpd,
        memory.c.key.startswith("user-key/"),
        memory.c.said.op("#>>", return_type=Text)(text("'{}'")).in_(who.idnumbers),
    )
    idnumber = func.substr(schema.SITE_MEMORY.c.key, func.strpos(schema.SITE_MEMORY.c.key, "/") + 1)
    return schema.SITE_MEMORY.c.key.startswith("user") & (idnumber.in_(who.idnumbers) | idnumber.in_(own_idnumbers))


def _by_person(table: Table, description: str, retention: str, *excluded_columns: str) -> PersonalDataTable:
    return PersonalDataTable(table, description, retention, by_person(table), excluded_columns)


PERSONAL_DATA: Final = (
    _by_person(schema.ACCOUNTS, "the person's LMS account, as it should be and as it currently is", KEPT_WHILE_CURRENT),
    _by_person(schema.EARLIER_VALUES, "LMS values that the bridge overwrote", KEPT_INDEFINITELY, "value"),
    _by_person(schema.PLAN_ITEMS, "changes that the latest go-live plan lists", KEPT_WHILE_CURRENT, "before"),
    _by_person(
        schema.SUSPENSION_APPROVALS,
        "the leaving date for which the account's suspension was approved in advance",
        KEPT_WHILE_CURRENT,
    ),
    _by_person(schema.HELD_CHANGES, "changes that wait for approval", KEPT_WHILE_CURRENT),
    _by_person(schema.HELD_SURGES, "updates, completions and removals that wait for approval", KEPT_WHILE_CURRENT),
    _by_person(schema.DELIVERIES, "training sent to the LMS", KEPT_WHILE_CURRENT),
    _by_person(schema.TRAINING_HISTORY, "training completed in the LMS", KEPT_WHILE_CURRENT),
    _by_person(schema.OBSERVED_ACCOUNTS, "the account as last read from the LMS", KEPT_WHILE_CURRENT),
    _by_person(schema.OBSERVED_TRAINING, "training as last read from the LMS", KEPT_WHILE_CURRENT),
    _by_person(schema.DIFFERENCES, "how the LMS differs from what it should hold", KEPT_WHILE_CURRENT),
    _by_person(schema.ACCEPTED_DIFFERENCES, "differences that an operator has accepted", KEPT_WHILE_CURRENT),
    _by_person(schema.SUSPECTED_ECHOES, "training that may have been sent back to ESR in error", KEPT_INDEFINITELY),
    _by_person(schema.COMPLETIONS, "training to be reported to ESR", KEPT_WHILE_CURRENT),
    _by_person(schema.ITEMS, "each record sent to ESR, exactly as sent", KEPT_INDEFINITELY),
    _by_person(schema.MIRRORS, "completions that ESR already has from another source", KEPT_INDEFINITELY),
    _by_person(schema.ESR_RECORDS, "ESR's records of the competences that were sent to it", KEPT_INDEFINITELY),
    # The candidates are other LMS accounts, which may belong to other people.
    _by_person(
        schema.MATCHES, "how the person's account was matched", KEPT_INDEFINITELY, "candidates", "evidence", "excluded"
    ),
    _by_person(
        schema.UNMATCHED_ACCOUNTS, "LMS accounts that may have been the person's", KEPT_WHILE_CURRENT, "account"
    ),
    PersonalDataTable(
        schema.DECISIONS,
        "decisions about the account, made by rules and operators",
        KEPT_INDEFINITELY,
        lambda who: one_of(schema.DECISIONS.c.subject, who.person_ids),
        ("details",),
    ),
    PersonalDataTable(
        schema.SITE_MEMORY,
        "when the person's row for Totara's HR Import last changed, and a digest of it",
        KEPT_WHILE_CURRENT,
        _is_import_state,
    ),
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
