"""Says why a report's rows are skipped, and whether that means that the report is built wrongly. No I/O."""

import re
from collections.abc import Collection
from typing import Final

from shared.lms.finding import Finding
from shared.lms.products.moodle.report import parse_shown_time
from shared.lms.reader_port import ReportRow

_ANY_TRUSTS_IDNUMBER: Final = re.compile(r"[0-9]{3,4}-[0-9]+")

WRONG_ORDER: Final = Finding(
    "report-columns-wrong",
    "The report's columns are in the wrong order. Put the user's ID number, the course's ID number and the time "
    "completed in the positions that lms.moodle.completions.columns gives, counted from 0.",
)
NO_USERS: Final = Finding(
    "report-no-users",
    "The report has completions, but nobody in it has an ID number that starts with the trust's number. Check that "
    "its user column is 'ID number', that no condition leaves out the trust's people, and that their accounts are "
    "linked.",
)
NO_COURSES: Final = Finding(
    "report-no-courses",
    "The report has completions, but none has a course ID number. Check that its course column is 'Course ID number', "
    "and give each course the ID number of its certification.",
)


def find_skip_reason(row: ReportRow, vpd: str) -> str:
    """Return why a row is not one of the trust's completions, or an empty string if it is."""
    if not row.user:
        return "no-user-idnumber"
    if not row.user.startswith(f"{vpd}-"):
        return "other-trust" if _ANY_TRUSTS_IDNUMBER.fullmatch(row.user) else "other-user-idnumber"
    return "" if row.course else "no-course-idnumber"


def has_wrong_order(rows: Collection[ReportRow], vpd: str) -> bool:
    """Whether the course column holds times, or only another column than the user's holds the trust's people."""
    if any(parse_shown_time(course) for course in {row.course for row in rows}):
        return True
    own_idnumber = re.compile(rf"{re.escape(vpd)}-[0-9]+")
    return not has_bridge_users(rows, vpd) and any(
        own_idnumber.fullmatch(cell) for row in rows for cell in (row.course, row.shown)
    )


def has_bridge_users(rows: Collection[ReportRow], vpd: str) -> bool:
    """Whether the user column shows anyone of this trust or another, which proves that it is the right column."""
    return any(row.user.startswith(f"{vpd}-") or _ANY_TRUSTS_IDNUMBER.fullmatch(row.user) for row in rows)


def has_courses(rows: Collection[ReportRow]) -> bool:
    """Whether any row has a course ID number."""
    return any(row.course for row in rows)
