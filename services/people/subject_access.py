"""The personal data that ``people`` stores, for the subject access export."""

from typing import Final

from sqlalchemy import ARRAY, ColumnElement, Text, cast, func

from services.people.schema import (
    ACTIONS,
    DELETIONS,
    DUPLICATES,
    FACTS,
    LINKS,
    PEOPLE,
    REDERIVE_QUEUE,
    UNLINKED_PLACEMENTS,
)
from shared.db.conditions import one_of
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
    "data from ESR and the trust's own lists, with the file and line that last supplied each item"
)


def _in_pair(who: DataSubject) -> ColumnElement[bool]:
    return (one_of(DUPLICATES.c.person_id, who.person_ids)) | (one_of(DUPLICATES.c.other_person_id, who.person_ids))


def _is_action_subject(who: DataSubject) -> ColumnElement[bool]:
    return func.string_to_array(ACTIONS.c.subject, " ").bool_op("&&")(cast(list(who.person_ids), ARRAY(Text)))


PERSONAL_DATA: Final = (
    PersonalDataTable(FACTS, _FACTS_DESCRIPTION, KEPT_INDEFINITELY, by_owner(FACTS)),
    PersonalDataTable(DELETIONS, "data that ESR has deleted", KEPT_INDEFINITELY, by_deleted_key(DELETIONS, FACTS)),
    PersonalDataTable(
        PEOPLE,
        "the person's current status, derived from that data",
        KEPT_WHILE_CURRENT,
        by_person(PEOPLE),
        ("identity",),
    ),
    PersonalDataTable(
        REDERIVE_QUEUE,
        "a queue entry to recalculate the person's status",
        "for a few seconds",
        by_person(REDERIVE_QUEUE),
    ),
    PersonalDataTable(
        DUPLICATES, "records that may be the same person, and any decisions about them", KEPT_INDEFINITELY, _in_pair
    ),
    PersonalDataTable(
        LINKS, "records in other trusts that are or may be the same person", KEPT_INDEFINITELY, by_person(LINKS)
    ),
    PersonalDataTable(
        UNLINKED_PLACEMENTS,
        "why a placement is not linked to the employer's record",
        KEPT_WHILE_CURRENT,
        by_person(UNLINKED_PLACEMENTS),
    ),
    PersonalDataTable(
        ACTIONS,
        "decisions about the person and changes of their links to other trusts, with dates and reasons",
        KEPT_INDEFINITELY,
        _is_action_subject,
    ),
)
