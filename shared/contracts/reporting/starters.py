"""HTTP contract for starters.

``console`` asks ``people`` for the starts that it has not published and ``outbound`` for the accounts, and passes both
to ``competency``, which builds the report.
"""

from datetime import date, timedelta
from typing import Annotated, Final, Literal, Self

from pydantic import Field, model_validator

from shared.contracts.base import STORABLE, TRUST, Counts, Identifier, RequestModel, ResponseModel
from shared.contracts.choices import MAX_COMPLIANCE_ROWS
from shared.contracts.operation import Audit, Operation
from shared.contracts.personal import PERSONAL
from shared.contracts.reporting.requirement_source import SourceStatus
from shared.contracts.rights import Right
from shared.contracts.staff.post_gaps import PostGaps

EARLIEST_DAY: Final = date(1948, 1, 1)
LATEST_DAY: Final = date(2199, 12, 31)
DEFAULT_WEEKS: Final = 8
RENEWAL_DAYS: Final = 90
"""Training that has at most this many days left is renewed, not repeated."""
ASSUMED_MINUTES: Final = 60
"""How long training without a duration is taken to last, in every estimate of the hours saved."""

INDUCTION_DAYS: Final = 90
"""Training within this many days of the first day, before or after it, can count as repeated."""

PeriodDay = Annotated[date, Field(ge=EARLIEST_DAY, le=LATEST_DAY)]

AccountStatus = Literal[
    "ready", "unverified", "waiting", "refused", "needs_decision", "suspended", "cannot_sign_in", "other_trust",
    "on_first_day", "left", "unknown",
]  # fmt: skip
BLOCKED_ACCOUNTS: Final[tuple[AccountStatus, ...]] = ("refused", "needs_decision", "suspended", "cannot_sign_in")
"""The statuses in which a starter cannot sign in until someone acts."""
TrainingResult = Literal["accepted", "not_required", "not_accepted", "expired", "undated", "undefined"]
Gap = Literal["none_brought", "not_accepted", "expired", "other_level", "incomplete"]


def resolve_period(first: date | None, last: date | None, today: date) -> tuple[date, date]:
    """Fill in a period's missing days. A period that ends before today is as long as the default one."""
    span = timedelta(weeks=DEFAULT_WEEKS, days=-1)
    first = first or (max(last - span, EARLIEST_DAY) if last and last < today else today)
    return first, last or min(first + span, LATEST_DAY)


class PeriodQuery(RequestModel):
    """The first and last start date."""

    first: PeriodDay
    last: PeriodDay

    @model_validator(mode="after")
    def _check_order(self) -> Self:
        if self.last < self.first:
            raise ValueError("'last' is before 'first'")
        return self


class OtherStartsQuery(PeriodQuery):
    """Names and e-mail addresses need ``reveal``."""

    reveal: bool = False


class StartersQuery(RequestModel):
    """The period, and the page of starters to list. The totals always cover the whole period."""

    first: PeriodDay | None = Field(default=None, description="Defaults to today.")
    last: PeriodDay | None = Field(default=None, description=f"Defaults to {DEFAULT_WEEKS} weeks from the first day.")
    within: str = Field(
        default="",
        max_length=4000,
        pattern=STORABLE,
        description="Organisation IDs, separated by commas. Each includes those beneath it.",
    )
    offset: int = Field(default=0, ge=0, le=MAX_COMPLIANCE_ROWS)
    limit: int = Field(default=MAX_COMPLIANCE_ROWS, ge=0, le=MAX_COMPLIANCE_ROWS)


class OtherStart(ResponseModel):
    """A person as they are on a first day that their present state does not show.

    The fields are those of the events' ``Person``. ``state`` is ``leaver`` if ESR has sent no record of that day.
    """

    person_id: Identifier
    state: Literal["employee", "non_staff", "leaver"]
    hire_date: PeriodDay
    same_as: Identifier = ""
    kind: str = ""
    is_placement: bool = False
    has_left: bool = False
    employee_number: str = ""
    first_name: str = ""
    preferred_name: str = ""
    last_name: str = ""
    email: str = ""
    position_id: str = ""
    position_name: str = ""
    organisation_id: str = ""
    organisation_name: str = ""
    staff_group: str = ""
    job_role: str = ""
    assignment_category: str = ""
    manager_person_id: Identifier = ""


class ReportRequest(PeriodQuery):
    """A query, with what the other services know. ``accounts`` is null if ``outbound`` did not respond."""

    within: list[str] = Field(default_factory=list)
    offset: int = Field(default=0, ge=0)
    limit: int = Field(default=MAX_COMPLIANCE_ROWS, ge=0)
    reveal: bool = False
    other_starts: list[OtherStart] = Field(default_factory=list, fail_fast=True)
    accounts: dict[str, AccountStatus] | None = None
    attention_first: bool = False
    """Whether to list first those whose account is blocked, then those with training to do. Otherwise by day."""


class BroughtTraining(ResponseModel):
    """The best record of one competence from before the first day. ``repeated_on`` is set if it was done again."""

    title: str
    achieved_on: date | None
    expires_on: date | None
    result: TrainingResult
    repeated_on: date | None


class NeededTraining(ResponseModel):
    """A requirement that is not met on the first day. ``done_on`` is set if it has been met since."""

    title: str
    gap: Gap
    done_on: date | None


class Starter(ResponseModel):
    """A person's start. The names and e-mail addresses are omitted unless revealed."""

    person_id: str
    name: str = ""
    email: str = ""
    manager_name: str = ""
    manager_email: str = ""
    manager_person_id: str
    employee_number: str
    starts_on: date | None
    kind: Literal["employee", "non_staff", "placement"]
    organisation_id: str
    organisation: str
    staff_group: str
    job_role: str
    account: AccountStatus
    required: int
    brought: list[BroughtTraining]
    met: list[str]
    """The requirements that are met on the first day."""
    needed: list[NeededTraining]


class SubjectTotal(ResponseModel):
    """One requirement, counted in starters. ``to_book`` leaves out those who have met it since, or have left."""

    subject: str
    title: str
    required: int
    met: int
    needed: int
    to_book: int
    transferred: int
    hours_saved: float | None


class DayTotal(ResponseModel):
    """The starters of one day, and the places that are still to book for them, by the requirement's title."""

    day: date
    starters: int
    to_book: Counts


class StarterFigures(ResponseModel):
    """The period's totals; see docs/reference/compliance.md. ``fully_trained`` is out of ``with_requirements``."""

    starters: int
    to_start: int
    left: int
    post_unknown: int
    with_requirements: int
    fully_trained: int
    percent: float | None
    records_transferred: int
    records_not_accepted: int
    records_expired: int
    repeated: int
    hours_saved: float | None
    without_duration: list[str]
    accounts: Counts


class StartersReport(ResponseModel):
    """The starters of a period. ``undated`` lists up to ``limit`` applicants whose start date is missing or past."""

    today: date
    first: date
    last: date
    figures: StarterFigures
    subjects: list[SubjectTotal]
    days: list[DayTotal]
    starters: Annotated[list[Starter], PERSONAL] = Field(default_factory=list)
    undated_total: int
    undated: Annotated[list[Starter], PERSONAL] = Field(default_factory=list)
    post_gaps: PostGaps = Field(default_factory=PostGaps)
    requirements: SourceStatus = Field(default_factory=SourceStatus)


_PATH: Final = f"{TRUST}/starters"
_ACTION: Final = "revealed names of starters"
_AUDIT: Final = Audit(_ACTION, "{first} to {last}", only_if="reveal", is_view=True)

LIST_OTHER_STARTS: Final = Operation("people", "GET", _PATH, OtherStartsQuery, list[OtherStart], _AUDIT, slow=True)
LIST_ACCOUNTS: Final = Operation("outbound", "GET", f"{_PATH}/accounts", PeriodQuery, dict[str, AccountStatus])
BUILD_REPORT: Final = Operation("competency", "POST", f"{_PATH}/report", ReportRequest, StartersReport, _AUDIT)
GET_STARTERS: Final = Operation("console", "GET", _PATH, StartersQuery, StartersReport, slow=True, right=Right.REPORTS)
GET_NAMED_STARTERS: Final = Operation(
    "console",
    "GET",
    f"{_PATH}/names",
    StartersQuery,
    StartersReport,
    Audit(_ACTION, "{first} to {last}"),
    slow=True,
    right=Right.NAMED_LISTS,
)
