"""HTTP contract of ``console`` for dead letters. See ``dead_letter_runs`` for bulk replays and discards."""

from collections.abc import Mapping
from typing import Annotated, Any, Final, Literal

from pydantic import AwareDatetime, Field

from shared.contracts.base import TRUST, Attributed, Limit, NoParameters, Reason, RequestModel, ResponseModel, Timestamp
from shared.contracts.choices import DEFAULT_PAGE_SIZE, DeadLetterState
from shared.contracts.command import Command, Each, Option
from shared.contracts.operation import Audit, Operation
from shared.contracts.personal import PERSONAL
from shared.contracts.rights import Right
from shared.contracts.staff.lookup import NO_PERSON, PersonOrEmpty

SearchTerm = Annotated[str, Field(max_length=200)]
LineNumber = Annotated[int, Field(ge=0, le=2**31 - 1)]


class LetterFilter(RequestModel):
    """A dead letter filter."""

    state: DeadLetterState | None = "open"
    code: str = ""
    queue: str = ""
    type: str = ""
    cause: str = ""
    file: str = ""
    line: LineNumber = 0
    staff: PersonOrEmpty = NO_PERSON
    assignee: str = ""
    unassigned: bool = False
    ticket: str = ""
    held: bool | None = None
    since: AwareDatetime | None = None
    until: AwareDatetime | None = None


class LetterQuery(RequestModel):
    """Query parameters for a page of dead letters. ``after`` is the last ID on the previous page."""

    state: DeadLetterState | Literal["any"] = "open"
    code: SearchTerm = ""
    queue: SearchTerm = ""
    type: SearchTerm = ""
    cause: SearchTerm = ""
    file: SearchTerm = ""
    line: LineNumber = 0
    staff: PersonOrEmpty = NO_PERSON
    assignee: SearchTerm = ""
    unassigned: bool = False
    ticket: str = Field(default="", max_length=500)
    held: bool | None = None
    since: AwareDatetime | None = None
    until: AwareDatetime | None = None
    after: SearchTerm = ""
    limit: Limit = DEFAULT_PAGE_SIZE


class GroupQuery(RequestModel):
    """Selects the dead letters to group, by state."""

    state: DeadLetterState = "open"


class ActionQuery(RequestModel):
    """Query parameters for a page of actions on a trust, dead letter or run. ``after`` is an action number."""

    letter: SearchTerm = ""
    operation: int = Field(default=0, ge=0)
    after: int = Field(default=0, ge=0)
    limit: Limit = DEFAULT_PAGE_SIZE


class EditRequest(Reason):
    """A request to edit a record's columns.

    An empty value removes the column. ``edits`` is the record's edit count when the caller last read it.
    """

    columns: dict[str, str]
    edits: int | None = None


class LetterSelection(Reason):
    """Selects dead letters either by ``ids`` or by the ``match`` filter."""

    ids: list[str] = Field(default_factory=list, max_length=10_000)
    match: LetterFilter | None = None


class AssignRequest(LetterSelection):
    """A request to assign dead letters. An empty assignee unassigns them."""

    assignee: str = Field(default="", max_length=100)


class HoldRequest(LetterSelection):
    """A request to block replay until a given time. Null ends the hold."""

    until: AwareDatetime | None = None


class LinkRequest(LetterSelection):
    """A request to link dead letters to a ticket. An empty ticket removes the link."""

    ticket: str = Field(default="", max_length=500)


class LetterSummary(ResponseModel):
    """A dead letter without its record."""

    vpd: str
    id: str
    state: str
    """``open``, ``replayed`` (outcome not known yet), ``resolved`` or ``discarded``."""
    code: str
    """Why the record last failed."""
    reason: str
    meaning: str
    advice: str
    type: str
    queue: str
    cause: str
    """The code, queue and type, by which dead letters are grouped."""
    file: str
    line: int
    failures: int
    replays: int
    first_at: Timestamp
    last_at: Timestamp
    sent_at: Timestamp | None
    """When the record was last replayed."""
    closed_at: Timestamp | None
    outcome: str
    """After a replay: ``applied``, ``unchanged``, ``superseded``, ``parked`` or ``ignored``."""
    edited: bool
    edits: int
    assignee: str
    hold_until: Timestamp | None
    ticket: str


class RecordFault(ResponseModel):
    """A validation error in a record."""

    code: str
    column: str
    text: str
    advice: str


class LetterDetail(LetterSummary):
    """A dead letter with its masked columns and its current validation errors."""

    columns: dict[str, str]
    faults: list[RecordFault]


class ColumnChange(ResponseModel):
    """A changed column. A value is null where the column was absent."""

    column: str
    before: str | None
    after: str | None


class LetterEdit(ResponseModel):
    """One edit of a record."""

    number: int
    at: Timestamp
    who: str
    why: Annotated[str, PERSONAL] = ""
    changes: list[ColumnChange]


class LetterGroup(ResponseModel):
    """A group of dead letters with the same cause. ``more`` is true if the count was truncated."""

    cause: str
    code: str
    queue: str
    type: str
    meaning: str
    advice: str
    letters: int
    more: bool
    first_at: Timestamp
    last_at: Timestamp


class AgeAlarm(ResponseModel):
    """The oldest open dead letter that is not on hold, and whether it exceeds the age limit."""

    oldest: str | None
    oldest_seconds: int
    alarm_hours: int | float
    alarm: bool


class LetterAction(Attributed):
    """An action on a dead letter or a run. ``before`` and ``after`` hold its changed attributes, never the record."""

    number: int
    letter: str
    at: Timestamp
    action: str
    columns: list[str]
    operation: int
    before: dict[str, Any]
    after: dict[str, Any]


class LetterCount(ResponseModel):
    """The number of dead letters changed."""

    letters: int


class LetterResult(ResponseModel):
    """A dead letter's state after an action."""

    id: str
    state: str


class EditResult(ResponseModel):
    """The columns that changed. ``state`` is present if the record was also replayed."""

    id: str
    changed: list[str]
    state: str = ""


def _audit(action: str) -> Audit:
    return Audit(action, "{letter}")


_PATH: Final = f"{TRUST}/dead-letters"
_LETTER: Final = f"{_PATH}/{{letter}}"

LIST_LETTERS: Final = Operation("console", "GET", _PATH, LetterQuery, list[LetterSummary], right=Right.SEE)
LIST_GROUPS: Final = Operation("console", "GET", f"{_PATH}/groups", GroupQuery, list[LetterGroup], right=Right.SEE)
GET_ALARM: Final = Operation("console", "GET", f"{_PATH}/alarm", NoParameters, AgeAlarm, right=Right.SEE)
LIST_ACTIONS: Final = Operation("console", "GET", f"{_PATH}/audit", ActionQuery, list[LetterAction], right=Right.AUDIT)
ASSIGN_LETTERS: Final = Operation(
    "console",
    "POST",
    f"{_PATH}/assign",
    AssignRequest,
    LetterCount,
    Audit("assign"),
    right=Right.RESOLVE,
)
HOLD_LETTERS: Final = Operation(
    "console",
    "POST",
    f"{_PATH}/hold",
    HoldRequest,
    LetterCount,
    Audit("hold"),
    right=Right.RESOLVE,
)
ADD_NOTE: Final = Operation(
    "console",
    "POST",
    f"{_PATH}/note",
    LetterSelection,
    LetterCount,
    Audit("note"),
    right=Right.RESOLVE,
)
LINK_TICKET: Final = Operation(
    "console",
    "POST",
    f"{_PATH}/link",
    LinkRequest,
    LetterCount,
    Audit("link"),
    right=Right.RESOLVE,
)
GET_LETTER: Final = Operation("console", "GET", _LETTER, NoParameters, LetterDetail, right=Right.SEE)
LIST_EDITS: Final = Operation("console", "GET", f"{_LETTER}/edits", NoParameters, list[LetterEdit], right=Right.SEE)
REPLAY_LETTER: Final = Operation(
    "console", "POST", f"{_LETTER}/replay", Reason, LetterResult, _audit("replay"), 202, right=Right.RESOLVE
)
DISCARD_LETTER: Final = Operation(
    "console", "POST", f"{_LETTER}/discard", Reason, LetterResult, _audit("discard"), right=Right.DISCARD
)
REOPEN_LETTER: Final = Operation(
    "console", "POST", f"{_LETTER}/undo", Reason, LetterResult, _audit("undo"), right=Right.DISCARD
)
EDIT_LETTER: Final = Operation(
    "console", "POST", f"{_LETTER}/edit", EditRequest, EditResult, _audit("edit"), right=Right.RESOLVE
)
EDIT_AND_REPLAY_LETTER: Final = Operation(
    "console", "POST", f"{_LETTER}/edit-and-replay", EditRequest, EditResult, _audit("edit"), 202, right=Right.RESOLVE
)


def _describe_group(group: Mapping[str, Any]) -> list[str]:
    number = f"{group['letters']:>7}{'+' if group['more'] else ' '}"
    return [f"{number} {group['cause']}  {group['meaning']}. {group['advice']}"]


COMMANDS: Final = (
    Command(
        "dead groups",
        LIST_GROUPS,
        "List the causes of failed records, largest group first, with what to do about each.",
        (Option("state", "Filter by state."),),
        text=Each(_describe_group, empty="0 {request.state}"),
        pipes_text=True,
    ),
    Command(
        "dead audit",
        LIST_ACTIONS,
        """Print the audit trail for failed records, oldest first.

        Entries hold no values from the records. `esrbridge reports audit` lists all other actions too.
        """,
        (
            Option("letter", "Filter by full dead letter ID."),
            Option("operation", "Filter by plan number.", name="--plan"),
            Option("after", "Continue after this entry number."),
        ),
        text=Each(
            "{number}  {at}  {who}  {action}[  {letter}][  plan {operation}][  {columns}]",
            "[  {why}]",
            empty="No audit entries match.",
            more="--after {number}",
        ),
    ),
)
