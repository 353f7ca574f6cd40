"""HTTP contract of ``confirmations``: records sent to ESR and their confirmations.

Only ``text``, which is ESR's own wording, may hold a name. It is masked unless the request sets ``reveal``.
"""

from collections.abc import Callable
from datetime import date
from typing import Annotated, Final, Literal, TypeVar

from pydantic import Field

from shared.contracts.attention.answers import CompletionStatus
from shared.contracts.base import (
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
    Timestamp,
)
from shared.contracts.choices import DEFAULT_PAGE_SIZE, MAX_COMPLETION_HISTORIES, MAX_ROWS
from shared.contracts.command import Command, Each, Option, Table
from shared.contracts.operation import Audit, Fields, Operation
from shared.contracts.personal import PERSONAL
from shared.contracts.rights import Right
from shared.contracts.staff.lookup import PersonOrNone


class CompletionFilter(RevealQuery):
    """Filters on completions."""

    person_id: PersonOrNone = None
    key: Identifier | None = None
    reference: Identifier | None = None
    file: Identifier | None = None
    after: Cursor = ""


class ItemQuery(CompletionFilter):
    """Query parameters for a page of items.

    ``after`` is ``<file>~<position>`` of the last item on the previous page. Set ``overdue`` to list only items that
    ESR should have confirmed by now and that have not been resent.
    """

    state: Literal["open", "confirmed", "rejected"] | None = None
    code: Identifier | None = None
    overdue: bool = False
    limit: Limit = MAX_ROWS


class LedgerQuery(CompletionFilter):
    """Query parameters for a ledger page. Set ``after`` to the previous page's ``next`` cursor."""

    limit: int = Field(default=50, ge=1, le=MAX_COMPLETION_HISTORIES)


class PageQuery(RevealQuery):
    """Pagination parameters. Set ``after`` to the previous page's ``next`` cursor."""

    after: Cursor = ""
    limit: Limit = 100


class SentFileQuery(PageQuery):
    """Query parameters for a page of completion files. Set ``file`` to select one by name."""

    file: Identifier | None = None


class TextQuery(RevealQuery):
    """A line in an ESR confirmation file."""

    file: Identifier
    line: int = Field(ge=1, lt=2**31)


class DayRange(RequestModel):
    """An inclusive date range."""

    since: date | None = None
    until: date | None = None


class SentRecord(ResponseModel):
    """A record in a completion file."""

    reference: str
    person_id: str
    key: str
    competence_id: str
    achieved_on: DayOrEmpty
    expires_on: DayOrEmpty
    change: str
    replaces: str
    sent_file: str
    position: int
    sent_at: Timestamp


class FileLine(ResponseModel):
    """A line in an ESR confirmation file."""

    file: str
    line: int


class AnswerText(FileLine):
    """ESR's text on a line, which is empty if there is none."""

    text: str = ""
    person_id: Annotated[str, PERSONAL] = Field(
        default="", description="Whom a revealed text is about, if it is known."
    )


class TextGroup(AnswerText):
    """Rejections whose texts differ only in numbers, dates or names, with one example and the first few references."""

    number: int
    references: list[str]


class Item(ResponseModel):
    """A record sent to ESR, and its status."""

    sent: SentRecord
    state: str
    overdue: bool
    overdue_at: Timestamp | None
    code: str
    warning: bool
    esr_record_id: str
    revision: int
    settled_at: Timestamp | None
    answer: FileLine | None
    text: str = ""


class RecordConfirmation(AnswerText):
    """ESR's confirmation of an item. ``odd`` lists any anomaly codes."""

    position: int
    type: str
    status: str
    level: str
    code: str
    esr_record_id: str
    odd: list[str]


class CodeExplanation(ResponseModel):
    """A code's meaning and advice. ESR's rejection codes also have a ``remedy``, described by ``next``."""

    code: str
    meaning: str
    advice: str
    remedy: str = ""
    next: str = ""


class LedgerItem(Item):
    """An item with all its confirmations. ``words`` is present only if the item has a code."""

    due_at: Timestamp | None
    answers: list[RecordConfirmation]
    words: CodeExplanation | None = None


class LmsCompletion(ResponseModel):
    """The completion as the LMS last reported it."""

    stream: str
    file: str
    certification: str
    competence_id: str
    competence_name: str
    achieved_on: DayOrEmpty
    expires_on: DayOrEmpty
    reason: str
    revision: int


class Withdrawal(ResponseModel):
    """The reason a completion was withdrawn."""

    reason: str


class Withholding(ResponseModel):
    """The reason a completion was not sent."""

    code: str


class FullFileDifference(ResponseModel):
    """A difference between a confirmed completion and a later full file."""

    file: str
    reference: str
    difference: str
    held: str


class CompletionHistory(ResponseModel):
    """A completion's history, from the LMS's report to its current status."""

    person_id: str
    key: str
    completed: LmsCompletion | None
    withdrawn: Withdrawal | None
    withheld: Withholding | None
    items: list[LedgerItem]
    differences: list[FullFileDifference]
    now: CompletionStatus


class LedgerPage(ResponseModel):
    """A page of the ledger. ``next`` is empty on the last page."""

    completions: list[CompletionHistory]
    next: str


class SentTotals(ResponseModel):
    """Record counts, where sent = confirmed + refused + open. ``named`` lists the first few open references."""

    day: date
    sent: int
    confirmed: int
    refused: int
    open: int
    overdue: int
    named: list[str]


class NightTotals(SentTotals):
    """The totals of a day's completion files."""

    files: int


class WholeFileConfirmation(AnswerText):
    """ESR's confirmation of a completion file as a whole."""

    status: str
    code: str


class SentFile(SentTotals):
    """The totals of one completion file."""

    file: str
    sent_at: Timestamp
    answers: list[WholeFileConfirmation]


class SentFilePage(ResponseModel):
    """A page of completion files. ``next`` is empty on the last page."""

    files: list[SentFile]
    next: str


class RefusalGroup(CodeExplanation):
    """The items that ESR rejected with one code. ``standing`` counts those that still wait for someone."""

    number: int
    standing: int
    oldest: date
    texts: list[TextGroup] = Field(default_factory=list)
    """Groups the standing rejections, if the code does not say what is wrong."""


class Anomaly(CodeExplanation):
    """A confirmation that matches no item or contradicts another confirmation."""

    file: str
    line: int
    reference: str
    sent_file: str
    position: int
    found_at: Timestamp
    person_id: Annotated[str, PERSONAL] = ""
    about: Annotated[str, PERSONAL] = ""
    """The person and competence, as far as the line identifies them."""
    text: str = ""


class AnomalyPage(ResponseModel):
    """A page of anomalies. ``next`` is empty on the last page."""

    unmatched: list[Anomaly]
    next: str


_PATH: Final = f"{TRUST}/completions"

Result = TypeVar("Result")


def _declare_read(
    path: str,
    query: Callable[Fields, RevealQuery],
    response: type[Result],
    right: Right,
    subject: str = "texts from ESR",
) -> Operation[Fields, Result]:
    """Return a route whose response has ESR's texts. Revealing them needs a further right, and is audited."""
    audit = Audit("completions: reveal", subject, only_if="reveal")
    return Operation("confirmations", "GET", path, query, response, audit, right=right, reveal_right=Right.REVEAL)


COUNT_ITEMS: Final = Operation("confirmations", "GET", f"{_PATH}/summary", NoParameters, Counts, right=Right.SEE)
LIST_ITEMS: Final = _declare_read(_PATH, ItemQuery, list[Item], Right.PERSON, "{reference}")
GET_LEDGER: Final = _declare_read(f"{_PATH}/ledger", LedgerQuery, LedgerPage, Right.PERSON, "{reference}")
LIST_SENT_FILES: Final = _declare_read(f"{_PATH}/files", SentFileQuery, SentFilePage, Right.SEE)
LIST_NIGHTS: Final = Operation("confirmations", "GET", f"{_PATH}/nights", DayRange, list[NightTotals], right=Right.SEE)
LIST_REFUSALS: Final = _declare_read(f"{_PATH}/refused", RevealQuery, list[RefusalGroup], Right.SEE)
LIST_ANOMALIES: Final = _declare_read(f"{_PATH}/unmatched", PageQuery, AnomalyPage, Right.SEE)
GET_TEXT: Final = _declare_read(f"{_PATH}/text", TextQuery, AnswerText, Right.SEE, "{file}:{line}")

_SHOW_TEXTS: Final = Option("reveal", "Show ESR's texts, which may name people. This is audited.")
_FILE: Final = Option("file", "Filter by completion file.")
_FILTERS: Final = (
    Option("person_id", "Only this person's: a name or any of their numbers.", name="--person"),
    Option("key", "Filter by completion key (the LMS's own reference)."),
    Option("reference", "Filter by the reference sent to ESR."),
    _FILE,
    _SHOW_TEXTS,
)
_TOTALS: Final = {
    "Sent": "{sent:,}",
    "Confirmed": "{confirmed:,}",
    "Refused": "{refused:,}",
    "Open": "{open:,}",
    "Overdue": "{overdue:,}",
}
_NEXT_PAGE: Final = "[There are more. Add --after '{next}']"

COMMANDS: Final = (
    Command(
        "completions list",
        LIST_ITEMS,
        """List sent items by file and position, with their status.

        The cursor for --after is the last item's file and position, joined by ~.
        """,
        (
            *_FILTERS,
            Option("state", "Filter by state."),
            Option("code", "Filter by ESR code."),
            Option("overdue", "Only items with an overdue confirmation that have not been resent."),
            Option("limit", default=DEFAULT_PAGE_SIZE),
        ),
        text=Table(
            {
                "Reference": "{sent.reference}",
                "Person": "{sent.person_id}",
                "Competence": "{sent.competence_id}",
                "Achieved": "{sent.achieved_on}",
                "Change": "{sent.change}",
                "State": "{state}[ {code}][, overdue{overdue!x}]",
                "ESR's text (--reveal)": "[{text}]",
            },
            empty="No sent items match.",
            more="--after {sent.sent_file}~{sent.position}",
        ),
    ),
    Command(
        "completions show",
        GET_LEDGER,
        "Show the history of each completion since the LMS reported it, with every item and confirmation.",
        (*_FILTERS, Option("limit", "Maximum completions per page.")),
        text=(
            Each(
                "Person {person_id}[, {completed.competence_name!c}][, achieved {completed.achieved_on}]: {now.text}",
                "[  {now.next}]",
                "[  Why it was withdrawn: {withdrawn.reason}]",
                Each(
                    "  {sent.reference} ({sent.change}), sent {sent.sent_at}: {state}[ {settled_at}]"
                    "[, overdue{overdue!x}]",
                    "[    {words.code}: {words.meaning}.]",
                    "[    ESR's text (--reveal): {text}]",
                    of="items",
                    empty="  Key: {key}",
                ),
                Each("  Differs in {file}: {difference}[; ESR has {held}]", of="differences"),
                of="completions",
                empty="No completions match.",
            ),
            _NEXT_PAGE,
        ),
    ),
    Command(
        "completions files",
        LIST_SENT_FILES,
        """List completion files, newest first, with totals and the references of open completions.

        For each file, sent = confirmed + refused + open.
        """,
        (_FILE, _SHOW_TEXTS),
        text=(
            Table({"File": "{file}", **_TOTALS}, of="files", empty="No completion files match."),
            Each(
                "[Open in {file}: {named}]", Each("[ESR's text in {file} (--reveal): {text}]", of="answers"), of="files"
            ),
            _NEXT_PAGE,
        ),
    ),
    Command(
        "completions night",
        LIST_NIGHTS,
        "Show completion files grouped by day, newest first.",
        (Option("since", "Start date."), Option("until", "End date.")),
        text=Table(
            {"Day": "{day}", "Files": "{files:,}", **_TOTALS, "Open references": "{named}"},
            empty="No completion files were sent in that period.",
        ),
    ),
    Command(
        "completions refused",
        LIST_REFUSALS,
        """Show refusals by ESR's code, with the meaning, the advice, the bridge's next step, the count and the age.

        `standing` counts those that still wait for someone. Where the code gives no reason, `texts` groups them by
        ESR's text.
        """,
        (_SHOW_TEXTS,),
        text=Each(
            "{code}: {meaning}",
            "  {number:refusal} since {oldest}, of which {standing:is/are} not resolved.",
            Each(
                "  {number:refusal} with a text like this (--reveal): {text}", "    Including {references}", of="texts"
            ),
            "[  {advice}{standing!x}]",
            "[  {next}{standing!x}]",
            "  Whose they are: esrbridge completions list {target} --code {code}",
            empty="ESR has not refused any completions.",
        ),
    ),
    Command(
        "completions unmatched",
        LIST_ANOMALIES,
        "Show confirmations from ESR that match nothing that was sent, or contradict others.",
        (_SHOW_TEXTS,),
        text=(
            Each(
                "{file} line {line}[, reference {reference}][, {about}]: {meaning} ({code})",
                "[  ESR's text (--reveal): {text}]",
                "[  {advice}]",
                of="unmatched",
                empty="Every confirmation matches what was sent.",
            ),
            _NEXT_PAGE,
        ),
    ),
)
