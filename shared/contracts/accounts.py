"""The contract of ``outbound`` for LMS accounts: matches, held suspensions and the connection to the LMS."""

from datetime import date
from typing import Any, Final, Literal

from pydantic import ConfigDict, Field

from shared.contracts.base import (
    MAX_BIGINT,
    TRUST,
    Attributed,
    Identifier,
    Limit,
    NoParameters,
    Reason,
    RequestModel,
    ResponseModel,
    RevealQuery,
    SampleLimit,
    Timestamp,
)
from shared.contracts.choices import MAX_ROWS
from shared.contracts.operation import Audit, Operation


class StrictReason(Reason):
    """Who asks for an action, and why. Unknown keys are refused."""

    model_config = ConfigDict(extra="forbid")


class MatchDecision(StrictReason):
    """Link the account ``lms_id``, create a new one, or undo a link."""

    decision: Literal["link", "new", "undo"]
    lms_id: str = ""


class SuspensionDecision(StrictReason):
    """``expected`` is the number of held suspensions that the operator saw."""

    expected: int = Field(ge=1)


class SuspensionQuery(RequestModel):
    """How many people to list."""

    limit: SampleLimit = 20


class DecisionQuery(RequestModel):
    """A page of decisions, after the previous page's last ``number``. ``accounts`` lists only matches."""

    subject: Identifier = ""
    accounts: bool = False
    after: int = Field(default=0, ge=0, le=MAX_BIGINT)
    limit: Limit = MAX_ROWS


class AccountQuery(RequestModel):
    """A page of accounts, after the previous page's last ``person_id``.

    ``warnings`` lists instead the accounts that have a substitute for a value that the LMS would refuse.
    """

    after: Identifier = ""
    limit: Limit = MAX_ROWS
    warnings: bool = False


class CandidateAccount(ResponseModel):
    """An LMS account that may be the person's. ``account`` has its fields, including the LMS's custom ones."""

    lms_id: str
    idnumber: str
    suspended: bool
    agrees: list[str]
    account: dict[str, str]


class OpenMatch(ResponseModel):
    """A person whose account is uncertain. ``person`` has the fields to compare with each candidate's."""

    person_id: str
    reason: str
    person: dict[str, str]
    candidates: list[CandidateAccount]
    excluded: list[str]


class MatchResult(ResponseModel):
    """A match's state after a decision."""

    person_id: str
    decision: str
    state: str


class StoredDecision(Attributed):
    """A decision by a rule or an operator. ``stands`` marks a person's latest match; ``details`` vary by decision."""

    number: int
    subject: str
    decision: str
    at: Timestamp
    details: dict[str, Any]
    stands: bool


class GuardDay(ResponseModel):
    """A day on which suspensions were held."""

    day: date
    suspensions: int
    accounts: int
    held_at: Timestamp
    released_at: Timestamp | None
    waiting: int


class PendingSuspension(ResponseModel):
    """A person whose account is due to be suspended."""

    person_id: str
    state: str
    closes_on: date


class PendingSuspensions(ResponseModel):
    """The suspensions that are due, beside the number of active accounts and the daily limit."""

    suspensions: int
    closed_today: int
    accounts: int
    allowed: int
    held: bool
    people: list[PendingSuspension]


class ReleasedSuspensions(ResponseModel):
    """How many suspensions were released."""

    released: int


class RefusedSuspensions(ResponseModel):
    """How many suspensions stay held."""

    refused: int


class Account(ResponseModel):
    """The status of a person's account. The LMS's values are null until it has been created."""

    person_id: str
    state: str
    idnumber: str | None
    made: bool
    suspended: bool | None
    account_type: str | None
    waiting: bool
    refused: str
    matched: str
    closes_on: date | None
    jobs_refused: str
    jobs: list[str] | None
    warnings: list[str] = Field(default_factory=list)


class LmsFinding(ResponseModel):
    """Something to fix in the LMS's set-up."""

    code: str
    sentence: str


class LmsStatus(ResponseModel):
    """Whether calls to the LMS are paused, and why."""

    waits: bool
    code: str
    failures: int
    findings: list[LmsFinding]


class LmsRetry(ResponseModel):
    """The trust whose LMS will be tried again."""

    vpd: str


_SUSPENSIONS: Final = f"{TRUST}/guards/suspensions"

LIST_MATCHES: Final = Operation(
    "outbound",
    "GET",
    f"{TRUST}/matches",
    RevealQuery,
    list[OpenMatch],
    Audit("revealed matches", "matches", only_if="reveal"),
)
DECIDE_MATCH: Final = Operation(
    "outbound",
    "POST",
    f"{TRUST}/matches/{{person_id}}/decision",
    MatchDecision,
    MatchResult,
    Audit("matches: {decision}", people=("person_id",)),
)
LIST_DECISIONS: Final = Operation("outbound", "GET", f"{TRUST}/decisions", DecisionQuery, list[StoredDecision])
LIST_GUARD_DAYS: Final = Operation("outbound", "GET", f"{TRUST}/guards", NoParameters, list[GuardDay])
GET_SUSPENSIONS: Final = Operation("outbound", "GET", _SUSPENSIONS, SuspensionQuery, PendingSuspensions)
RELEASE_SUSPENSIONS: Final = Operation(
    "outbound",
    "POST",
    f"{_SUSPENSIONS}/release",
    SuspensionDecision,
    ReleasedSuspensions,
    Audit("guards: release", "suspensions"),
)
REFUSE_SUSPENSIONS: Final = Operation(
    "outbound",
    "POST",
    f"{_SUSPENSIONS}/refuse",
    SuspensionDecision,
    RefusedSuspensions,
    Audit("guards: refuse", "suspensions"),
)
LIST_ACCOUNTS: Final = Operation("outbound", "GET", f"{TRUST}/accounts", AccountQuery, list[Account])
GET_ACCOUNT: Final = Operation("outbound", "GET", f"{TRUST}/accounts/{{person_id}}", NoParameters, Account)
GET_LMS_STATUS: Final = Operation("outbound", "GET", f"{TRUST}/site", NoParameters, LmsStatus)
RETRY_LMS: Final = Operation(
    "outbound", "POST", f"{TRUST}/site/try", StrictReason, LmsRetry, Audit("lms: try again", "lms")
)
