"""HTTP contract of ``ingest``: files and their lines, full file requests, and batches posted over HTTP."""

from datetime import date
from typing import Annotated, Final, Literal

from pydantic import Field

from shared.common.control_characters import CONTROLS
from shared.contracts.base import (
    TRUST,
    Attributed,
    Counts,
    Cursor,
    Limit,
    NoParameters,
    Reason,
    RequestModel,
    ResponseModel,
    Timestamp,
)
from shared.contracts.choices import DEFAULT_PAGE_SIZE, FileStatus
from shared.contracts.command import Argument, Command, Each, Option, Table
from shared.contracts.operation import Audit, Operation
from shared.contracts.rights import Right

MAX_FEED_DAYS: Final = 60
MAX_BATCH_RECORDS: Final = 5000

MAX_UPLOAD_BYTES: Final = 128 * 1024 * 1024
"""Larger files must be put in their inbound folder."""


class FileQuery(RequestModel):
    """Query parameters for a page of files, newest first.

    ``after`` and ``before`` are ``<received_at>~<name>~<sha256>`` of the adjacent page's last and first file
    respectively. Set ``unsettled`` to list only files that are waiting or in progress. Set ``requests=false`` to
    exclude HTTP batches, or ``folders=false`` to list only those.
    """

    status: FileStatus | None = None
    unsettled: bool = False
    requests: bool = True
    folders: bool = True
    after: Cursor = ""
    before: Cursor = ""
    limit: Limit = DEFAULT_PAGE_SIZE


class FileDecision(Reason):
    """A decision on a file. Use ``sha256``, or a prefix of it, to distinguish files with the same name."""

    sha256: str = Field(default="", pattern=r"^[0-9a-f]{0,64}$")


class UploadQuery(RequestModel):
    """The name of an uploaded file and its destination folder."""

    name: str = Field(pattern=rf"^[^/\\{CONTROLS}]{{1,200}}$")
    origin: Literal["esr", "lms", "trust", "posts"] = "esr"
    why: str = Field(default="", max_length=1000, description="A reason for the audit trail.")


class FeedDayQuery(RequestModel):
    """Selects the number of days to list, counting back from today."""

    days: int = Field(default=14, ge=1, le=MAX_FEED_DAYS)


class ReceiptQuery(RequestModel):
    """Pagination parameters for a batch's records."""

    offset: int = Field(default=0, ge=0, le=MAX_BATCH_RECORDS)
    limit: Limit = 100


class FileFault(ResponseModel):
    """A validation error or warning. ``line`` is 0 if it concerns the whole file."""

    code: str
    line: int
    column: str | None
    text: str


class FileSummary(ResponseModel):
    """A file's status.

    ``accounted`` counts records by outcome. ``reasons`` counts parked and ignored records by reason.
    """

    vpd: str
    name: str
    received_at: Timestamp
    kind: str
    """A kind in the ESR profile, ``completions`` or ``certifications`` from the LMS, or ``non_staff``."""
    status: FileStatus
    """How far the file has been processed.

    ``ready``, ``splitting``, ``split``: in progress. ``complete``: every line has an outcome. ``checked``: valid, and
    waiting for the previous file. ``held``: valid, and waiting for another file or an operator. ``discarded``: closed
    by an operator. ``quarantined``: invalid; nothing was applied. ``refused``: valid, but will never be applied.
    """
    code: str
    """Why the file is held, quarantined or refused."""
    reason: str
    faults: list[FileFault]
    """Up to 100 errors of a quarantined file, or the warnings about an accepted table."""
    warned_records: int
    """Records accepted with a warning. ``esrbridge files validate`` lists them."""
    repeats: int
    """How often the same bytes arrived again. They are applied once."""
    records: int
    """The number of lines between the header and the trailer."""
    accounted: Counts
    """Lines by outcome, adding up to ``records``. Empty for a file that is not applied.

    The outcomes are ``applied``, ``unchanged``, ``superseded``, ``parked``, ``ignored`` and ``dead_lettered``.
    """
    reasons: Counts
    adds_up: bool
    """Whether every line has an outcome."""
    released: bool
    """Whether an operator released the file."""
    answered: bool
    """Whether the sender has been sent a confirmation, or expects none."""
    sha256: str


class FileConfirmation(ResponseModel):
    """A confirmation written for ESR. ``delivered_at`` is empty until it is delivered."""

    name: str
    status: str
    delivered_at: str


class FileDetail(FileSummary):
    """Details of a received file. ``offers`` lists the actions available to an operator."""

    confirmations: list[FileConfirmation]
    offers: list[str]


class LineOutcome(ResponseModel):
    """The outcome of one line. ``code`` is present if it was dead-lettered."""

    file: str
    line: int
    fate: str
    rule: str
    reason: str
    code: str = ""


class FileActionResult(ResponseModel):
    """A file's status after an action."""

    vpd: str
    file: str
    sha256: str
    status: str


class UploadedFile(ResponseModel):
    """The name under which an upload was stored."""

    vpd: str
    name: str
    sha256: str


class AbsentPerson(ResponseModel):
    """A person missing from a full file."""

    person_id: str
    absent_from: str
    last_file: str


class MissingQuery(RequestModel):
    """Use ``sha256``, or a prefix of it, to distinguish files with the same name."""

    sha256: str = Field(default="", pattern=r"^[0-9a-f]{0,64}$")


class MissingPerson(ResponseModel):
    """A person whom a held full file leaves out, and the last file that had them."""

    person_id: str
    last_file: str


class CalendarAlarm(ResponseModel):
    """An alarm raised by the file calendar."""

    kind: str
    subject: str
    raised_at: Timestamp


class FullFileRequest(Attributed):
    """An earlier request for a full file. ``as_at`` is UK local time without an offset."""

    file: str
    as_at: Timestamp
    delivered: bool


class RequestedFullFile(ResponseModel):
    """The request that will be sent to ESR. ``as_at`` is UK local time without an offset."""

    vpd: str
    file: str
    as_at: Timestamp


class Rereading(ResponseModel):
    """How far the archived files have been read again. Unless it ``is_pending``, the rest is the latest result."""

    vpd: str
    is_pending: bool
    stage: str
    """What is being done, with ``done`` of ``total`` records or files. Empty while nothing is."""
    done: int
    total: int
    finished_at: Timestamp | None
    files: int
    """The number of files that were read."""
    findings: list[str]
    """A sentence for each kind of difference from the stored records."""
    correction: str
    """The name of the held file that would correct them, if there is one."""
    needs_full_file: bool
    """Whether the archive does not reach back to a full file, so that only some records were checked."""


class FeedDay(ResponseModel):
    """Whether a day's ESR file was applied overnight, and its issues by kind."""

    vpd: str
    day: date
    applied: bool
    issues: Counts


class AcceptedBatch(ResponseModel):
    """The receipt for a batch."""

    receipt: str
    records: int
    status_url: str


class BatchError(ResponseModel):
    """A validation error in a batch. ``index`` is zero-based, or null if the error concerns the whole batch."""

    index: int | None
    field: str
    code: str
    text: str


class RejectedBatch(ResponseModel):
    """The validation errors of a rejected batch. No records were stored."""

    detail: str
    faults: list[BatchError]


class RecordOutcome(ResponseModel):
    """The outcome of one record of a batch."""

    reference: str
    line: int
    fate: str
    rule: str
    reason: str
    code: str = ""


class Receipt(ResponseModel):
    """The outcome of a batch. Either ``completions`` or ``people`` is present."""

    receipt: str
    status: str
    code: str
    reason: str
    accounted: Counts
    reasons: Counts
    adds_up: bool
    records: int
    purged: bool
    completions: list[RecordOutcome] = Field(default_factory=list)
    people: list[RecordOutcome] = Field(default_factory=list)
    next_offset: int | None


_FILE: Final = f"{TRUST}/files/{{name}}"

LIST_FILES: Final = Operation("ingest", "GET", f"{TRUST}/files", FileQuery, list[FileSummary], right=Right.SEE)
GET_FILE: Final = Operation("ingest", "GET", _FILE, NoParameters, list[FileDetail], right=Right.SEE)
GET_LINE: Final = Operation("ingest", "GET", f"{_FILE}/lines/{{line}}", NoParameters, LineOutcome, right=Right.SEE)
LIST_MISSING_PEOPLE: Final = Operation(
    "ingest", "GET", f"{_FILE}/missing", MissingQuery, list[MissingPerson], right=Right.PERSON
)
DISCARD_FILE: Final = Operation(
    "ingest",
    "POST",
    f"{_FILE}/discard",
    FileDecision,
    FileActionResult,
    Audit("files: discard", "{name}"),
    right=Right.RELEASE,
)
RECHECK_FILE: Final = Operation(
    "ingest",
    "POST",
    f"{_FILE}/recheck",
    FileDecision,
    FileActionResult,
    Audit("files: recheck", "{name}"),
    right=Right.RELEASE,
    is_routine=True,
)
FILE_ACTIONS: Final = {"discard": DISCARD_FILE, "recheck": RECHECK_FILE}
UPLOAD_FILE: Final = Operation(
    "ingest",
    "POST",
    f"{TRUST}/files",
    UploadQuery,
    UploadedFile,
    Audit("files: upload", "{name}"),
    202,
    right=Right.RESOLVE,
    is_routine=True,
    has_raw_body=True,
    max_body_bytes=MAX_UPLOAD_BYTES,
)

LIST_ABSENT_PEOPLE: Final = Operation(
    "ingest", "GET", f"{TRUST}/absent", NoParameters, list[AbsentPerson], right=Right.PERSON
)
LIST_ALARMS: Final = Operation("ingest", "GET", f"{TRUST}/alarms", NoParameters, list[CalendarAlarm], right=Right.SEE)
LIST_ALL_FEED_DAYS: Final = Operation("ingest", "GET", "/v1/feed-days", FeedDayQuery, list[FeedDay])
LIST_FEED_DAYS: Final = Operation("ingest", "GET", f"{TRUST}/feed-days", FeedDayQuery, list[FeedDay], right=Right.SEE)
LIST_FULL_FILE_REQUESTS: Final = Operation(
    "ingest", "GET", f"{TRUST}/snapshot-requests", NoParameters, list[FullFileRequest], right=Right.SEE
)
REQUEST_FULL_FILE: Final = Operation(
    "ingest",
    "POST",
    f"{TRUST}/snapshot-requests",
    Reason,
    RequestedFullFile,
    Audit("files: request", "full file"),
    202,
    right=Right.RESOLVE,
    is_routine=True,
)
REREAD_FILES: Final = Operation(
    "ingest",
    "POST",
    f"{TRUST}/rereading",
    Reason,
    Rereading,
    Audit("files: reread", "archive"),
    202,
    right=Right.RELEASE,
    is_routine=True,
)
GET_REREADING: Final = Operation("ingest", "GET", f"{TRUST}/rereading", NoParameters, Rereading, right=Right.SEE)

# A batch is a data feed rather than an operator action, so its sender is stored with the file instead of in the audit
# trail. The handlers validate the body themselves in order to report every error with its code.
SEND_COMPLETIONS: Final = Operation(
    "ingest", "POST", f"{TRUST}/completions", NoParameters, AcceptedBatch, status=202, has_raw_body=True
)
SEND_NON_STAFF: Final = Operation(
    "ingest", "POST", f"{TRUST}/non-staff", NoParameters, AcceptedBatch, status=202, has_raw_body=True
)
GET_RECEIPT: Final = Operation("ingest", "GET", f"{TRUST}/receipts/{{receipt}}", ReceiptQuery, Receipt)

FILE_TEXT: Final = Each(
    "{name}: {status}[, {code}: {reason}]",
    "  Received {received_at}[, and {repeats:time} again][, released by an operator{released!x}]. Checksum: {sha256}",
    "  {records:record}[ ({accounted})][, {warned_records:,} with a warning]",
    Each("  {value:,} {key}", of="reasons"),
    Each("  {code}[, line {line}][, {column}]: {text}", of="faults"),
    Each("  Confirmation {name}: {status}[, delivered {delivered_at}]", of="confirmations"),
    "[  You can: {offers}]",
)

_NAME: Final = Argument("name", "File name.")

COMMANDS: Final = (
    Command(
        "files show",
        GET_FILE,
        """Show one file: its outcomes, errors and confirmations, and the actions available.

        Lists every file that arrived under this name.
        """,
        (_NAME,),
        text=FILE_TEXT,
    ),
    Command(
        "files line",
        GET_LINE,
        "Show the outcome of one line of a file.",
        (
            _NAME,
            Argument("line", "Line number. The header is line 1.", name="NUMBER", kind=Annotated[int, Field(ge=1)]),
        ),
        text="{file} line {line}: {reason} ({rule}[, {code}])",
    ),
    Command(
        "files request",
        REQUEST_FULL_FILE,
        """Request a full file from ESR, timed to avoid gaps and overlaps in the feed.

        The request is for the end of the next window, and must reach ESR before then.
        """,
        text="Requested a full file as at {as_at}, in {file}.",
    ),
    Command(
        "files requests",
        LIST_FULL_FILE_REQUESTS,
        "List the requests for full files.",
        text=Each(
            "{file}: as at {as_at}. Delivered: {delivered}",
            "  {who}: {why}",
            empty="No full file has been requested.",
        ),
    ),
    Command(
        "files absent",
        LIST_ABSENT_PEOPLE,
        """List people who were missing from a full file and have not appeared in a later file.

        They count as leavers, if the profile says that full files are complete for them.
        """,
        text=Table(
            {"Person": "{person_id}", "Missing from": "{absent_from}", "Last seen in": "{last_file}"},
            empty="Nobody is missing from a full file.",
        ),
    ),
    Command(
        "files missing",
        LIST_MISSING_PEOPLE,
        "List the people whom a full file leaves out, while it is held for that reason (F018).",
        (_NAME, Option("sha256", "Checksum or checksum prefix, if several files have the same name.")),
        text=Table({"Person": "{person_id}", "Last seen in": "{last_file}"}, empty="No such file is held for that."),
    ),
    Command(
        "files alarms",
        LIST_ALARMS,
        "List files that arrived late, early or not at all, according to the file calendar.",
        text=Table(
            {"Raised": "{raised_at}", "Alarm": "{kind}", "About": "{subject}"},
            empty="The file calendar has raised no alarms.",
        ),
    ),
)
