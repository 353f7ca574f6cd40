"""The personal data that ``competency`` stores, for the subject access export."""

from typing import Final

from sqlalchemy import ColumnElement

from services.competency.schema import (
    ANSWERS,
    DECISIONS,
    DELETIONS,
    DIFFERENCES,
    FACTS,
    HOLDINGS,
    PEOPLE,
    REDERIVE_QUEUE,
    STAFF,
    UPLOADS,
)
from shared.platform.subject_access import (
    KEPT_INDEFINITELY,
    KEPT_WHILE_CURRENT,
    DataSubject,
    PersonalDataTable,
    by_deleted_key,
    by_owner,
    by_person,
)

_FACTS_DESCRIPTION: Final = (
    "what ESR and the LMS said of the person's learning, each fact with the file and line that said it last"
)


def _matches_person(who: DataSubject) -> ColumnElement[bool]:
    return (STAFF.c.person_id == who.person_id) | (STAFF.c.human == who.person_id)


PERSONAL_DATA: Final = (
    PersonalDataTable(FACTS, _FACTS_DESCRIPTION, KEPT_INDEFINITELY, by_owner(FACTS)),
    PersonalDataTable(DELETIONS, "facts that were taken back", KEPT_INDEFINITELY, by_deleted_key(DELETIONS, FACTS)),
    PersonalDataTable(PEOPLE, "what the person is, as far as learning needs it", KEPT_WHILE_CURRENT, by_person(PEOPLE)),
    PersonalDataTable(
        DECISIONS, "what each piece of learning was taken for, and why", KEPT_WHILE_CURRENT, by_person(DECISIONS)
    ),
    PersonalDataTable(
        STAFF, "what decides which learning is required of the person", KEPT_WHILE_CURRENT, _matches_person
    ),
    PersonalDataTable(
        HOLDINGS, "what the person has achieved, and until when it is valid", KEPT_WHILE_CURRENT, by_person(HOLDINGS)
    ),
    PersonalDataTable(ANSWERS, "what ESR answered to completions it was sent", KEPT_INDEFINITELY, by_person(ANSWERS)),
    PersonalDataTable(
        DIFFERENCES, "what ESR's last full file shows otherwise", KEPT_WHILE_CURRENT, by_person(DIFFERENCES)
    ),
    PersonalDataTable(
        UPLOADS, "which certifications are yet to be seen in the LMS", "until the LMS shows them", by_person(UPLOADS)
    ),
    PersonalDataTable(
        REDERIVE_QUEUE, "that the person's learning is to be decided on again", "for seconds", by_person(REDERIVE_QUEUE)
    ),
)
