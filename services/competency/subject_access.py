"""The personal data that ``competency`` stores, for the subject access export and for erasure."""

from typing import Final

from sqlalchemy import ColumnElement, select

from services.competency.reporting.lms_assignments.store import HISTORY_DAYS
from services.competency.schema import (
    ANSWERS,
    DECISIONS,
    DELETIONS,
    DIFFERENCES,
    EXEMPTIONS,
    FACTS,
    FORMER_NUMBERS,
    HOLDINGS,
    LMS_ASSIGNMENTS,
    MONTH_PEOPLE,
    PEOPLE,
    RECALLED_RECORDS,
    REDERIVE_QUEUE,
    SHARED_UPDATES,
    STAFF,
    SUPERSEDED_RECORDS,
    UPGRADE_QUEUE,
    UPLOADS,
)
from services.competency.training.employee_numbers.store import mark_erased
from services.competency.training.store import people as store
from shared.db.conditions import one_of
from shared.db.unit_of_work import UnitOfWork
from shared.platform.erasure.eraser import DeleteRows
from shared.platform.erasure.screening import ERASED_OUTCOME
from shared.platform.subject_access import (
    KEPT_INDEFINITELY,
    KEPT_WHILE_CURRENT,
    DataSubject,
    PersonalDataTable,
    by_deleted_key,
    by_lms_account,
    by_owner,
    by_person,
)

_FACTS_DESCRIPTION: Final = "training data from ESR and the LMS, with the file and line that last supplied each item"


def _matches_person(who: DataSubject) -> ColumnElement[bool]:
    return (one_of(STAFF.c.person_id, who.person_ids)) | (one_of(STAFF.c.human, who.person_ids))


PERSONAL_DATA: Final = (
    PersonalDataTable(FACTS, _FACTS_DESCRIPTION, KEPT_INDEFINITELY, by_owner(FACTS)),
    PersonalDataTable(
        DELETIONS, "data that was deleted at its source", KEPT_INDEFINITELY, by_deleted_key(DELETIONS, FACTS)
    ),
    PersonalDataTable(PEOPLE, "the person's status, as needed for training", KEPT_WHILE_CURRENT, by_person(PEOPLE)),
    PersonalDataTable(
        DECISIONS, "how each training record was treated, and why", KEPT_WHILE_CURRENT, by_person(DECISIONS)
    ),
    PersonalDataTable(
        STAFF, "details that determine which training the person needs", KEPT_WHILE_CURRENT, _matches_person
    ),
    PersonalDataTable(
        FORMER_NUMBERS, "hashes of earlier employee numbers", KEPT_INDEFINITELY, by_person(FORMER_NUMBERS)
    ),
    PersonalDataTable(
        HOLDINGS, "the person's achievements and their expiry dates", KEPT_WHILE_CURRENT, by_person(HOLDINGS)
    ),
    PersonalDataTable(
        MONTH_PEOPLE, "posts and training on a month's last day", "until the month is counted", by_person(MONTH_PEOPLE)
    ),
    PersonalDataTable(
        LMS_ASSIGNMENTS,
        "the training that the LMS has assigned to the person",
        f"while it is current, and for {HISTORY_DAYS} days after that",
        by_lms_account(LMS_ASSIGNMENTS),
    ),
    PersonalDataTable(
        EXEMPTIONS, "exemptions from required training, with their reasons", KEPT_INDEFINITELY, by_person(EXEMPTIONS)
    ),
    PersonalDataTable(
        ANSWERS, "ESR's confirmations of the completions sent to it", KEPT_INDEFINITELY, by_person(ANSWERS)
    ),
    PersonalDataTable(
        SUPERSEDED_RECORDS,
        "records that ESR need not hold as they were sent",
        KEPT_INDEFINITELY,
        by_person(SUPERSEDED_RECORDS),
    ),
    PersonalDataTable(
        RECALLED_RECORDS, "training that was selected for a recall", KEPT_INDEFINITELY, by_person(RECALLED_RECORDS)
    ),
    PersonalDataTable(
        DIFFERENCES, "differences found in ESR's last full file", KEPT_WHILE_CURRENT, by_person(DIFFERENCES)
    ),
    PersonalDataTable(
        UPLOADS,
        "uploaded certifications that have not yet appeared in the LMS",
        "until they appear in the LMS",
        by_person(UPLOADS),
    ),
    PersonalDataTable(
        REDERIVE_QUEUE,
        "a queue entry to recalculate the person's training",
        "for a few seconds",
        by_person(REDERIVE_QUEUE),
    ),
    PersonalDataTable(
        UPGRADE_QUEUE, "a note to recalculate the person's training", "until an upgrade ends", by_person(UPGRADE_QUEUE)
    ),
    PersonalDataTable(
        SHARED_UPDATES,
        "a note that training on another of the person's records has changed",
        "until the current file is processed",
        by_person(SHARED_UPDATES),
    ),
)


async def erase_people(uow: UnitOfWork, subject: DataSubject, delete_rows: DeleteRows) -> None:
    """Delete people without deriving them again, which would withdraw their training. Their parked lines end here."""
    await store.lock_people(uow.connection, [(subject.vpd, person_id) for person_id in subject.person_ids])
    parked = select(DECISIONS.c.decision["version"]).where(
        DECISIONS.c.vpd == subject.vpd,
        one_of(DECISIONS.c.person_id, subject.person_ids),
        DECISIONS.c.verdict.startswith("parked"),
    )
    for version in await uow.connection.scalars(parked):
        uow.set_outcome(subject.vpd, version["file"], version["line"], ERASED_OUTCOME)
    await mark_erased(uow.connection, subject)
    await delete_rows(subject)
