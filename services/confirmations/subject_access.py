"""The personal data that ``confirmations`` stores, for the subject access export and for erasure."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from sqlalchemy import ColumnElement, Select, Table, select, tuple_, update

from services.confirmations.locks import lock_trusts
from services.confirmations.schema import ANSWERS, COMPLETIONS, DIFFERENCES, FILE_ANSWERS, FINDINGS, ITEMS
from shared.db.conditions import one_of
from shared.platform.subject_access import (
    KEPT_INDEFINITELY,
    KEPT_WHILE_CURRENT,
    DataSubject,
    PersonalDataTable,
    by_person,
)

if TYPE_CHECKING:  # slow to import, and the status of a folder does not need them
    from shared.db.unit_of_work import UnitOfWork
    from shared.platform.erasure.eraser import DeleteRows


def _select_items(who: DataSubject, *columns: str) -> Select[Any]:
    return select(*ITEMS.c[columns]).where(ITEMS.c.vpd == who.vpd, one_of(ITEMS.c.person_id, who.person_ids))


def _shares(table: Table, column: str, who: DataSubject) -> ColumnElement[bool]:
    """Match rows that have the same value in a column as one of the person's items."""
    return table.c[column].in_(_select_items(who, column)) & (table.c[column] != "")


def _matches_confirmations(who: DataSubject) -> ColumnElement[bool]:
    """Match confirmations by person ID, or by reference or employee number if they have none."""
    unnamed = (ANSWERS.c.person_id == "") & (
        _shares(ANSWERS, "reference", who) | _shares(ANSWERS, "employee_number", who)
    )
    return (ANSWERS.c.vpd == who.vpd) & ((one_of(ANSWERS.c.person_id, who.person_ids)) | unnamed)


def _matches_findings(who: DataSubject) -> ColumnElement[bool]:
    """Match findings by reference, or by their line if they have none, because they do not name a person."""
    lines = select(ANSWERS.c.file, ANSWERS.c.line).where(_matches_confirmations(who), ANSWERS.c.reference == "")
    return _shares(FINDINGS, "reference", who) | tuple_(FINDINGS.c.file, FINDINGS.c.line).in_(lines)


def _matches_summaries(who: DataSubject) -> ColumnElement[bool]:
    """Match the summaries whose text is the reason why one of the person's items was rejected."""
    lines = _select_items(who, "answer_file", "answer_line").where(ITEMS.c.state == "rejected")
    return tuple_(FILE_ANSWERS.c.file, FILE_ANSWERS.c.line).in_(lines) & (FILE_ANSWERS.c.message_text != "")


async def erase(uow: UnitOfWork, who: DataSubject, delete_rows: DeleteRows) -> None:
    """Delete people's rows. A summary also settles other people's items, so it loses only its text."""
    await lock_trusts(uow.connection, [who.vpd])
    summaries = update(FILE_ANSWERS).where(FILE_ANSWERS.c.vpd == who.vpd, _shares(FILE_ANSWERS, "sent_file", who))
    await uow.connection.execute(summaries.values(message_text=""))
    await delete_rows(who)


PERSONAL_DATA: Final = (
    PersonalDataTable(COMPLETIONS, "completions to be reported to ESR", KEPT_INDEFINITELY, by_person(COMPLETIONS)),
    PersonalDataTable(ITEMS, "each record sent to ESR, and its outcome", KEPT_INDEFINITELY, by_person(ITEMS)),
    PersonalDataTable(ANSWERS, "ESR's confirmations of these records", KEPT_INDEFINITELY, _matches_confirmations),
    PersonalDataTable(FINDINGS, "ESR confirmations that could not be matched", KEPT_INDEFINITELY, _matches_findings),
    PersonalDataTable(DIFFERENCES, "differences found in ESR's full files", KEPT_WHILE_CURRENT, by_person(DIFFERENCES)),
    PersonalDataTable(
        FILE_ANSWERS, "ESR's reasons for rejecting whole files", KEPT_INDEFINITELY, _matches_summaries, is_shared=True
    ),
)
