"""HTTP contract of ``competency`` for the steps from the LMS's compliance figure to the bridge's."""

from datetime import date
from typing import Annotated, Final, Literal, NamedTuple

from pydantic import Field

from shared.contracts.base import TRUST, ResponseModel, Timestamp
from shared.contracts.choices import MAX_COMPLIANCE_ROWS
from shared.contracts.operation import Audit, Operation
from shared.contracts.personal import PERSONAL
from shared.contracts.reporting.compliance import ComplianceReport, PeopleFilter
from shared.contracts.rights import Right
from shared.formats.spreadsheets import Sheet

Cause = Literal[
    "no_person", "not_staff", "left_out", "unmapped", "exempt", "bridge_made", "dismissed", "counted_once",
    "not_required", "no_account", "suspended", "not_assigned", "several_subjects", "other_expiry", "not_written",
    "other_training", "one_way", "incomplete", "not_received", "not_counted",
]  # fmt: skip


class CauseText(NamedTuple):
    """How reports name and explain a cause."""

    label: str
    meaning: str


CAUSES: Final[dict[Cause, CauseText]] = {
    "no_person": CauseText("Account without a person", "The account is not linked to anyone in ESR."),
    "not_staff": CauseText("Not current staff", "The person has left, has yet to start or is out of scope."),
    "left_out": CauseText("Left out", "Your settings leave out people on a long absence, or new starters."),
    "unmapped": CauseText("Unmapped", "The certification or course is not mapped to a competence."),
    "exempt": CauseText("Exempt", "The person has an exemption in the bridge."),
    "bridge_made": CauseText("Assigned by the bridge", "It was assigned only to record training."),
    "dismissed": CauseText("Dismissed in the LMS", "An administrator dismissed it, or only its record is left."),
    "counted_once": CauseText("Counted once", "Another assignment or a higher level covers the same requirement."),
    "not_required": CauseText("Not required", "The LMS assigns it, but your rules and ESR do not require it."),
    "no_account": CauseText(
        "No account, or nothing assigned",
        "At the last read, no account that was linked to the person had an assignment. "
        "Training that was assigned since then shows after tonight's read, or after a resync.",
    ),
    "suspended": CauseText("Suspended account", "The person is current staff, but their account is suspended."),
    "not_assigned": CauseText("Not assigned", "Your rules or ESR require it, but no mapped assignment does."),
    "several_subjects": CauseText("Several subjects in one", "One assignment stands for several requirements."),
    "other_expiry": CauseText("Other expiry", "Both have the training, but it has expired in only one."),
    "not_written": CauseText("Not yet written", "Valid training has not reached the LMS. The person's page says why."),
    "other_training": CauseText("Met by other training", "No mapping writes the training to this certification."),
    "one_way": CauseText("Completion gives no competence", "Its mapping is 'to-lms', or ESR lacks the competence."),
    "incomplete": CauseText("Only part is done", "The requirement needs further training as well."),
    "not_received": CauseText("Completion not received", "It is still to be read from the LMS, or is a failed record."),
    "not_counted": CauseText(
        "Completion not counted",
        "It is in doubt, recalled, or a copy of training that does not count. The person's page says which.",
    ),
}


class ComparisonQuery(PeopleFilter):
    """The people to compare, and the rows to return. Revealing names is audited."""

    cause: Cause | None = Field(default=None, description="List only the rows with this cause.")
    offset: int = Field(default=0, ge=0, le=MAX_COMPLIANCE_ROWS, description="The number of rows to skip.")
    limit: int = Field(default=1000, ge=0, le=MAX_COMPLIANCE_ROWS)
    reveal: bool = False


class ComparedFigure(ResponseModel):
    """A figure. ``percent`` is null if nothing is required."""

    required: int
    valid: int
    percent: float | None


class ComparisonStep(ResponseModel):
    """What one cause adds to the requirements and to the valid ones, and the percentage after it."""

    cause: str
    label: str
    meaning: str
    people: int
    required: int
    valid: int
    percent: float | None


class ComparisonRow(ResponseModel):
    """One person's part of a step. ``name`` is empty unless revealed."""

    cause: str
    person_id: str
    lms_user_id: str
    name: str
    employee_number: str
    organisation: str
    assignment: str
    requirement: str
    required: int
    valid: int
    due_on: date | None
    lms_expires_on: date | None
    expires_on: date | None


class LmsComparison(ComplianceReport):
    """``lms`` plus the steps is ``bridge``. Until the LMS is read, it is null. ``rows`` are some of ``total``."""

    read_at: Timestamp | None
    lms: ComparedFigure | None
    bridge: ComparedFigure
    steps: list[ComparisonStep]
    total: int
    rows: Annotated[list[ComparisonRow], PERSONAL] = Field(default_factory=list)


COMPARE_WITH_LMS: Final = Operation(
    "competency",
    "GET",
    f"{TRUST}/compliance/differences",
    ComparisonQuery,
    LmsComparison,
    Audit("revealed names in a compliance list", "differences", only_if="reveal"),
    slow=True,
    right=Right.REPORTS,
    reveal_right=Right.NAMED_LISTS,
)

_ROW_HEADINGS: Final = {
    "name": "Name", "employee_number": "Employee number", "person_id": "Person ID", "lms_user_id": "LMS user ID",
    "organisation": "Organisation", "assignment": "In the LMS", "requirement": "Requirement", "required": "Required",
    "valid": "Valid", "due_on": "Due on", "lms_expires_on": "Expires in the LMS", "expires_on": "Expires in the bridge",
}  # fmt: skip


def tabulate_steps(report: LmsComparison) -> Sheet:
    """Return both figures with the steps between them."""
    rows: list[list[object]] = []
    if report.lms:
        rows.append(["The LMS's figure", None, report.lms.required, report.lms.valid, report.lms.percent, ""])
    rows += [[step.label, step.people, step.required, step.valid, step.percent, step.meaning] for step in report.steps]
    rows.append(["The bridge's figure", None, report.bridge.required, report.bridge.valid, report.bridge.percent, ""])
    return Sheet("Causes", ["Cause", "People", "Required", "Valid", "Valid, %", "Meaning"], rows)


def tabulate_rows(report: LmsComparison) -> Sheet:
    """Return the people behind the steps."""
    labels = {step.cause: step.label for step in report.steps}
    rows = [[labels[row.cause], *(getattr(row, field) for field in _ROW_HEADINGS)] for row in report.rows]
    return Sheet("People", ["Cause", *_ROW_HEADINGS.values()], rows)


def build_sheets(report: LmsComparison, *, has_people: bool, is_csv: bool) -> list[Sheet]:
    """Return the sheets of a download. A CSV file has one: the people, or else the causes."""
    tables = [tabulate_steps(report), tabulate_rows(report)] if has_people else [tabulate_steps(report)]
    marked = [report.requirements.mark_table(table) for table in tables]
    if is_csv:
        return marked[-1:]
    return [*marked, Sheet("Rules", ["How this report was made"], [[note] for note in report.notes])]
