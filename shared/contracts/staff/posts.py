"""HTTP contract of ``people``: how well a staff list or GO feed covers the people in ESR's feed."""

from typing import Final

from shared.contracts.base import TRUST, ResponseModel
from shared.contracts.operation import Operation
from shared.contracts.rights import Right
from shared.contracts.staff.people import LimitQuery


class UnmatchedRow(ResponseModel):
    """A row with an employee number that nobody has in ESR's feed, or that several people have."""

    file: str
    line: int
    employee_number: str


class UnlistedPerson(ResponseModel):
    """An employee without a row. They keep any posts from an earlier list."""

    person_id: str
    employee_number: str


class PostCoverage(ResponseModel):
    """What could not be joined. Each list has the first ``limit`` of its count."""

    employee_count: int
    unmatched_row_count: int
    unmatched_rows: list[UnmatchedRow]
    unmatched_manager_count: int
    unmatched_managers: list[UnmatchedRow]
    """Employees' rows whose manager is unknown or has left, with the manager's number."""
    unlisted_count: int
    unlisted: list[UnlistedPerson]
    overdue_count: int = 0
    """How many of the unlisted were hired before the newest file, which should therefore have had them."""


GET_POST_COVERAGE: Final = Operation(
    "people", "GET", f"{TRUST}/post-coverage", LimitQuery, PostCoverage, right=Right.PERSON, since="0.4.0"
)
