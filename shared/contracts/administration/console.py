"""HTTP contract of ``console`` for cross-service routes. See also ``dead_letters`` and ``dead_letter_runs``."""

from collections.abc import Mapping
from datetime import date
from typing import Annotated, Any, Final, Literal

from pydantic import Field

from shared.contracts.administration.common import Night, NightQuery, PendingResync, PersonalData, StepResult
from shared.contracts.attention.issues import IssueKind
from shared.contracts.attention.outcomes import OutcomeFigures
from shared.contracts.attention.tasks import TaskTotals
from shared.contracts.base import (
    TRUST,
    Attributed,
    Cursor,
    Identifier,
    Limit,
    NoParameters,
    Reason,
    RequestModel,
    ResponseModel,
    Timestamp,
)
from shared.contracts.choices import DEFAULT_PAGE_SIZE
from shared.contracts.command import Command, Each, Option
from shared.contracts.operation import Audit, Operation
from shared.contracts.rights import Right
from shared.contracts.staff.lookup import NO_PERSON, Person, PersonOrEmpty


class IssueDecision(Reason):
    """A decision on issues of one kind. If ``code`` is omitted, it applies to all issues of that kind."""

    what: IssueKind
    code: Annotated[str, Field(max_length=100)] | None = None


class AcknowledgeRequest(IssueDecision):
    """A request to acknowledge issues of one kind. If ``code`` is omitted, it applies to all issues of that kind."""

    number: Annotated[
        int | None,
        Field(ge=0, description="The count that was shown. Nothing is acknowledged if an issue has grown beyond it."),
    ] = None


ExportFormat = Literal["json", "csv", "html"]


class ExportRequest(Reason):
    """A request to export one person's data."""

    person_id: Person
    format: ExportFormat = "json"


class AuditQuery(RequestModel):
    """Filters for the audit trail. ``action`` is part of a name, and ``since`` and ``until`` are inclusive UK days."""

    who: Identifier = ""
    action: Identifier = ""
    about: Identifier = ""
    person: PersonOrEmpty = NO_PERSON
    source: Literal["letters", "pages"] | None = None
    since: date | None = None
    until: date | None = None
    after: Cursor = ""
    limit: Limit = DEFAULT_PAGE_SIZE


class AuditedChange(ResponseModel):
    """A change of a setting, or of the state of a dead letter or plan. It never holds a record's values."""

    name: str
    before: Any
    after: Any


class AuditTrailEntry(Attributed):
    """An action or a view of personal data. ``action`` and ``deed`` are its name, with any outcome but ``done``."""

    at: Timestamp
    source: str
    number: int
    display_name: str
    action: str
    deed: str
    outcome: str
    about: str
    people: int = Field(description="How many people it concerns.")
    plan: int
    columns: list[str]
    changed: list[AuditedChange]


class AuditPage(ResponseModel):
    """A page of the audit trail. ``next`` is the cursor for older entries, or empty."""

    entries: list[AuditTrailEntry]
    next: str


class ExplainedIssue(ResponseModel):
    """An issue with an explanation and advice. ``category`` is ``incident``, ``task`` or ``note``."""

    what: str
    meaning: str
    advice: str
    number: int
    code: str
    category: str
    owner: str


class AcknowledgedIssue(ExplainedIssue):
    """An issue that an operator has acknowledged."""

    who: str
    why: str
    at: Timestamp


class TrustAttention(ResponseModel):
    """A trust's issues, most urgent first. ``unread`` names the services that did not respond."""

    name: str
    needs_somebody: list[ExplainedIssue]
    tasks: TaskTotals
    acknowledged: list[AcknowledgedIssue]
    unread: list[str]
    is_served: bool = Field(description="False for the installation and for a removed, paused or refused trust.")
    outcomes: list[OutcomeFigures]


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


class TokenHolder(ResponseModel):
    """The name that a token's actions must give as ``who``."""

    name: str


ResyncStatus = dict[str, list[PendingResync]]
"""The republishing still pending in each service."""

GET_ALL_ATTENTION: Final = Operation(
    "console", "GET", "/v1/needs", NoParameters, dict[str, TrustAttention], slow=True, right=Right.SEE
)
GET_ATTENTION: Final = Operation(
    "console", "GET", f"{TRUST}/needs", NoParameters, TrustAttention, slow=True, right=Right.SEE
)
ACKNOWLEDGE_ISSUE: Final = Operation(
    "console",
    "POST",
    f"{TRUST}/needs/acknowledge",
    AcknowledgeRequest,
    Acknowledged,
    Audit("acknowledge", "{what}"),
    right=Right.RESOLVE,
)
UNACKNOWLEDGE_ISSUE: Final = Operation(
    "console",
    "POST",
    f"{TRUST}/needs/unacknowledge",
    IssueDecision,
    Unacknowledged,
    Audit("unacknowledge", "{what}"),
    right=Right.RESOLVE,
)
TEST_NOTIFICATIONS: Final = Operation(
    "console",
    "POST",
    f"{TRUST}/notices/test",
    Reason,
    list[ChannelTest],
    Audit("notify: test", "notifications"),
    right=Right.RESOLVE,
    is_routine=True,
)
TEST_HOSTING_NOTIFICATIONS: Final = Operation(
    "console",
    "POST",
    "/v1/notices/test",
    Reason,
    list[ChannelTest],
    Audit("notify: test", "hosting"),
    right=Right.RESOLVE,
    is_routine=True,
)
EXPORT_PERSON: Final = Operation(
    "console",
    "POST",
    f"{TRUST}/people/file",
    ExportRequest,
    SubjectAccessExport,
    Audit("downloaded a person's file ({format})", is_view=True),
    right=Right.PERSON,
    is_routine=True,
)
LIST_AUDIT_ENTRIES: Final = Operation("console", "GET", f"{TRUST}/audit", AuditQuery, AuditPage, right=Right.AUDIT)
GET_FULL_RESYNC: Final = Operation(
    "console", "GET", f"{TRUST}/retelling", NoParameters, ResyncStatus, slow=True, right=Right.SEE
)
START_FULL_RESYNC: Final = Operation(
    "console",
    "POST",
    f"{TRUST}/retelling",
    Reason,
    ResyncStatus,
    Audit("resync"),
    right=Right.RESOLVE,
    is_routine=True,
)
GET_WHOLE_NIGHT: Final = Operation("console", "GET", f"{TRUST}/steps", NightQuery, Night, slow=True, right=Right.SEE)
RUN_STEP_EVERYWHERE: Final = Operation(
    "console",
    "POST",
    f"{TRUST}/steps/{{step}}/{{day}}",
    Reason,
    list[StepResult],
    Audit("nights: run", "{step} {day}"),
    right=Right.RESOLVE,
    is_routine=True,
)
GET_CALLER: Final = Operation("console", "GET", f"{TRUST}/caller", NoParameters, TokenHolder, right=Right.SEE)


def _describe_change(change: Mapping[str, Any]) -> str:
    before, after = ("empty" if change[side] in (None, "") else change[side] for side in ("before", "after"))
    return f"{change['name']}: {before} -> {after}"


def _describe_entry(entry: Mapping[str, Any]) -> list[str]:
    credential = entry["credential"] + (", self-declared" if entry["self_declared"] else "")
    parts = (
        entry["at"][:19].replace("T", " "),
        entry["display_name"] if entry["display_name"] != entry["who"] else "",
        f"{entry['who']} ({credential})" if credential else entry["who"],
        entry["action"],
        ", ".join(entry["columns"]),
        entry["about"],
        f"{entry['people']:,} people" if entry["people"] > 1 else "",
        f"plan {entry['plan']}" if entry["plan"] else "",
        *map(_describe_change, entry["changed"]),
        f'"{entry["why"]}"' if entry["why"] else "",
    )
    return ["  ".join(filter(None, parts))]


COMMANDS: Final = (
    Command(
        "reports audit",
        LIST_AUDIT_ENTRIES,
        """Print who did what, when and why, newest first.

        People appear as keyed hashes. A console token needs the role auditor.
        """,
        (
            Option("who", "Only this user, by ID or display name."),
            Option("action", "Only actions whose name contains this, for example links."),
            Option("about", "Only this item, as the entries name it."),
            Option("person", "Only entries about this person, by name or number."),
            Option("source", "letters: failed records and their plans. pages: everything else."),
            Option("since", "The first day."),
            Option("until", "The last day."),
        ),
        text=(
            Each(_describe_entry, of="entries", empty="No audit entries match."),
            "[For older entries, add --after {next}]",
        ),
        pipes_text=True,
    ),
    Command(
        "admin resync",
        START_FULL_RESYNC,
        """Make every service republish a trust's state, for example after RabbitMQ has lost its data.

        Also resends the records of unfinished files. Use it when files are complete but accounts or training are
        missing. Nothing is written twice to ESR or the LMS.
        """,
        text="Every service has been asked to republish the trust's state.",
    ),
)
