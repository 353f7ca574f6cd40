"""HTTP contract of ``outbound`` for its summary and for completions sent to ESR. See also ``accounts``."""

from datetime import date
from typing import Final, Literal, Self

from pydantic import ConfigDict, Field, NaiveDatetime, model_validator

from shared.contracts.base import STORABLE, TRUST, Counts, Identifier, Limit, NoParameters, RequestModel, ResponseModel
from shared.contracts.operation import Audit, Operation
from shared.contracts.rights import Right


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
    person_id: Identifier = ""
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


class CaseQuery(RequestModel):
    """Query parameters for a page of cases. The cursor is the last person and key on the previous page."""

    person_id: Identifier = ""
    key: Identifier = ""
    limit: Limit = 100


class OutboundSummary(ResponseModel):
    """Accounts, certifications, evidence items and completions, each counted by state."""

    accounts: Counts
    certification: Counts
    evidence: Counts
    completions: Counts


class WrittenFile(ResponseModel):
    """The number of completions written."""

    completions: int


class CompletionCase(ResponseModel):
    """A completion that needs an operator's attention. The latest item's fields are null if it was never sent."""

    person_id: str
    key: str
    state: str
    code: str
    reference: str | None
    change: str | None
    sent_file: str | None
    position: int | None
    column: str = ""
    meaning: str
    advice: str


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
    Audit("completions: write", "{day}", default="now"),
    201,
    right=Right.RESOLVE,
    is_routine=True,
)
LIST_CASES: Final = Operation(
    "outbound", "GET", f"{TRUST}/completion-cases", CaseQuery, list[CompletionCase], right=Right.SEE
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
    Audit("completions: {decision}", "{reference}{file}{code}", people=("person_id",)),
    right=Right.RESOLVE,
)
