"""HTTP contract of everything that waits for a yes or a no. The start of a hold's ID says which service keeps it."""

from dataclasses import replace
from typing import Annotated, Final, Literal, NamedTuple

from pydantic import Field

from shared.contracts.attention.tasks import StaffLabel
from shared.contracts.base import (
    TRUST,
    Cursor,
    DayOrEmpty,
    Identifier,
    NoParameters,
    RequestModel,
    ResponseModel,
    RevealQuery,
    StrictReason,
    Timestamp,
)
from shared.contracts.choices import MAX_ROWS
from shared.contracts.operation import Audit, Operation
from shared.contracts.personal import PERSONAL
from shared.contracts.rights import Right
from shared.errors import DecisionError

Verdict = Literal["approve", "reject"]

MAX_CHANGES: Final = 50_000
"""Each page brings the whole hold up to date, so a large hold is best read in few pages."""


class HoldQuery(RevealQuery):
    """Query parameters for a page of a hold's changes."""

    after: Cursor = ""
    limit: Annotated[int, Field(ge=1, le=MAX_CHANGES)] = MAX_ROWS


class HoldDecision(StrictReason):
    """A decision on the changes that were shown with ``checksum``, or on ``only`` some of them."""

    checksum: Annotated[Identifier, Field(min_length=1)]
    only: list[Identifier] = Field(
        default_factory=list,
        max_length=MAX_ROWS,
        description="People, keys, or a surge's courses or subjects. For a go-live stage, one organisation.",
    )

    def require_whole(self) -> None:
        """Raise DecisionError if this decides only a part, for a hold that has none."""
        if self.only:
            raise DecisionError("this hold is approved or rejected as a whole. Leave out --only")


class DueErasures(RequestModel):
    """Everyone who is past a retention period, with the reason by person ID, and how many may be erased in a day."""

    people: dict[Identifier, Identifier]
    limit: int = Field(ge=0)
    is_preview: bool = False


class Hold(ResponseModel):
    """Something that waits for a decision. ``count`` includes the ``rejected`` changes, which need none."""

    id: str
    kind: str
    title: str
    checksum: str
    count: int
    rejected: int
    since: Timestamp | None
    on_approval: str
    on_rejection: str = Field(description="Empty if it cannot be rejected.")
    notes: list[str] = Field(default_factory=list, description="What else to know before deciding. They name nobody.")
    page: str = Field(default="", description="The trust's page on which it is decided, if that is not the hold's own.")

    @property
    def waiting(self) -> int:
        """The number of changes that a decision on the whole hold covers."""
        return self.count - self.rejected

    @property
    def is_settled(self) -> bool:
        """Whether all of its changes have been rejected."""
        return 0 < self.rejected == self.count


class Holds(ResponseModel):
    """What waits for approval in a trust, or was rejected and can still be approved."""

    holds: list[Hold]
    unread: list[str] = Field(default_factory=list, description="The services that did not respond.")


class HeldChange(StaffLabel):
    """One change. Names and addresses in ``before`` and ``after`` are masked unless they were asked for."""

    key: str
    person_id: str
    last_day: DayOrEmpty = ""
    subject: str
    before: str
    after: str
    state: Literal["held", "rejected"]
    since: Timestamp | None = None


class DailyLimit(ResponseModel):
    """Of so many active accounts or training ``records``, ``allowed`` may change in a day without approval."""

    records: int
    allowed: int
    used_today: int


class HoldDetails(Hold):
    """A hold with a page of its changes. ``next`` is the cursor of the next page, or empty."""

    changes: Annotated[list[HeldChange], PERSONAL] = Field(default_factory=list)
    next: Annotated[str, PERSONAL] = ""
    daily_limit: DailyLimit | None = Field(default=None, description="Only for due suspensions and for withdrawals.")


class DecidedHold(ResponseModel):
    """The number of changes decided, and of those that still need a decision. ``plan`` checks a go-live stage."""

    id: str
    decision: Verdict
    decided: int
    waiting: int
    plan: int | None


class AdmittedErasures(ResponseModel):
    """The people who may be erased now."""

    person_ids: list[str]


_HOLDS: Final = f"{TRUST}/approvals"

LIST_APPROVALS: Final = Operation("console", "GET", _HOLDS, NoParameters, Holds, slow=True, right=Right.SEE)
LIST_HOLDS: Final = Operation("outbound", "GET", _HOLDS, NoParameters, Holds, slow=True)
GET_HOLD: Final = Operation(
    "outbound",
    "GET",
    f"{_HOLDS}/{{hold}}",
    HoldQuery,
    HoldDetails,
    Audit("approvals: reveal", "{hold}", only_if="reveal"),
    slow=True,
    right=Right.SEE,
    reveal_right=Right.REVEAL,
)
APPROVE_HOLD: Final = Operation(
    "outbound",
    "POST",
    f"{_HOLDS}/{{hold}}/approve",
    HoldDecision,
    DecidedHold,
    Audit("approvals: approve", "{hold}"),
    right=Right.RELEASE,
)
REJECT_HOLD: Final = Operation(
    "outbound",
    "POST",
    f"{_HOLDS}/{{hold}}/reject",
    HoldDecision,
    DecidedHold,
    Audit("approvals: reject", "{hold}"),
    right=Right.RELEASE,
)
ADMIT_ERASURES: Final = Operation("outbound", "POST", f"{TRUST}/retention/admission", DueErasures, AdmittedErasures)


class HoldRoutes(NamedTuple):
    """The operations that show and decide some holds."""

    show: Operation[..., HoldDetails]
    approve: Operation[..., DecidedHold]
    reject: Operation[..., DecidedHold]

    def at(self, *values: str) -> "HoldRoutes":
        """Return a copy with additional path parameters filled in."""
        return HoldRoutes(self.show.at(*values), self.approve.at(*values), self.reject.at(*values))

    def decide(self, verdict: Verdict) -> Operation[..., DecidedHold]:
        """Return the operation that gives an answer."""
        return self.approve if verdict == "approve" else self.reject


def _declare(service: str, hold: str, approve: Right, reject: Right) -> HoldRoutes:
    """Return the routes of the holds whose IDs look like ``hold``, with the right that each answer needs."""
    path = f"{_HOLDS}/{hold}"
    return HoldRoutes(
        replace(GET_HOLD, service=service, path=path, audit=Audit("approvals: reveal", hold, only_if="reveal")),
        replace(
            APPROVE_HOLD,
            service=service,
            path=f"{path}/approve",
            audit=Audit("approvals: approve", hold),
            right=approve,
        ),
        replace(
            REJECT_HOLD, service=service, path=f"{path}/reject", audit=Audit("approvals: reject", hold), right=reject
        ),
    )


RESTRICTION: Final = "restriction"
"""The ID of a trust's one restriction."""

_ROUTES_BY_PREFIX: Final = {
    "file-": _declare("ingest", "file-{name}", Right.RELEASE, Right.RELEASE),
    "draft-": _declare("competency", "draft-{name}", Right.APPLY, Right.DRAFT),
    "recall-": _declare("competency", "recall-{number}", Right.APPLY, Right.APPLY),
    "plan-": _declare("console", "plan-{number}", Right.APPROVE, Right.APPROVE),
}
GET_FILE, APPROVE_FILE, REJECT_FILE = _ROUTES_BY_PREFIX["file-"]
GET_DRAFT, APPROVE_DRAFT, REJECT_DRAFT = _ROUTES_BY_PREFIX["draft-"]
GET_RECALL, APPROVE_RECALL, REJECT_RECALL = _ROUTES_BY_PREFIX["recall-"]
GET_PLAN, APPROVE_PLAN, REJECT_PLAN = _ROUTES_BY_PREFIX["plan-"]
GET_RESTRICTION, APPROVE_RESTRICTION, REJECT_RESTRICTION = _declare("people", RESTRICTION, Right.RELEASE, Right.RELEASE)


def find_routes(hold_id: str, *vpd: str) -> HoldRoutes:
    """Return the operations for one hold. Leave out ``vpd`` for a caller that adds it."""
    if hold_id == RESTRICTION:
        return HoldRoutes(GET_RESTRICTION, APPROVE_RESTRICTION, REJECT_RESTRICTION).at(*vpd)
    for prefix, routes in _ROUTES_BY_PREFIX.items():
        if hold_id.startswith(prefix):
            return routes.at(*vpd, hold_id.removeprefix(prefix))
    return HoldRoutes(GET_HOLD, APPROVE_HOLD, REJECT_HOLD).at(*vpd, hold_id)
