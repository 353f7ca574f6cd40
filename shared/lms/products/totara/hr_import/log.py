"""Parses the HR Import log, the only source of HR Import's results.

The report must have the columns id, element, log type, action, info and run ID. A run's overall status is no guide: a
run "with problems" has applied the valid rows, and one without can still skip rows.
"""

import io
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby
from typing import Final

from shared.errors import LmsMisconfiguredError
from shared.formats.parsing.cell_errors import restore_whole_number
from shared.formats.parsing.headings import Heading, Headings
from shared.formats.parsing.known_columns import open_table
from shared.formats.parsing.rows import UnreadableFileError
from shared.lms.products.totara.hr_import.state import SentRow
from shared.lms.writer_port import OperationResult

COLUMNS: Final = ("id", "element", "logtype", "action", "info", "runid")
_HEADINGS: Final = Headings(tuple(map(Heading, COLUMNS)))
_WRONG_REPORT: Final = "the HR Import log report must have the columns id, element, log type, action, info and run ID"

REFUSED: Final = "file-refused"
ABORTED: Final = "hierarchy-aborted"
NOT_IMPORTED: Final = "not-imported"

_USER_PATTERNS: Final = tuple(
    (re.compile(pattern), code)
    for pattern, code in (
        (r"^created user (?P<key>.+)$", ""),
        (r"^updated user (?P<key>.+)$", ""),
        (r"^suspended (?P<key>.+)$", ""),
        (r"^deleted user (?P<key>.+)$", "account-deleted"),
        (r"^Duplicate users with idnumber .*\. Skipped user (?P<key>.+)$", "idnumber-taken"),
        (r"^(Duplicate users with username .*|Username .* is already registered)\. Skipped user (?P<key>.+)$",
         "username-taken"),
        (r"^(Duplicate users with email .*|Email .* is already registered)\. Skipped user (?P<key>.+)$", "email-taken"),
        (r"^User (?P<key>.+) has a username, '.*', containing invalid characters", "username-invalid"),
        (r"(cannot be empty|^Empty email address)\. Skipped user (?P<key>.+)$", "value-missing"),
        (r"^Invalid email address\. Skipped user (?P<key>.+)$", "email-invalid"),
        (r"^invalid authentication plugin .* for user (?P<key>.+)$", "auth-unknown"),
        (r"^Option '.*' does not exist for customfield_\S+ field\. Please check user (?P<key>.+)$",
         "menu-value-unknown"),
        (r"^The value '.*' for customfield_.* must be unique\. Skipped user (?P<key>.+)$", "field-taken"),
        (r"^value \".*\" is too long for .* Skipped user (?P<key>.+)$", "value-too-long"),
        (r"^Skipped user (?P<key>.+) as their HR Import setting is disabled", "not-owned-by-import"),
    )
)  # fmt: skip
_JOB_KEY: Final = re.compile(r"job assignment '(?P<key>[^']*)'")
"""Log messages mention a manager's job assignment either capitalised or before the row's own assignment."""

_JOB_PATTERNS: Final = tuple(
    (re.compile(pattern), code)
    for pattern, code in (
        (r"^(Created|Updated|Deleted) job assignment ", ""),
        (r"^Organisation '.*' does not exist\.", "organisation-unknown"),
        (r"^Position '.*' does not exist\.", "position-unknown"),
        (r"^User '.*' does not exist and was set to be assigned as manager\.", "manager-unknown"),
        (r"^Job assignment '.*' for manager '.*' does not exist\.", "manager-unknown"),
        (r"^Missing manager's job assignment id number", "manager-job-missing"),
        (r"cannot be their own manager\.", "own-manager"),
        (r" would generate a circular management structure\.$", "manager-circle"),
        (r"^Start date cannot be later than end date\.", "dates-reversed"),
        (r"^Invalid date format for field ", "date-invalid"),
        (r"^Unable to match useridnumber ", "unknown-account"),
        (r"^Multiple entries found for job assignment ", "job-taken"),
        (r" as the HR Import setting for that job assignment is disabled", "not-owned-by-import"),
    )
)
_ITEM: Final = re.compile(r"^(created|updated) (org|pos) (?P<key>.+)$")
_ABORTED: Final = re.compile(r"^(sanity check failed, aborting|could not import all records)")
_IDLE: Final = "No file to import"
"""Logged when a run has no file: an error for users, a warning for other elements."""

_SKIPPED: Final = re.compile(r"Skipped (user|job assignment) '?(?P<key>[^' ]+)")


@dataclass(frozen=True, slots=True)
class LogLine:
    """One line of the log."""

    id: int
    element: str
    kind: str
    action: str
    info: str
    run: str


@dataclass(frozen=True, slots=True)
class ImportRun:
    """The log lines of one run for one element."""

    element: str
    lines: Sequence[LogLine]

    @property
    def has_ended(self) -> bool:
        """Whether the run finished or could not start."""
        ends = ("HR Import finished", _IDLE)
        return any(line.info.startswith(ends) or line.action == "unknown" for line in self.lines)

    @property
    def is_idle(self) -> bool:
        """Whether the run found no file to import."""
        return any(line.info.startswith(_IDLE) for line in self.lines)


def read_log(content: bytes) -> list[LogLine]:
    """Parse a log report into ordered lines. Raises LmsMisconfiguredError if it is not the expected report."""
    lines = []
    try:
        for _, cells in open_table(io.BytesIO(content), _HEADINGS).scan_by_heading():
            number, element, kind, action, info, run = (cells[name].strip() for name in COLUMNS)
            # The report capitalises levels, and the case of other columns depends on its setup.
            lines.append(LogLine(_parse_id(number), element.lower(), kind.lower(), action.lower(), info, run))
    except UnreadableFileError as error:
        raise LmsMisconfiguredError(f"{_WRONG_REPORT}: {error.sentence}") from None
    return sorted(lines, key=lambda line: line.id)


def _parse_id(cell: str) -> int:
    try:
        return int(restore_whole_number(cell))
    except ValueError:
        raise LmsMisconfiguredError(f"{_WRONG_REPORT}: an id is not a number") from None


def finished_runs(lines: Sequence[LogLine], after: int) -> Iterator[ImportRun]:
    """Yield the finished runs after a log id, in order, stopping at the first that is still running."""
    new = [line for line in lines if line.id > after]
    grouped = [ImportRun(key[1], list(group)) for key, group in groupby(new, key=lambda line: (line.run, line.element))]
    for index, run in enumerate(grouped):
        broken = any(other.element == run.element for other in grouped[index + 1 :])  # a later run has started
        if not (run.has_ended or broken):
            return
        yield run


def row_results(run: ImportRun, sent: Sequence[SentRow]) -> dict[str, OperationResult] | None:
    """Return the result of each row of a file by key, or None if the run imported another file.

    Unchanged rows have no log line, and nor do some rejected ones.
    """
    file_error = _file_error(run)
    if file_error:
        return {sent_row.key: OperationResult("rejected", file_error) for sent_row in sent}
    logged = _logged_results(run)
    if logged and not any(sent_row.key in logged for sent_row in sent):
        return None
    silent = {True: OperationResult("applied"), False: OperationResult("rejected", NOT_IMPORTED)}
    return {sent_row.key: logged.get(sent_row.key, silent[sent_row.quiet]) for sent_row in sent}


def _file_error(run: ImportRun) -> str:
    for line in run.lines:
        if line.action == "unknown":
            return REFUSED
        if _ABORTED.search(line.info):
            return ABORTED
    return ""


def _logged_results(run: ImportRun) -> dict[str, OperationResult]:
    """Return the logged results by key. A rejection or lost value overrides "created" for the same row."""
    results: dict[str, OperationResult] = {}
    for line in run.lines:
        key, code = _parse_line(run.element, line)
        if key and (code or key not in results):
            results[key] = OperationResult("rejected", code) if code else OperationResult("applied")
    return results


def _parse_line(element: str, line: LogLine) -> tuple[str, str]:
    """Return a line's row key and error code. The key is empty if no row can be identified."""
    if element in ("org", "pos"):
        match = _ITEM.search(line.info)
        return (match["key"], "") if match else ("", "")
    for pattern, code in _JOB_PATTERNS if element == "jobassignment" else _USER_PATTERNS:
        match = pattern.search(line.info)
        if match and element == "user":
            return match["key"], code
        if match and (named := list(_JOB_KEY.finditer(line.info))):
            return named[-1]["key"], code
    match = _SKIPPED.search(line.info) if line.kind == "error" else None
    return (match["key"], "refused") if match else ("", "")
