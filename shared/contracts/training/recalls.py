"""HTTP contract of ``competency`` for recalling false training."""

from datetime import date
from typing import Annotated, Final, Literal

from pydantic import Field

from shared.contracts.base import (
    MAX_BIGINT,
    STORABLE,
    TRUST,
    Counts,
    DayOrEmpty,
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
from shared.contracts.command import Command, Each
from shared.contracts.lms.effects import Effects
from shared.contracts.operation import Audit, Operation
from shared.contracts.personal import PERSONAL
from shared.contracts.rights import Right

Origin = Literal["esr", "lms"]
RecordState = Literal["waiting", "approved", "rejected", "undone"]
Presence = Literal["origin", "copy", "pending", "worklist", "withdrawn", "nothing"]
"""What a side holds. ``pending``: a copy has yet to be written. ``worklist``: ESR's administrator must remove it."""

RowList = Literal["all", "outstanding", "origins", "untrained", "left"]
LIST_LABELS: Final[dict[RowList, str]] = {
    "all": "All records",
    "outstanding": "Copies still to be withdrawn",
    "origins": "False records to remove at their origin",
    "untrained": "Now untrained",
    "left": "Left with the record",
}

Name = Annotated[str, Field(min_length=1, max_length=700, pattern=STORABLE)]
"""Never empty, so that a script's unset variable cannot widen a selection."""


class Selection(RequestModel):
    """The training to recall. It must meet every part that is given."""

    competence: Name | None = Field(default=None, description="A wrong mapping's competence, by ID or name.")
    certification: Name | None = Field(default=None, description="That mapping's certification.")
    course: Name | None = Field(default=None, description="Completions of this course or certification, by ID number.")
    file: Name | None = Field(default=None, description="The file that brought the training, or took it to ESR.")
    since: date | None = Field(default=None, description="The first day of arrival.")
    until: date | None = Field(default=None, description="The last day of arrival.")
    basis: Literal["prior-learning", "unknown"] | None = Field(
        default=None, description="Completions with this basis, except those that were kept back."
    )
    sent: Literal["unasked"] | None = Field(
        default=None, description="Only completions that went to ESR before their basis was in doubt."
    )
    origin: Origin | None = Field(default=None, description="Only training that began on this side.")

    def describe(self) -> str:
        """Return the selection in words."""
        parts = {
            f"mapping of {self.competence} to {self.certification}": self.competence,
            f"course {self.course}": self.course,
            f"basis {self.basis}": self.basis,
            "sent unasked": self.sent,
            f"file {self.file}": self.file,
            f"arrived since {self.since}": self.since,
            f"until {self.until}": self.until,
            "from ESR": self.origin == "esr",
            "from the LMS": self.origin == "lms",
        }
        return ", ".join(words for words, is_given in parts.items() if is_given)


class Recall(ResponseModel):
    """A recall, with who opened it and the number of its records in each state."""

    number: int
    selection: dict[str, str | None]
    """The fields of ``Selection``."""
    description: str
    who: str
    why: str
    at: Timestamp
    people: int
    waiting: int
    approved: int
    rejected: int
    undone: int
    still_recalled: int = Field(default=0, description="The undone records that another recall still covers.")

    @property
    def hold_id(self) -> str:
        """Its ID among the holds."""
        return f"recall-{self.number}"


class RecallRequest(StrictReason, Selection):
    """Opens a recall. Unknown keys are rejected, because a mistyped one would widen the selection."""


class UndoRequest(StrictReason):
    """Undoes a recall, or ``only`` part of it."""

    only: list[Name] = Field(
        default_factory=list, max_length=MAX_ROWS, description="People's names or numbers, or keys."
    )


class RecallQuery(RevealQuery):
    """Query parameters for one of a recall's lists."""

    rows: RowList = "all"
    offset: Annotated[int, Field(ge=0, le=MAX_BIGINT)] = 0
    limit: Annotated[int, Field(ge=0, le=MAX_BIGINT)] | None = None


class RecallRow(PersonLabel):
    """A record, with what each side holds of it now. ``left_on`` is set if the person left while ESR had it."""

    key: str
    person_id: str
    employee_number: str
    competence: str
    certification: str
    achieved_on: str
    state: RecordState
    in_esr: Presence
    in_lms: Presence
    left_on: DayOrEmpty
    lacks: str = ""
    """The competence that an untrained person has lost. Under a wrong mapping it may differ from the record's."""
    lists: list[RowList]


class RecallDetails(Recall):
    """A recall with the rows of one list. ``counts`` has the length of each list."""

    checksum: str
    is_clear: bool
    """Whether it was approved, and neither side has a copy any more."""
    effects: Effects | None = Field(default=None, description="What approving the records that wait would do.")
    counts: Counts
    rows: Annotated[list[RecallRow], PERSONAL] = Field(default_factory=list)


class ArrivalQuery(RequestModel):
    """Selects files by their name and the UK day on which they arrived."""

    name: Name | None = None
    since: date | None = None
    until: date | None = None


class SentFileQuery(RequestModel):
    """The name of a completion file."""

    name: Name


class PeopleQuery(RequestModel):
    """The people whose copies are wanted."""

    person_ids: list[Identifier]


class CompletionRef(ResponseModel):
    """Identifies a completion for ESR."""

    person_id: str
    key: str


class EsrCopy(CompletionRef):
    """What ESR holds of a completion."""

    competence_id: str
    achieved_on: str
    presence: Presence
    withdrawn_on: DayOrEmpty


class LmsCopy(ResponseModel):
    """A copy that the LMS holds, or that waits to be written. ``certification`` is empty for evidence."""

    person_id: str
    key: str
    certification: str
    day: str
    presence: Presence


class Copies(ResponseModel):
    """Some people's copies on both sides, and the last day of each leaver."""

    in_esr: list[EsrCopy]
    in_lms: list[LmsCopy]
    left_on: dict[str, str]


_RECALLS: Final = f"{TRUST}/recalls"

LIST_RECALLS: Final = Operation("competency", "GET", _RECALLS, NoParameters, list[Recall], right=Right.SEE)
OPEN_RECALL: Final = Operation(
    "competency",
    "POST",
    _RECALLS,
    RecallRequest,
    Recall,
    Audit("recall: open", "training"),
    right=Right.RESOLVE,
)
GET_RECALL: Final = Operation(
    "competency",
    "GET",
    f"{_RECALLS}/{{number}}",
    RecallQuery,
    RecallDetails,
    Audit("recall: reveal", "recall-{number}", only_if="reveal"),
    slow=True,
    right=Right.SEE,
    reveal_right=Right.REVEAL,
)
UNDO_RECALL: Final = Operation(
    "competency",
    "POST",
    f"{_RECALLS}/{{number}}/undo",
    UndoRequest,
    Recall,
    Audit("recall: undo", "recall-{number}"),
    right=Right.APPLY,
)

LIST_FILE_NUMBERS: Final = Operation("ingest", "POST", f"{TRUST}/file-numbers", ArrivalQuery, dict[str, list[int]])
LIST_SENT: Final = Operation("outbound", "POST", f"{TRUST}/sent-completions", SentFileQuery, list[CompletionRef])
LIST_COPIES: Final = Operation("outbound", "POST", f"{TRUST}/training-copies", PeopleQuery, Copies)

COMMANDS: Final = (
    Command(
        "completions recall open",
        OPEN_RECALL,
        "Select false training by mapping, course, basis, file or arrival. Nothing changes until it is approved.",
        text=(
            "Recall {number} waits for approval: {waiting:record} of {people:person/people}.",
            "next: esrbridge approvals show {target} recall-{number}",
        ),
    ),
    Command(
        "completions recall list",
        LIST_RECALLS,
        "List the recalls, with the number of their records in each state.",
        text=Each(
            "Recall {number}: {description}",
            "  Opened by {who}: {why}",
            "  {people:person/people}[, {waiting:record} waiting][, {approved:record} recalled]"
            "[, {rejected:,} rejected][, {undone:,} undone]"
            "[, of which another recall still covers {still_recalled:,}]",
            empty="No training has been recalled.",
        ),
    ),
)
