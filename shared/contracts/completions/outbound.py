"""HTTP contract of ``outbound`` for its summary and for completions sent to ESR. See also ``accounts``."""

from datetime import date
from typing import Final, Literal, Self

from pydantic import ConfigDict, Field, NaiveDatetime, model_validator

from shared.contracts.base import STORABLE, TRUST, Counts, Identifier, Limit, NoParameters, RequestModel, ResponseModel
from shared.contracts.choices import MAX_ROWS
from shared.contracts.command import Argument, Command, Option
from shared.contracts.operation import Audit, Operation
from shared.contracts.rights import Right
from shared.contracts.staff.lookup import NO_PERSON, PersonOrEmpty


class CompletionReason(RequestModel):
    """The actor and reason for an action on completions. Unknown keys are rejected."""

    model_config = ConfigDict(extra="forbid")
    who: Identifier = Field(min_length=1)
    why: str = Field(min_length=1, max_length=1000, pattern=STORABLE)


class FileOrder(CompletionReason):
    """A request to write a completion file now.

    If ``day`` is set, the file contains the completions that missed that day's cut-off. Nothing is sent twice.
    """

    day: date | None = None


class LastFile(CompletionReason):
    """The last completion file or confirmation that ESR received.

    ``until`` is the end of the file's window in UK local time, as given in its header.
    """

    last_file: Identifier = Field(min_length=1)
    until: NaiveDatetime | None = None


class CompletionDecision(CompletionReason):
    """A decision on a completion.

    Identify the completion by one of its references, or by person and key. ``resend`` can also apply to a whole file,
    or to all completions rejected with a given code. ``restore`` undoes ``withdraw``, and ``reopen`` undoes ``settle``.
    """

    decision: Literal["resend", "withdraw", "restore", "settle", "reopen"]
    reference: Identifier = ""
    file: Identifier = ""
    code: Identifier = ""
    person_id: PersonOrEmpty = NO_PERSON
    key: Identifier = ""

    @model_validator(mode="after")
    def _check_subject(self) -> Self:
        if self.decision == "resend":
            is_named = bool(self.reference) + bool(self.file) + bool(self.code) == 1
        else:
            is_named = bool(self.reference) != bool(self.person_id and self.key)
        if not is_named:
            raise ValueError(
                "give exactly one of 'reference', 'file' and 'code' to resend. Otherwise give either 'reference', or "
                "'person_id' and 'key'"
            )
        return self


class WorklistQuery(RequestModel):
    """Query parameters for a page of the worklist. The cursor is the last reference on the previous page."""

    after: Identifier = ""
    limit: Limit = MAX_ROWS


class WorklistClosure(CompletionReason):
    """An operator's word that ESR's administrator has carried out an entry of the worklist."""

    reference: Identifier = Field(min_length=1)


class WorklistEntry(ResponseModel):
    """A record that ESR's administrator has to add, delete or give the new dates. Dates are ISO, or empty."""

    reference: str
    person_id: str
    employee_number: str
    competence_id: str
    competence_name: str
    esr_record_id: str
    date_from: str
    date_to: str
    action: Literal["delete", "change", "add"]
    new_date_from: str
    new_date_to: str
    instruction: str
    code: str
    meaning: str


class OutboundSummary(ResponseModel):
    """Accounts, certifications, evidence items and completions, each counted by state."""

    accounts: Counts
    certification: Counts
    evidence: Counts
    completions: Counts


class WrittenFile(ResponseModel):
    """The number of completions written."""

    completions: int


class FileNumbering(ResponseModel):
    """The sequence number of the next file."""

    last_file: str
    next_number: int


class CompletionResult(ResponseModel):
    """The result of a decision: ``completions`` after a resend, otherwise the completion and its state."""

    decision: str
    completions: int = 0
    person_id: str = ""
    key: str = ""
    state: str = ""


GET_SUMMARY: Final = Operation(
    "outbound", "GET", f"{TRUST}/outbound/summary", NoParameters, OutboundSummary, right=Right.SEE
)
WRITE_COMPLETION_FILE: Final = Operation(
    "outbound",
    "POST",
    f"{TRUST}/completion-files",
    FileOrder,
    WrittenFile,
    Audit("completions: write", "{day}"),
    201,
    right=Right.RESOLVE,
    is_routine=True,
)
SET_LAST_FILE: Final = Operation(
    "outbound",
    "POST",
    f"{TRUST}/completion-numbers",
    LastFile,
    FileNumbering,
    Audit("completions: number", "{last_file}"),
    right=Right.RESOLVE,
)
DECIDE_COMPLETION: Final = Operation(
    "outbound",
    "POST",
    f"{TRUST}/completion-decisions",
    CompletionDecision,
    CompletionResult,
    Audit("completions: {decision}", "{reference}{file}{code}"),
    right=Right.RESOLVE,
)
LIST_WORKLIST: Final = Operation(
    "outbound",
    "GET",
    f"{TRUST}/completion-worklist",
    WorklistQuery,
    list[WorklistEntry],
    right=Right.RESOLVE,
)
CLOSE_WORKLIST_ENTRY: Final = Operation(
    "outbound",
    "POST",
    f"{TRUST}/completion-worklist/done",
    WorklistClosure,
    CompletionResult,
    Audit("completions: done", "{reference}"),
    right=Right.RESOLVE,
)

_REFERENCE: Final = Option("reference", "Any of the completion's references, as returned by ESR.")
_COMPLETION: Final = (
    _REFERENCE,
    Option("person_id", "The person's name or any of their numbers. Use with --key.", name="--person"),
    Option("key", "Completion key. Use with --person."),
)
_DECIDED_TEXT: Final = "Recorded the decision '{decision}' for person {person_id}.[ The completion is now {state}.]"


def _choose(decision: str, opposite: str) -> Option:
    return Option(
        "decision",
        "Undo this decision.",
        name="--undo",
        kind=bool,
        default=False,
        convert=lambda undo: opposite if undo else decision,
    )


COMMANDS: Final = (
    Command(
        "completions resend",
        DECIDE_COMPLETION,
        """Resend completions that ESR has not loaded, in the next file and marked as resends.

        Needs one of --reference, --file and --code.
        """,
        (
            _REFERENCE,
            Option("file", "Resend all completions in this file."),
            Option("code", "Resend all completions that ESR rejected with this code."),
        ),
        fixed={"decision": "resend"},
        omit=("person_id", "key"),
        text="{completions:completion} will be sent again in the next file.",
    ),
    Command(
        "completions withdraw",
        DECIDE_COMPLETION,
        """Withdraw a completion from ESR, or stop it being sent, whatever the LMS reports.

        Needs --reference, or --person and --key. After --undo, the completion is sent again under a new reference.
        """,
        (*_COMPLETION, _choose("withdraw", "restore")),
        omit=("file", "code"),
        text=_DECIDED_TEXT,
    ),
    Command(
        "completions settle",
        DECIDE_COMPLETION,
        """Abandon a case. Nothing more is sent for it until the LMS reports a change.

        Needs --reference, or --person and --key. A late confirmation from ESR still counts.
        """,
        (*_COMPLETION, _choose("settle", "reopen")),
        omit=("file", "code"),
        text=_DECIDED_TEXT,
    ),
    Command(
        "completions done",
        CLOSE_WORKLIST_ENTRY,
        "Close an entry of the worklist that has been carried out, if ESR's feed does not show the change.",
        (Option("reference", "The entry's reference."),),
        text="Closed the entry {request.reference} for person {person_id}.",
    ),
    Command(
        "completions write",
        WRITE_COMPLETION_FILE,
        """Write a completion file now, or rerun a day's cut-off, and deliver any undelivered files.

        A rerun writes only what that day missed.
        """,
        (Option("day", "Rerun the cut-off for this day."),),
        text="Wrote {completions:completion} for ESR.",
    ),
    Command(
        "completions advance",
        SET_LAST_FILE,
        """Continue numbering after a file that was sent before the database was restored. Numbers never decrease.

        References also skip any number that a lost file may have used. Without --until, the file's window ends at the
        start of its day.
        """,
        (
            Argument("last_file", "The last completion file or confirmation that ESR received.", name="FILE"),
            Option("until", "End of the file's window, if known. See the file's header."),
        ),
        text="The next file after {last_file} has the number {next_number}.",
    ),
)
