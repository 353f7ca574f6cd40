"""HTTP contract of ``console`` for cross-service routes. See also ``dead_letters`` and ``dead_letter_runs``."""

from typing import Annotated, Final

from pydantic import Field

from shared.contracts.base import TRUST, NoParameters, Reason, ResponseModel, Timestamp
from shared.contracts.common import PendingResync, PersonalData
from shared.contracts.issues import IssueKind
from shared.contracts.operation import Audit, Operation


class IssueDecision(Reason):
    """A decision on issues of one kind. If ``code`` is omitted, it applies to all issues of that kind."""

    what: IssueKind
    code: Annotated[str, Field(max_length=100)] | None = None


class ExportRequest(Reason):
    """A request to export one person's data."""

    person_id: str = Field(min_length=1, max_length=60, pattern=r"^[^\x00]+$")


class ExplainedIssue(ResponseModel):
    """An issue with an explanation and advice."""

    what: str
    meaning: str
    advice: str
    number: int
    code: str


class AcknowledgedIssue(ExplainedIssue):
    """An issue that an operator has acknowledged."""

    who: str
    why: str
    at: Timestamp


class TrustAttention(ResponseModel):
    """A trust's issues, most urgent first. ``unread`` names the services that did not respond."""

    name: str
    needs_somebody: list[ExplainedIssue]
    acknowledged: list[AcknowledgedIssue]
    unread: list[str]


class Acknowledged(ResponseModel):
    """The acknowledgements that were added."""

    acknowledged: list[AcknowledgedIssue]


class Unacknowledged(ResponseModel):
    """The acknowledgements that were removed."""

    unacknowledged: list[AcknowledgedIssue]


class ChannelTest(ResponseModel):
    """The result of a test notification. ``place`` is the channel name."""

    place: str
    sent: bool
    reason: str


class SubjectAccessExport(ResponseModel):
    """Everything that all services store about a person."""

    vpd: str
    person_id: str
    made_at: Timestamp
    services: list[PersonalData]
    not_included: list[str]


ResyncStatus = dict[str, list[PendingResync]]
"""The republishing still pending in each service."""

GET_ALL_ATTENTION: Final = Operation("console", "GET", "/v1/needs", NoParameters, dict[str, TrustAttention], slow=True)
GET_ATTENTION: Final = Operation("console", "GET", f"{TRUST}/needs", NoParameters, TrustAttention, slow=True)
ACKNOWLEDGE_ISSUE: Final = Operation(
    "console",
    "POST",
    f"{TRUST}/needs/acknowledge",
    IssueDecision,
    Acknowledged,
    Audit("acknowledge", "{what}", stored_by_handler=True),
)
UNACKNOWLEDGE_ISSUE: Final = Operation(
    "console",
    "POST",
    f"{TRUST}/needs/unacknowledge",
    IssueDecision,
    Unacknowledged,
    Audit("unacknowledge", "{what}", stored_by_handler=True),
)
TEST_NOTIFICATIONS: Final = Operation(
    "console", "POST", f"{TRUST}/notices/test", Reason, list[ChannelTest], Audit("notify: test", "notifications")
)
TEST_HOSTING_NOTIFICATIONS: Final = Operation(
    "console", "POST", "/v1/notices/test", Reason, list[ChannelTest], Audit("notify: test", "hosting")
)
EXPORT_PERSON: Final = Operation(
    "console",
    "POST",
    f"{TRUST}/people/file",
    ExportRequest,
    SubjectAccessExport,
    Audit("downloaded a person's file (json)", people=("person_id",), stored_by_handler=True),
)
GET_FULL_RESYNC: Final = Operation("console", "GET", f"{TRUST}/retelling", NoParameters, ResyncStatus, slow=True)
START_FULL_RESYNC: Final = Operation("console", "POST", f"{TRUST}/retelling", Reason, ResyncStatus, Audit("tell again"))
