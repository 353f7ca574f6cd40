"""The personal data that ``people`` stores, for the subject access export."""

from typing import Final

from sqlalchemy import ColumnElement, any_, func

from services.people.schema import ACTIONS, DELETIONS, DUPLICATES, FACTS, PEOPLE, REDERIVE_QUEUE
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
    "what ESR and the trust's own lists said, each fact with the file and line that said it last"
)


def _in_pair(who: DataSubject) -> ColumnElement[bool]:
    return (DUPLICATES.c.person_id == who.person_id) | (DUPLICATES.c.other_person_id == who.person_id)


def _is_action_subject(who: DataSubject) -> ColumnElement[bool]:
    return any_(func.string_to_array(ACTIONS.c.subject, " ")) == who.person_id


PERSONAL_DATA: Final = (
    PersonalDataTable(FACTS, _FACTS_DESCRIPTION, KEPT_INDEFINITELY, by_owner(FACTS)),
    PersonalDataTable(DELETIONS, "facts that ESR took back", KEPT_INDEFINITELY, by_deleted_key(DELETIONS, FACTS)),
    PersonalDataTable(
        PEOPLE,
        "what the person is today, worked out from the facts",
        KEPT_WHILE_CURRENT,
        by_person(PEOPLE),
        ("identity",),
    ),
    PersonalDataTable(
        REDERIVE_QUEUE, "that the person is to be worked out again", "for seconds", by_person(REDERIVE_QUEUE)
    ),
    PersonalDataTable(
        DUPLICATES, "records that may be the same human, and what was decided about it", KEPT_INDEFINITELY, _in_pair
    ),
    PersonalDataTable(
        ACTIONS, "what operators decided about the person, when and why", KEPT_INDEFINITELY, _is_action_subject
    ),
)
