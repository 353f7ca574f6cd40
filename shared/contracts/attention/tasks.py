"""HTTP contract of the list of tasks: what someone must decide or correct."""

from datetime import date
from typing import Annotated, Final

from pydantic import Field

from shared.contracts.attention.declaration import Owner
from shared.contracts.attention.issue_kinds import IssueKind
from shared.contracts.base import (
    TRUST,
    Counts,
    Identifier,
    NoParameters,
    PersonLabel,
    Reason,
    ResponseModel,
    RevealQuery,
    Timestamp,
)
from shared.contracts.command import Argument, Command, Option
from shared.contracts.operation import Audit, Operation
from shared.contracts.personal import PERSONAL, Personal
from shared.contracts.rights import Right


class StaffLabel(PersonLabel):
    """Who a task is about. ``name`` and ``employee_number`` are empty unless personal values were revealed."""

    employee_number: Annotated[str, PERSONAL] = ""


class TaskItem(StaffLabel):
    """One of the records that a task is about."""

    person_id: Annotated[str, PERSONAL] = ""
    subject: str = Field(default="", description="The training, if any. A list of tasks has its name, and not its ID.")
    detail: str = Field(default="", description="What is known of it, such as its dates. It has no personal values.")
    value: str = Field(default="", description="The value that is wrong. Empty unless it is revealed.")
    page: str = Field(default="", description="The trust's page for this record alone, if it has one.")
    key: str = Field(default="", description="Only in a list whose entries come and go, and so have their own ages.")
    since: Timestamp | None = None


class TaskCause(ResponseModel):
    """One thing to decide or correct, as a service stores it. What is left empty comes from its kind.

    ``subject`` tells it from others of the same kind and code, and must not change while it lasts. A missed outcome has
    a ``consequence``, and ``explained_by`` names the kind whose task would put it right. ``hold`` is the ID under which
    it is approved or rejected, if its answer is yes or no.
    """

    what: str
    code: str = ""
    subject: str = ""
    person_ids: list[str] = Field(default_factory=list)
    number: int = 1
    since: Timestamp | None = None
    due: date | None = None
    owner: str = ""
    meaning: str = ""
    advice: str = ""
    page: str = ""
    consequence: str = ""
    explained_by: str = ""
    hold: str = ""
    items: list[TaskItem] = Field(default_factory=list)


class SetAside(ResponseModel):
    """Who set a task aside."""

    who: str
    why: str
    at: Timestamp


class OperatorTask(StaffLabel):
    """A task for a team. ``person_id`` is empty unless it is about one person, and ``number`` counts its records."""

    key: str
    what: str
    code: str
    owner: Owner
    needs_decision: bool
    person_id: Annotated[str, PERSONAL] = ""
    people: int
    number: int
    since: Timestamp
    due: date
    consequence: Annotated[str, PERSONAL] = ""
    text: str
    advice: str
    page: str
    hold: str = Field(default="", description="Its ID among the approvals, if its answer is yes or no.")
    set_aside: SetAside | None
    items: Annotated[list[TaskItem], Personal(only_with="people")] = Field(
        default_factory=list, description="Its first 200 records or people."
    )
    item_count: int = Field(default=0, description="How many there are in all.")


class TaskTotals(ResponseModel):
    """The numbers of a trust's tasks. Only ``set_aside`` counts those that were set aside."""

    open: int
    due_today: int
    overdue: int
    set_aside: int
    owners: Counts
    kinds: Counts


class TaskList(ResponseModel):
    """Tasks by due date. ``totals`` ignores the filters, and ``unread`` names the services that did not respond."""

    tasks: list[OperatorTask]
    totals: TaskTotals
    unread: list[str]


class TaskFilter(RevealQuery):
    """Which tasks to list."""

    owner: Owner | None = None
    kind: IssueKind | None = None
    set_aside: bool = False


class SetAsideRequest(Reason):
    """A request to set a task aside, or to bring it back. The name of a kind stands for all its present tasks."""

    key: Annotated[Identifier, Field(min_length=1)]
    undo: bool = False


class SetAsideResult(OperatorTask):
    """The first of the tasks that were set aside or brought back."""

    tasks: int


class LabelRequest(RevealQuery):
    """The people to label."""

    person_ids: list[Identifier]


LIST_TASK_CAUSES: Final = Operation("", "GET", f"{TRUST}/attention/causes", NoParameters, list[TaskCause])
GET_STAFF_LABELS: Final = Operation("outbound", "POST", f"{TRUST}/labels", LabelRequest, dict[str, StaffLabel])

LIST_TASKS: Final = Operation(
    "console",
    "GET",
    f"{TRUST}/tasks",
    TaskFilter,
    TaskList,
    Audit("revealed tasks", "tasks", only_if="reveal"),
    slow=True,
    right=Right.SEE,
    reveal_right=Right.REVEAL,
)
SET_TASK_ASIDE: Final = Operation(
    "console",
    "POST",
    f"{TRUST}/tasks/set-aside",
    SetAsideRequest,
    SetAsideResult,
    Audit("tasks: set aside", "{key}"),
    right=Right.MATCH,
)

COMMANDS: Final = (
    Command(
        "tasks set-aside",
        SET_TASK_ASIDE,
        """Take a task off the list, the status, the digests and the alerts. This decides nothing.

        It comes back if it grows, or if its cause ends and occurs again.
        """,
        (
            Argument("key", "The task's key from `tasks list`, or a kind for all its tasks."),
            Option("undo", "Bring the task back."),
        ),
        text=("[Set aside {tasks:task}{set_aside!x}: {text}]", "[Brought back {tasks:task}{request.undo!x}: {text}]"),
    ),
)
