"""The personal data that ``outbound`` stores, for the subject access export."""

from typing import Final

from sqlalchemy import ColumnElement, Text, func, select, text

from services.outbound.accounts.match_schema import MATCHES, UNMATCHED_ACCOUNTS
from services.outbound.plan.schema import PLAN_ITEMS
from services.outbound.schema import (
    ACCEPTED_DIFFERENCES,
    ACCOUNTS,
    COMPLETIONS,
    DECISIONS,
    DELIVERIES,
    DIFFERENCES,
    EARLIER_VALUES,
    ITEMS,
    MIRRORS,
    OBSERVED_ACCOUNTS,
    OBSERVED_TRAINING,
    SITE_MEMORY,
    SUSPECTED_ECHOES,
    SUSPENSION_APPROVALS,
    TRAINING_HISTORY,
)
from shared.db.conditions import one_of
from shared.platform.subject_access import (
    KEPT_INDEFINITELY,
    KEPT_WHILE_CURRENT,
    DataSubject,
    PersonalDataTable,
    by_person,
)


def _is_import_state(who: DataSubject) -> ColumnElement[bool]:
    """A linked account's entries are under its own idnumber, which a ``user-key`` entry maps to the bridge's."""
    memory = SITE_MEMORY.alias()
    own_idnumbers = select(func.substr(memory.c.key, len("user-key/") + 1)).where(
        memory.c.vpd == who.vpd,
        memory.c.key.startswith("user-key/"),
        memory.c.said.op("#>>", return_type=Text)(text("'{}'")).in_(who.idnumbers),
    )
    idnumber = func.substr(SITE_MEMORY.c.key, func.strpos(SITE_MEMORY.c.key, "/") + 1)
    return SITE_MEMORY.c.key.startswith("user") & (idnumber.in_(who.idnumbers) | idnumber.in_(own_idnumbers))


PERSONAL_DATA: Final = (
    PersonalDataTable(
        ACCOUNTS,
        "the person's LMS account, as it should be and as it currently is",
        KEPT_WHILE_CURRENT,
        by_person(ACCOUNTS),
    ),
    PersonalDataTable(
        EARLIER_VALUES, "LMS values that the bridge overwrote", KEPT_INDEFINITELY, by_person(EARLIER_VALUES), ("value",)
    ),
    PersonalDataTable(
        PLAN_ITEMS, "changes that the latest go-live plan lists", KEPT_WHILE_CURRENT, by_person(PLAN_ITEMS), ("before",)
    ),
    PersonalDataTable(
        SUSPENSION_APPROVALS,
        "the leaving date for which the account's suspension was approved in advance",
        KEPT_WHILE_CURRENT,
        by_person(SUSPENSION_APPROVALS),
    ),
    PersonalDataTable(DELIVERIES, "training sent to the LMS", KEPT_WHILE_CURRENT, by_person(DELIVERIES)),
    PersonalDataTable(
        TRAINING_HISTORY, "training completed in the LMS", KEPT_WHILE_CURRENT, by_person(TRAINING_HISTORY)
    ),
    PersonalDataTable(
        OBSERVED_ACCOUNTS, "the account as last read from the LMS", KEPT_WHILE_CURRENT, by_person(OBSERVED_ACCOUNTS)
    ),
    PersonalDataTable(
        OBSERVED_TRAINING, "training as last read from the LMS", KEPT_WHILE_CURRENT, by_person(OBSERVED_TRAINING)
    ),
    PersonalDataTable(
        DIFFERENCES, "how the LMS differs from what it should hold", KEPT_WHILE_CURRENT, by_person(DIFFERENCES)
    ),
    PersonalDataTable(
        ACCEPTED_DIFFERENCES,
        "differences that an operator has accepted",
        KEPT_WHILE_CURRENT,
        by_person(ACCEPTED_DIFFERENCES),
    ),
    PersonalDataTable(
        SUSPECTED_ECHOES,
        "training that may have been sent back to ESR in error",
        KEPT_INDEFINITELY,
        by_person(SUSPECTED_ECHOES),
    ),
    PersonalDataTable(COMPLETIONS, "training to be reported to ESR", KEPT_WHILE_CURRENT, by_person(COMPLETIONS)),
    PersonalDataTable(ITEMS, "each record sent to ESR, exactly as sent", KEPT_INDEFINITELY, by_person(ITEMS)),
    PersonalDataTable(
        MIRRORS, "completions that ESR already has from another source", KEPT_INDEFINITELY, by_person(MIRRORS)
    ),
    # The candidates are other LMS accounts, which may belong to other people.
    PersonalDataTable(
        MATCHES,
        "how the person's account was matched",
        KEPT_INDEFINITELY,
        by_person(MATCHES),
        ("candidates", "evidence", "excluded"),
    ),
    PersonalDataTable(
        UNMATCHED_ACCOUNTS,
        "LMS accounts that may have been the person's",
        KEPT_WHILE_CURRENT,
        by_person(UNMATCHED_ACCOUNTS),
        ("account",),
    ),
    PersonalDataTable(
        DECISIONS,
        "decisions about the account, made by rules and operators",
        KEPT_INDEFINITELY,
        lambda who: one_of(DECISIONS.c.subject, who.person_ids),
        ("details",),
    ),
    PersonalDataTable(
        SITE_MEMORY,
        "when the person's row for Totara's HR Import last changed, and a digest of it",
        KEPT_WHILE_CURRENT,
        _is_import_state,
    ),
)
