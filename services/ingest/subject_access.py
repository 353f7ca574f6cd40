"""The personal data that ``ingest`` stores, for the subject access export. Archived files are not searched."""

from typing import Final

from services.ingest.schema import MENTIONS, MOODLE_COMPLETIONS, REPORTED, ROSTER
from shared.platform.subject_access import KEPT_INDEFINITELY, PersonalDataTable, by_idnumber, by_person

PERSONAL_DATA: Final = (
    PersonalDataTable(ROSTER, "the last file of ESR that spoke of the person", KEPT_INDEFINITELY, by_person(ROSTER)),
    PersonalDataTable(
        MENTIONS, "files that speak of the person and are not let in yet", "until they are", by_person(MENTIONS)
    ),
    PersonalDataTable(
        REPORTED,
        "rows of the LMS's reports, of which only a digest is kept",
        "until the LMS's report leaves the row out",
        by_idnumber(REPORTED),
    ),
    PersonalDataTable(
        MOODLE_COMPLETIONS, "course completions read from Moodle", KEPT_INDEFINITELY, by_idnumber(MOODLE_COMPLETIONS)
    ),
)
