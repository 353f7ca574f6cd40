"""The record types that LMS and trust files can contain, and the fields of each."""

from dataclasses import dataclass
from typing import Final

FIELDS: Final = (
    "reference",
    "user_idnumber",
    "certification_idnumber",
    "completed_at",
    "expires_on",
    "course_idnumber",
    "method",
)
"""The bridge's field names for a completion."""

WITHDRAWN: Final = "withdrawn"
"""An optional completion field: ``yes`` means that the LMS has withdrawn the completion."""

MANDATORY: Final = FIELDS[:4]


@dataclass(frozen=True, slots=True)
class Subject:
    """The content of a file: the record type of its rows, and that type's fields."""

    record: str
    fields: tuple[str, ...]
    mandatory: tuple[str, ...]
    times: tuple[str, ...]
    """Fields that hold dates or times."""


SUBJECTS: Final = {
    "completions": Subject("completion", (*FIELDS, WITHDRAWN), MANDATORY, ("completed_at", "expires_on")),
    "certifications": Subject(
        "certification",
        (
            "user_idnumber",
            "certification_idnumber",
            "status",
            "renewal",
            "completed_at",
            "expires_on",
            "window_opens_on",
            "course_idnumber",
            "method",
        ),
        ("user_idnumber", "certification_idnumber"),
        ("completed_at", "expires_on", "window_opens_on"),
    ),
    "standings": Subject(
        "certification",
        (
            "user_idnumber",
            "certification_idnumber",
            "status",
            "completed_at",
            "expires_on",
            "window_opens_on",
            "course_idnumber",
            "method",
            "replaces",
            "origin",
            "relisted",
            "basis",
            "uncounted_on",
            "uncounted_basis",
        ),
        ("user_idnumber", "certification_idnumber", "status"),
        ("completed_at", "expires_on", "window_opens_on"),
    ),
    "non_staff": Subject(
        "non_staff",
        (
            "reference",
            "action",
            "kind",
            "first_name",
            "middle_names",
            "last_name",
            "email",
            "date_of_birth",
            "start",
            "end",
            "organisation_id",
            "position_name",
            "employer_vpd",
            "employee_number",
            "absent_columns",
        ),
        ("reference",),
        ("date_of_birth", "start", "end"),
    ),
}

ABSENT_COLUMNS: Final = "absent_columns"
"""The field of a non-staff row that names, separated by spaces, the fields about which it says nothing."""

PLACEMENT_FIELDS: Final = ("employer_vpd", "employee_number")
"""The register's columns for a placement. Lists that have a column such as "Employer" must still be accepted."""

STATUSES: Final = ("assigned", "certified", "window-open", "expired")
"""A person's possible statuses in a certification (Totara's four states)."""

HISTORY: Final = "history"
"""The status of a past completion, as opposed to the current one."""

REMOVED: Final = "removed"
"""The status of a day whose completion was deleted or re-dated. Only the bridge's status files have it."""

GONE: Final = "gone"
"""The status of someone who has left a snapshot report. Only the bridge's status files state it explicitly."""
