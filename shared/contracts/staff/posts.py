"""HTTP contract of ``people``: how well a staff list or GO feed covers the people in ESR's feed."""

from typing import Annotated, Final

from pydantic import Field

from shared.common.person_numbers import NumberKind
from shared.contracts.base import TRUST, ResponseModel
from shared.contracts.operation import Operation
from shared.contracts.personal import Identifies
from shared.contracts.rights import Right
from shared.contracts.staff.people import LimitQuery


class UnmatchedRow(ResponseModel):
    """A row that cannot be used as it is, and the employee number concerned."""

    file: str
    line: int
    employee_number: Annotated[str, Identifies(NumberKind.EMPLOYEE)]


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
    circular_row_count: int = 0
    circular_rows: list[UnmatchedRow] = Field(default_factory=list)
    """The rows of employees who manage each other in a circle."""
    self_managed_row_count: int = 0
    self_managed_rows: list[UnmatchedRow] = Field(default_factory=list)
    """The rows of employees who are their own manager."""


GET_POST_COVERAGE: Final = Operation(
    "people", "GET", f"{TRUST}/post-coverage", LimitQuery, PostCoverage, right=Right.PERSON
)
