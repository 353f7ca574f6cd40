"""HTTP contract of ``outbound`` for the changes that wait for an operator's approval."""

from typing import Annotated, Final, Literal

from pydantic import Field

from shared.contracts.base import (
    TRUST,
    Cursor,
    Identifier,
    NoParameters,
    PersonLabel,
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


class DueErasures(RequestModel):
    """Everyone who is past a retention period, with the reason by person ID, and how many may be erased in a day."""

    people: dict[Identifier, Identifier]
    limit: int = Field(ge=0)
    is_preview: bool = False


class Hold(ResponseModel):
    """A list of changes that wait for a decision. ``count`` includes the ``rejected`` ones, which need none."""

    id: str
    kind: str
    checksum: str
    count: int
    rejected: int
    since: Timestamp | None
    on_approval: str
    on_rejection: str

    @property
    def is_settled(self) -> bool:
        """Whether all of its changes have been rejected."""
        return 0 < self.rejected == self.count


class Holds(ResponseModel):
    """Everything that waits for approval in a trust."""

    holds: list[Hold]


class HeldChange(PersonLabel):
    """One change. Names and addresses in ``before`` and ``after`` are masked unless they were asked for."""

    key: str
    person_id: str
    subject: str
    before: str
    after: str
    state: Literal["held", "rejected"]
    since: Timestamp | None = None


class HoldDetails(Hold):
    """A hold with a page of its changes. ``next`` is the cursor of the next page, or empty."""

    changes: Annotated[list[HeldChange], PERSONAL] = Field(default_factory=list)
    next: Annotated[str, PERSONAL] = ""


class DecidedHold(ResponseModel):
    """The number of changes decided, and of those that still need a decision. ``plan`` checks a go-live stage."""

    id: str
    decision: Literal["approve", "reject"]
    decided: int
    waiting: int
    plan: int | None


class AdmittedErasures(ResponseModel):
    """The people who may be erased now."""

    person_ids: list[str]


_HOLDS: Final = f"{TRUST}/approvals"

LIST_HOLDS: Final = Operation("outbound", "GET", _HOLDS, NoParameters, Holds, slow=True, right=Right.SEE)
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
