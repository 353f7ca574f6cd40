"""The personal data that ``ingest`` stores, for the subject access export. Archived files are not searched."""

from typing import Final

from services.ingest.schema import LMS_ASSIGNMENTS, MENTIONS, MOODLE_COMPLETIONS, REPORTED, ROSTER
from shared.platform.subject_access import (
    KEPT_INDEFINITELY,
    KEPT_WHILE_CURRENT,
    PersonalDataTable,
    by_idnumber,
    by_lms_account,
    by_person,
)

PERSONAL_DATA: Final = (
    PersonalDataTable(ROSTER, "the last ESR file that included the person", KEPT_INDEFINITELY, by_person(ROSTER)),
    PersonalDataTable(
        MENTIONS,
        "files that include the person and have not been accepted yet",
        "until the files are accepted",
        by_person(MENTIONS),
    ),
    PersonalDataTable(
        REPORTED,
        "rows from LMS reports, stored only as a digest",
        "until the row no longer appears in the LMS report",
        by_idnumber(REPORTED),
    ),
    PersonalDataTable(
        LMS_ASSIGNMENTS, "the assignments last read from the LMS", KEPT_WHILE_CURRENT, by_lms_account(LMS_ASSIGNMENTS)
    ),
    PersonalDataTable(
        MOODLE_COMPLETIONS, "course completions read from Moodle", KEPT_INDEFINITELY, by_idnumber(MOODLE_COMPLETIONS)
    ),
)
