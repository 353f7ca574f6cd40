"""HTTP contract of ``outbound`` for reconciliation: runs, held repairs and differences."""

from datetime import date
from typing import Annotated, Final, Literal, Self

from pydantic import Field, model_validator

from shared.contracts.base import (
    MAX_BIGINT,
    TRUST,
    Counts,
    Cursor,
    DayOrEmpty,
    Identifier,
    Limit,
    NoParameters,
    RequestModel,
    ResponseModel,
    RevealQuery,
    StrictReason,
    Timestamp,
)
from shared.contracts.choices import MAX_ROWS
from shared.contracts.command import Argument, Command, Each, Option, Table
from shared.contracts.lms.accounts import StoredDecision
from shared.contracts.operation import Audit, Operation
from shared.contracts.rights import Right

RunNumber = Annotated[int, Field(ge=1, le=MAX_BIGINT)]

DifferenceView = Literal["attention", "accepted", "repairs"]


class RunOrder(StrictReason):
    """A request to reconcile the LMS. A dry run only reads and compares."""

    dry_run: bool = False


class DifferenceQuery(RequestModel):
    """Query parameters for a page of differences."""

    view: DifferenceView = "attention"
    code: Identifier = ""
    after: Cursor = ""
    limit: Limit = MAX_ROWS


class OverwriteQuery(RevealQuery):
    """Query parameters for a page of overwritten values. ``only`` is a person's name or number, or a key."""

    only: Identifier = ""
    day: date | None = None
    after: Cursor = ""
    limit: Limit = MAX_ROWS


class RepairUndo(StrictReason):
    """A request to undo the repairs of one person or key, of one day, or both."""

    only: Identifier = ""
    day: date | None = None
    expected: int = Field(default=1, ge=1)

    @model_validator(mode="after")
    def _require_selector(self) -> Self:
        if not (self.only or self.day):
            raise ValueError("give a person, a key or a day")
        return self


class DifferenceDecision(StrictReason):
    """A decision on the difference whose ID starts with ``id``, or on all that need attention and have ``code``."""

    decision: Literal["accept", "repair"]
    id: Identifier = ""
    code: Identifier = ""
    expected: int = Field(default=1, ge=1)

    @model_validator(mode="after")
    def _require_one_selector(self) -> Self:
        if bool(self.id) == bool(self.code):
            raise ValueError("give either the ID of a difference or a code")
        return self


class CheckedPart(ResponseModel):
    """How many accounts or training records were checked, or why they were not verified."""

    verified: bool
    checked: int
    reason: str


class ReconciliationRun(ResponseModel):
    """A reconciliation and its counts. ``repairs`` counts by code what was, or is to be, repaired."""

    number: int
    dry_run: bool
    state: Literal["requested", "repairing", "done", "failed"]
    requested_at: Timestamp
    finished_at: Timestamp | None
    error: str
    summary: str
    accounts: CheckedPart
    training: CheckedPart
    repaired: int
    queued: int
    to_repair: int
    held: int
    to_check_again: int
    needs_attention: int
    limit: int
    repairs: Counts
    repairs_text: str = Field(description="Sentences about the repairs. Empty for a dry run, or none.")


class ReconciliationStatus(ResponseModel):
    """The latest result and any run in progress. ``held`` and ``needs_attention`` (by code) are current.

    ``rejection`` is the decision that rejected the held repairs, if there is one.
    """

    latest: ReconciliationRun | None
    running: ReconciliationRun | None
    held: int
    rejection: StoredDecision | None
    needs_attention: Counts


class DifferenceEntry(ResponseModel):
    """A difference in an account or a training record.

    ``reference`` is a certification, an evidence reference, or the names of changed fields. ``name`` is the
    competence, for training from ESR. ``lms_completed_on`` is the day that someone entered in the LMS instead.
    ``refusal`` is the LMS's error code.
    """

    id: str
    person_id: str
    code: str
    state: str
    kind: str
    reference: str
    name: str
    completed_on: DayOrEmpty
    lms_completed_on: DayOrEmpty
    refusal: str
    meaning: str
    advice: str
    can_repair: bool
    cursor: str


class OverwrittenValue(ResponseModel):
    """What a repair replaced on ``day``. An account's values are masked unless they were asked for."""

    key: str
    person_id: str
    day: date
    subject: str
    before: str
    after: str
    can_undo: bool
    cursor: str


class UndoneRepairs(ResponseModel):
    """The number of repairs to undo, and the run that does it."""

    undone: int
    run: int


class DecidedDifferences(ResponseModel):
    """The number of differences decided, and the run that repairs them, if any."""

    decision: str
    differences: int
    run: int | None


_BASE: Final = f"{TRUST}/reconciliation"

GET_RECONCILIATION: Final = Operation("outbound", "GET", _BASE, NoParameters, ReconciliationStatus, right=Right.SEE)
START_RUN: Final = Operation(
    "outbound",
    "POST",
    f"{_BASE}/runs",
    RunOrder,
    ReconciliationRun,
    Audit("reconciliation: run", "lms"),
    status=202,
    right=Right.RESOLVE,
    is_routine=True,
)
GET_RUN: Final = Operation(
    "outbound", "GET", f"{_BASE}/runs/{{number}}", NoParameters, ReconciliationRun, right=Right.SEE
)
LIST_DIFFERENCES: Final = Operation(
    "outbound", "GET", f"{_BASE}/differences", DifferenceQuery, list[DifferenceEntry], right=Right.PERSON
)
DECIDE_DIFFERENCES: Final = Operation(
    "outbound",
    "POST",
    f"{_BASE}/differences/decision",
    DifferenceDecision,
    DecidedDifferences,
    Audit("reconciliation: {decision}", "{id}{code}"),
    right=Right.RESOLVE,
)
LIST_OVERWRITTEN: Final = Operation(
    "outbound",
    "GET",
    f"{_BASE}/overwritten",
    OverwriteQuery,
    list[OverwrittenValue],
    Audit("reconciliation: reveal", "repairs", only_if="reveal"),
    right=Right.PERSON,
    reveal_right=Right.REVEAL,
)
UNDO_REPAIRS: Final = Operation(
    "outbound",
    "POST",
    f"{_BASE}/overwritten/undo",
    RepairUndo,
    UndoneRepairs,
    Audit("reconciliation: undo", "repairs"),
    right=Right.RESOLVE,
)

_DIFFERENCES: Final = (
    Argument("id", "The difference's ID from 'list', or its start.", name="[ID]"),
    Option("code", "Decide on all differences with this code instead."),
    Option("expected", "Number of differences you saw with this code."),
)

COMMANDS: Final = (
    Command(
        "reconciliation show",
        GET_RECONCILIATION,
        "Show the latest reconciliation, the repairs on hold and the number of differences that need attention.",
        text=(
            "[Run {latest.number}, requested {latest.requested_at}: {latest.summary}][ (dry run){latest.dry_run!x}]",
            "[{latest.repairs_text}]",
            "[Accounts were not verified: {latest.accounts.reason}]",
            "[Training was not verified: {latest.training.reason}]",
            "[Run {running.number} is in progress][, and waits for the LMS ({running.error})]",
            "Repairs on hold: {held:,}[. Rejected by {rejection.who}: {rejection.why}]",
            Table(
                {"Need attention": "{value:,}", "Code": "{key}"},
                of="needs_attention",
                empty="No differences need attention.",
            ),
        ),
    ),
    Command(
        "reconciliation list",
        LIST_DIFFERENCES,
        """List the accounts and training that need attention, with what to do about each.

        The view repairs has the repairs that are planned, held, queued or just made.
        """,
        (
            Option("view", "Which differences to list."),
            Option("code", "Only differences with this code."),
            Option("after", "Continue after the entry with this cursor."),
        ),
        text=Each(
            "{id}  person {person_id}[, {name!c}][, {reference}][, {completed_on}]: {state}",
            "  {meaning} ({code})[. The LMS has {lms_completed_on}][. The LMS refused: {refusal}]",
            "[  {advice}]",
            empty="There are no differences in the view '{request.view}'.",
            more="--after '{cursor}'",
        ),
    ),
    Command(
        "reconciliation accept",
        DECIDE_DIFFERENCES,
        "Accept a difference. It needs attention again if its facts change.",
        _DIFFERENCES,
        fixed={"decision": "accept"},
        text="Accepted {differences:difference}.",
    ),
    Command(
        "reconciliation repair",
        DECIDE_DIFFERENCES,
        "Have the bridge repair a difference that needs attention or was accepted.",
        _DIFFERENCES,
        fixed={"decision": "repair"},
        text="Asked for {differences:difference} to be repaired[ in run {run}].",
    ),
    Command(
        "reconciliation undo",
        UNDO_REPAIRS,
        """Put back what the repairs of a person or a day overwrote, and accept those differences.

        Nothing is undone if their number differs from --expected. The result counts the repairs that were asked for:
        a value that has changed again since is left as it is.
        """,
        (
            Argument("only", "A person's name or number, or the key of one repair.", name="[PERSON_OR_KEY]"),
            Option("day", "Only the repairs made on this day."),
            Option("expected", "Number of repairs you saw that can be undone."),
        ),
        text=(
            "Asked for {undone:repair} to be undone in run {run}. That counts the requests, not the values put back.",
            "next: esrbridge reconciliation overwritten {target}",
        ),
    ),
)
