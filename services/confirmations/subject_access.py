"""The personal data that ``confirmations`` stores, for the subject access export."""

from collections.abc import Callable
from typing import Final

from sqlalchemy import ColumnElement, Table, select

from services.confirmations.schema import ANSWERS, COMPLETIONS, DIFFERENCES, FINDINGS, ITEMS
from shared.db.conditions import one_of
from shared.platform.subject_access import (
    KEPT_INDEFINITELY,
    KEPT_WHILE_CURRENT,
    DataSubject,
    PersonalDataTable,
    by_person,
)


def _by_reference(table: Table) -> Callable[[DataSubject], ColumnElement[bool]]:
    """Match rows by the person's references, because findings do not name a person."""

    def matches(who: DataSubject) -> ColumnElement[bool]:
        references = select(ITEMS.c.reference).where(ITEMS.c.vpd == who.vpd, one_of(ITEMS.c.person_id, who.person_ids))
        return table.c.reference.in_(references) & (table.c.reference != "")

    return matches


def _matches_confirmations(who: DataSubject) -> ColumnElement[bool]:
    """Match confirmations by person ID, or by reference if they do not name a person."""
    unnamed = (ANSWERS.c.person_id == "") & _by_reference(ANSWERS)(who)
    return (ANSWERS.c.vpd == who.vpd) & ((one_of(ANSWERS.c.person_id, who.person_ids)) | unnamed)


PERSONAL_DATA: Final = (
    PersonalDataTable(COMPLETIONS, "completions to be reported to ESR", KEPT_INDEFINITELY, by_person(COMPLETIONS)),
    PersonalDataTable(ITEMS, "each record sent to ESR, and its outcome", KEPT_INDEFINITELY, by_person(ITEMS)),
    PersonalDataTable(ANSWERS, "ESR's confirmations of these records", KEPT_INDEFINITELY, _matches_confirmations),
    PersonalDataTable(
        FINDINGS, "ESR confirmations that could not be matched", KEPT_INDEFINITELY, _by_reference(FINDINGS)
    ),
    PersonalDataTable(DIFFERENCES, "differences found in ESR's full files", KEPT_WHILE_CURRENT, by_person(DIFFERENCES)),
)
