"""HTTP contract of ``outbound`` for plan mode: plans, their items, and the approval and rollback of stages."""

from collections.abc import Iterator, Mapping
from typing import Annotated, Any, Final, Literal

from pydantic import Field

from shared.contracts.base import (
    MAX_BIGINT,
    TRUST,
    Counts,
    Identifier,
    Limit,
    NoParameters,
    PersonLabel,
    RequestModel,
    ResponseModel,
    RevealQuery,
    StrictReason,
    Timestamp,
)
from shared.contracts.choices import MAX_ROWS, PlanStage
from shared.contracts.command import Command, Table
from shared.contracts.operation import Audit, Operation
from shared.contracts.rights import Right
from shared.contracts.staff.erasure import LeaversAnswer
from shared.contracts.staff.post_gaps import describe_missing

MAX_POSITION: Final = 2**31 - 1

PlanNumber = Annotated[int, Field(ge=1, le=MAX_BIGINT)]

PlanState = Literal["requested", "matched", "ready", "approved", "stale", "incomplete", "failed"]
"""A plan made for an approval ends as ``approved``, or as ``stale`` or ``incomplete`` if it approved nothing."""

STAGE_LABELS: Final[Mapping[PlanStage, str]] = {
    "accounts": "Accounts",
    "training": "Training to the LMS",
    "completions": "Completions to ESR",
}
"""The stages, in the order in which they are approved."""

KIND_LABELS: Final[Mapping[str, str]] = {
    "link": "Links to existing accounts",
    "question": "Questions to answer",
    "duplicate": "Possible duplicates, who get no account until someone decides",
    "unmatched-account": "Accounts that match nobody",
    "new-account": "New accounts",
    "value": "Changed values",
    "unmatched-idnumber": "Unusual ID numbers, to decide",
    "suspension": "Suspensions",
    "reactivation": "Reactivations",
    "left-open": "Leavers' accounts left open",
    "cannot-log-in": "People who cannot sign in",
    "shared-address": "People who share an e-mail address",
    "hierarchy": "Organisations and positions",
    "job": "Job assignments",
    "certification": "Certifications",
    "evidence": "Evidence",
    "assignment": "Assignments to certifications",
    "reset": "Courses reset for renewal",
    "withdrawal": "Withdrawals",
    "refused": "Would be refused",
    "email": "E-mails from the LMS",
    "esr-row": "Rows for ESR",
    "esr-withdrawal": "Withdrawals from ESR",
    "esr-waiting": "Waiting to be sent",
    "esr-withheld": "Withheld",
    "over-limit": "Over a daily limit, so on hold",
}
"""The kinds of item, in the order in which they are shown."""

MASK: Final = "***"

CANNOT_WITHDRAW_NOTE: Final = "This LMS's driver cannot withdraw training, so a rollback leaves training in the LMS."


class StageApproval(StrictReason):
    """A request to approve a stage, for everyone or for an organisation, by ID or name, and those beneath it."""

    stage: PlanStage
    organisation: Identifier = ""
    plan: PlanNumber | None = Field(
        default=None, description="The plan that was reviewed. Default: the latest that someone asked for."
    )


class StageRollback(StrictReason):
    """A request to reverse what was written under a stage."""

    stage: PlanStage


class PlanQuery(RequestModel):
    """Limits the counts to an organisation, by ID or name, and those beneath it."""

    organisation: Identifier = ""


class PlanItemQuery(RevealQuery):
    """Query parameters for a page of items. ``after`` is the last item's ``position``."""

    stage: PlanStage | None = None
    kind: Identifier = ""
    organisation: Identifier = ""
    after: int = Field(default=0, ge=0, le=MAX_POSITION)
    limit: Limit = MAX_ROWS


class Plan(ResponseModel):
    """What the bridge would do. ``counts`` are by stage and kind, and ``notes`` name the limits of the plan.

    ``changed`` lists the kinds of item in which a stale plan differs from the one that was reviewed.
    """

    number: int
    state: PlanState
    requested_at: Timestamp
    finished_at: Timestamp | None
    error: str
    counts: dict[str, Counts]
    digests: dict[str, str]
    notes: list[str]
    can_withdraw_training: bool
    changed: list[str]
    is_outdated: bool
    """Whether answers, files, mappings or settings have changed since it was made."""


class PlanRefresh(ResponseModel):
    """The last plan that someone asked for, and the kinds of item in which its automatic replacement differs."""

    replaces: int
    changed: list[str]


class PlanItem(PersonLabel):
    """One thing that the bridge would do. An account's values are masked unless they were revealed."""

    position: int
    stage: PlanStage
    kind: str
    person_id: str
    organisation_id: str
    subject: str
    before: str
    after: str
    evidence: str
    """Why an account is linked."""


class Organisation(ResponseModel):
    """A ward or another organisation in ESR."""

    id: str
    name: str


class StageStatus(ResponseModel):
    """A stage's approval and progress. ``organisations`` is null if it is approved for everyone.

    ``remaining`` counts the records still to write, or to restore during a rollback.
    """

    stage: PlanStage
    state: Literal["not-approved", "approved", "rolling-back"]
    organisations: list[str] | None
    remaining: int
    refused: int


class PlanStatus(ResponseModel):
    """The latest plan, any later request that has not produced one, the stages, and what waits for an operator."""

    mode: Literal["live", "plan"]
    plan: Plan | None
    request: Plan | None
    stages: list[StageStatus]
    is_fully_approved: bool
    questions: int
    held_suspensions: int
    lms_error: str
    organisation: str
    """The ID of the organisation that was asked for."""
    newest_plan: int
    """The number of the newest plan. One that only confirmed an approval is not shown."""
    live_since: Timestamp | None
    """When the go-live was approved. Null in plan mode, and for a trust that is live by its settings."""
    refresh: PlanRefresh | None
    """Set if the latest plan replaced an outdated one automatically."""
    asks_leavers_period: bool = False
    """Whether nobody has said yet how long leavers are kept."""

    @property
    def is_plan_pending(self) -> bool:
        """Whether a plan is being made."""
        return self.request is not None and self.request.state != "failed"

    @property
    def needs_new_plan(self) -> bool:
        """Whether a stage has yet to be applied from a plan that is outdated, and no other was requested."""
        is_needed = self.mode == "plan" and not self.is_fully_approved
        return is_needed and self.request is None and self.plan is not None and self.plan.is_outdated


class ApprovalResult(ResponseModel):
    """The plan that is being made to check the approval, or null if the stage was approved already."""

    plan: int | None


_PLANS: Final = f"{TRUST}/plans"

GET_PLAN_STATUS: Final = Operation(
    "outbound", "GET", f"{TRUST}/plan", PlanQuery, PlanStatus, slow=True, right=Right.SEE
)
REQUEST_PLAN: Final = Operation(
    "outbound",
    "POST",
    _PLANS,
    StrictReason,
    Plan,
    Audit("plan: make", "plan"),
    status=202,
    right=Right.MATCH,
    is_routine=True,
)
REFRESH_PLAN: Final = Operation(
    "outbound",
    "POST",
    f"{TRUST}/plan/refresh",
    StrictReason,
    PlanStatus,
    Audit("plan: refresh", "plan"),
    status=202,
    right=Right.MATCH,
    is_routine=True,
)
GET_PLAN: Final = Operation("outbound", "GET", f"{_PLANS}/{{number}}", PlanQuery, Plan, right=Right.SEE)
LIST_PLAN_ITEMS: Final = Operation(
    "outbound",
    "GET",
    f"{_PLANS}/{{number}}/items",
    PlanItemQuery,
    list[PlanItem],
    Audit("plan: reveal", "{number}", only_if="reveal"),
    right=Right.PERSON,
    reveal_right=Right.PERSON,
)
APPROVE_STAGE: Final = Operation(
    "outbound",
    "POST",
    f"{TRUST}/plan/approval",
    StageApproval,
    ApprovalResult,
    Audit("plan: apply", "{stage}"),
    status=202,
    right=Right.RELEASE,
)
ROLL_BACK_STAGE: Final = Operation(
    "outbound",
    "POST",
    f"{TRUST}/plan/rollback",
    StageRollback,
    PlanStatus,
    Audit("plan: roll back", "{stage}"),
    status=202,
    right=Right.RELEASE,
)
LIST_ORGANISATIONS: Final = Operation(
    "outbound", "GET", f"{TRUST}/plan/organisations", NoParameters, list[Organisation], right=Right.SEE
)
GO_LIVE: Final = Operation(
    "outbound",
    "POST",
    f"{TRUST}/plan/live",
    LeaversAnswer,
    PlanStatus,
    Audit("plan: go live", "mode"),
    right=Right.RELEASE,
)
RETURN_TO_PLAN: Final = Operation(
    "outbound",
    "POST",
    f"{TRUST}/plan/return",
    StrictReason,
    PlanStatus,
    Audit("plan: return to plan mode", "mode"),
    right=Right.RELEASE,
)

_PROGRESS: Final = (
    Table(
        {"Stage": "{stage}", "State": "{state}", "Waiting to be written": "{remaining}", "Refused": "{refused}"},
        of="stages",
    ),
    "[Waiting for a decision on their account: {questions:person/people}.]",
    "[On hold: {held_suspensions:suspension}.]",
    "[The bridge is waiting for the LMS ({lms_error}).]",
)
WENT_LIVE: Final = (
    "The trust is live.",
    *_PROGRESS,
    "[{asks_leavers_period!x}Nobody has said how long leavers are kept, so there is a task for it.]",
    "[{asks_leavers_period!x}next: esrbridge people set-retention {target} --leavers-days DAYS --why REASON]",
)


def _describe_outdated(status: dict[str, Any]) -> Iterator[str]:
    if PlanStatus.model_validate(status).needs_new_plan:
        yield "The plan is out of date. Make a new one with 'esrbridge go-live plan' before you apply a stage."


COMMANDS: Final = (
    Command(
        "go-live status",
        GET_PLAN_STATUS,
        "Show whether the trust is live, how far each stage is, and what is still pending.",
        omit=("organisation",),
        text=("Mode: {mode}[, since {live_since}]", *_PROGRESS, _describe_outdated),
    ),
    Command(
        "go-live wards",
        LIST_ORGANISATIONS,
        "List the wards and other organisations for which a stage can be applied.",
        text=Table({"Name": "{name}", "ID": "{id}"}, empty=describe_missing(["organisations"])),
    ),
    Command(
        "go-live undo",
        RETURN_TO_PLAN,
        "Return to plan mode, so that stages can be rolled back.",
        text="The trust is in plan mode again. Its stages stay approved until you roll them back.",
    ),
)
