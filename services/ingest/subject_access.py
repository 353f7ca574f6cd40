"""The personal data that ``ingest`` stores, for the subject access export. Archived files are not searched."""

from typing import Final

from services.ingest.schema import MENTIONS, MOODLE_COMPLETIONS, REPORTED, ROSTER
from shared.platform.subject_access import KEPT_INDEFINITELY, PersonalDataTable, by_idnumber, by_person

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
        MOODLE_COMPLETIONS, "course completions read from Moodle", KEPT_INDEFINITELY, by_idnumber(MOODLE_COMPLETIONS)
    ),
)
