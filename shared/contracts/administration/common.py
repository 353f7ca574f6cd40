"""Routes shared by several services: health, attention, scheduled steps, resync and subject access export."""

from datetime import date
from typing import Any, Final

from shared.contracts.base import (
    TRUST,
    Attributed,
    Counts,
    NoParameters,
    Reason,
    RequestModel,
    ResponseModel,
    Timestamp,
)
from shared.contracts.operation import Audit, Operation
from shared.contracts.rights import Right


class Liveness(ResponseModel):
    """Lists the loops that are stuck or have exited."""

    stuck: list[str]
    ended: list[str]


class Readiness(ResponseModel):
    """The components that are waiting, with their error codes."""

    waiting: dict[str, str]


class Issue(ResponseModel):
    """A count of items of one kind that need attention. ``vpd`` is empty if no specific trust is affected."""

    vpd: str
    what: str
    number: int
    code: str = ""
    since: Timestamp | None = None
    latest: Timestamp | None = None
    category: str = ""


class ManualRun(Attributed):
    """An operator's request to run a step."""

    at: Timestamp
    ended_at: Timestamp | None
    result: Counts
    code: str


class ScheduledStep(ResponseModel):
    """The status of a scheduled step on one day. Times are UK local time with a UTC offset."""

    service: str
    step: str
    day: date
    state: str
    due_at: Timestamp
    late: bool
    started_at: Timestamp | None
    ended_at: Timestamp | None
    attempts: int
    result: Counts
    code: str
    covered_by: date | None
    asked: list[ManualRun]


class Night(ResponseModel):
    """One day's scheduled steps, plus overdue steps from any day."""

    day: date
    steps: list[ScheduledStep]
    late: list[ScheduledStep]


class NightQuery(RequestModel):
    """Selects the day to show. Defaults to today."""

    day: date | None = None


class StepResult(ResponseModel):
    """The result of running a step. ``code`` is empty if it succeeded."""

    code: str
    result: Counts
    steps: list[ScheduledStep]


class PendingResync(ResponseModel):
    """A part of a trust's state that has not been republished yet."""

    part: str
    asked_at: Timestamp
    who: str
    why: str


class SharedDigests(ResponseModel):
    """Digests of the rows that a service shares with others, in Base64. Null while the service has a backlog."""

    digests: dict[str, str] | None


class PersonalDataSection(ResponseModel):
    """A person's rows in one table, with the table's purpose and retention period."""

    name: str
    about: str
    kept: str
    rows: list[dict[str, Any]]


class PersonalData(ResponseModel):
    """Everything that one service stores about a person."""

    service: str
    sections: list[PersonalDataSection]


GET_LIVENESS: Final = Operation("", "GET", "/health/live", NoParameters, Liveness)
GET_READINESS: Final = Operation("", "GET", "/health/ready", NoParameters, Readiness)
GET_SERVING: Final = Operation("", "GET", "/health/serving", NoParameters, Readiness)

LIST_ALL_ISSUES: Final = Operation("", "GET", "/v1/attention", NoParameters, list[Issue])
LIST_ISSUES: Final = Operation("", "GET", f"{TRUST}/attention", NoParameters, list[Issue])

GET_NIGHT: Final = Operation("", "GET", f"{TRUST}/nights", NightQuery, Night, right=Right.SEE)
RUN_STEP: Final = Operation(
    "",
    "POST",
    f"{TRUST}/nights/{{step}}/{{day}}",
    Reason,
    StepResult,
    Audit("nights: run", "{step} {day}"),
    right=Right.RESOLVE,
    is_routine=True,
)

GET_RESYNC: Final = Operation("", "GET", f"{TRUST}/retelling", NoParameters, list[PendingResync], right=Right.SEE)
GET_DIGESTS: Final = Operation("", "GET", f"{TRUST}/digests", NoParameters, SharedDigests, slow=True)
START_RESYNC: Final = Operation(
    "",
    "POST",
    f"{TRUST}/retelling",
    Reason,
    list[PendingResync],
    Audit("resync", "{service}"),
    right=Right.RESOLVE,
    is_routine=True,
)

GET_PERSONAL_DATA: Final = Operation(
    "",
    "GET",
    f"{TRUST}/people/{{person_id:path}}/file",
    NoParameters,
    PersonalData,
    Audit("revealed a person's file"),
)
