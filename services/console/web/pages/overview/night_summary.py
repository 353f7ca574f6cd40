"""Summarises last night's processing from the services' responses. No I/O.

Each section has the night's figures. Its issues, from the same list that feeds notifications and metrics, make it *act*
for an incident and *task* otherwise. Without any it is *wait* while work continues, *see* if something went wrong and
has been dealt with, and else *good*. One whose data cannot be read is *act*, because its state is unknown.
"""

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date, datetime
from typing import Final, Literal

from services.console.issues.acknowledgements import Acknowledgement
from services.console.night_figures import (
    FILE_PERIOD,
    SENT_PERIOD,
    Standing,
    count_recent_files,
    get_standing,
    select_files,
    select_last_sent,
)
from services.console.web import formatting
from services.console.web.file_statuses import STATUS_STYLES
from shared.common.clock import LONDON, format_day
from shared.common.counts import format_count
from shared.contracts.attention.declaration import Category, Topic
from shared.contracts.attention.issues import Issue, IssueKind
from shared.contracts.completions.confirmations import NightTotals, RefusalGroup
from shared.contracts.feeds.ingest import FileSummary
from shared.contracts.lms.accounts import LmsStatus

State = Literal["act", "task", "see", "wait", "good"]

MAX_FILE_NOTES: Final = 10
_DATE: Final = re.compile(r"(?<!\d)(20\d{6})(?!\d)")
_RANK: Final[dict[State, int]] = {"act": 0, "task": 1, "see": 2, "wait": 3, "good": 4}
_SECTIONS: Final = {
    Topic.FILES: ("files", "Files from ESR and the LMS"),
    Topic.COMPLETIONS: ("sent", "Completions sent to ESR"),
    Topic.INSTALLATION: ("installation", "Services and settings"),
    Topic.FAILED_RECORDS: ("letters", "Failed records"),
    Topic.LMS: ("accounts", "The LMS and its accounts"),
    Topic.RECONCILIATION: ("reconciliation", "Reconciliation"),
    Topic.PEOPLE: ("people", "People"),
    Topic.TRAINING: ("training", "Training"),
}
"""Each topic's key and title, in display order."""


@dataclass(frozen=True, slots=True)
class SummarySection:
    """One section of the nightly summary."""

    key: str
    title: str
    state: State
    sentence: str
    facts: Sequence[tuple[str, int | str]] = ()
    page: str = ""
    """The trust's page that has the details."""
    running: Sequence["FileProgress"] = ()
    notes: Sequence[str] = ()


@dataclass(frozen=True, slots=True)
class FileProgress:
    """The progress of a file that is being processed."""

    name: str
    done: int
    of: int


@dataclass(frozen=True, slots=True)
class NightData:
    """The services' responses for one trust. A field is None if its service was unavailable."""

    now: datetime
    issues: Sequence[Issue] = ()
    """Issues that need attention."""
    acknowledged: Sequence[Acknowledgement] = ()
    unread: Sequence[str] = ()
    """Services whose issues could not be read."""
    files: list[FileSummary] | None = None
    nights: list[NightTotals] | None = None
    refused: list[RefusalGroup] | None = None
    site: LmsStatus | None = None
    repairs: str = ""
    """What the last check of the LMS repaired."""
    letters: Mapping[str, int] = field(default_factory=dict)
    """Counts of open dead letters by code."""
    uncounted: frozenset[str] = frozenset()
    """Codes whose count is only a lower bound."""
    settings: Sequence[str] = ()
    """Validation errors in the trust's settings."""

    def of(self, key: str) -> list[Issue]:
        """Return a section's incidents and tasks, except those that will resolve by themselves."""
        issues = [issue for issue in self.issues if _get_key(issue.what) == key]
        return [issue for issue in issues if issue.category is not Category.NOTE and not issue.is_transient(self.now)]


def _get_key(kind: IssueKind) -> str:
    return _SECTIONS[kind.declaration.topic][0]


def _begin(topic: Topic, page: str = "") -> SummarySection:
    return SummarySection(*_SECTIONS[topic], "good", "", page=page)


def summarise_night(data: NightData) -> list[SummarySection]:
    """Return the sections of a trust's nightly summary, in display order. One with nothing to say is left out."""
    parts = [
        *_summarise_arrivals(data),
        _summarise_completions(data),
        _summarise_installation(data),
        summarise_dead_letters(data.letters, data.uncounted),
        _summarise_lms(data.site),
        replace(_begin(Topic.RECONCILIATION, "reconciliation"), notes=[data.repairs] if data.repairs else []),
        _begin(Topic.PEOPLE),
        _begin(Topic.TRAINING),
    ]
    parts = [_add_issues(part, data) for part in parts]
    return [part for part in parts if part.sentence or part.notes]


def _add_issues(part: SummarySection, data: NightData) -> SummarySection:
    if issues := sorted(data.of(part.key), key=lambda issue: not issue.is_incident):
        kinds = dict.fromkeys(issue.what for issue in issues)
        sentence = " ".join(f"{formatting.capitalise_first(kind.meaning)}." for kind in kinds)
        page = next((kind.page for kind in kinds if kind.page), part.page)
        return replace(part, state="act" if issues[0].is_incident else "task", sentence=sentence, page=page)
    acknowledged = dict.fromkeys(item.what.meaning for item in data.acknowledged if _get_key(item.what) == part.key)
    if acknowledged and part.state == "good":  # the issue is out of the list, but it has not ended
        return replace(part, state="see", sentence=f"Acknowledged: {'; '.join(acknowledged)}.")
    return part


def sort_by_state(parts: Sequence[SummarySection]) -> list[SummarySection]:
    """Return the sections that need attention first, and those without issues last."""
    return sorted(parts, key=lambda part: _RANK[part.state])


def worst_state(parts: Sequence[SummarySection]) -> State:
    """Return the most severe state among the sections."""
    return min((part.state for part in parts), key=_RANK.__getitem__, default="good")


def date_in_file_name(name: str) -> date | None:
    """Extract the date from a file name, or return None if it has no valid date."""
    match = _DATE.search(name)
    try:
        return datetime.strptime(match.group(1), "%Y%m%d").date() if match else None  # noqa: DTZ007 - a day only
    except ValueError:
        return None


def received_date(file: FileSummary) -> date:
    """Return the date on which a file was received, in UK time."""
    return file.received_at.astimezone(LONDON).date()


def file_cursor(file: FileSummary) -> str:
    """Return a file's pagination cursor, in the format ``ingest`` uses."""
    return f"{file.received_at.isoformat()}~{file.name}~{file.sha256}"


def latest_files(files: Sequence[FileSummary], now: datetime) -> list[FileSummary]:
    """Return the night's files: those of the latest date up to today, and any that are unsettled or newly failed."""
    today = now.astimezone(LONDON).date()
    newest = max((day for day in _list_days(files) if day <= today), default=today)

    def is_of_the_night(file: FileSummary) -> bool:
        if date_in_file_name(file.name) == newest:
            return True
        if get_standing(file) is Standing.NOT_APPLIED:
            return file.received_at > now - FILE_PERIOD
        return get_standing(file) is not Standing.APPLIED

    return list(filter(is_of_the_night, files))


def _summarise_arrivals(data: NightData) -> list[SummarySection]:
    files = _begin(Topic.FILES, "files")
    lines = replace(files, key="accounted", title="Lines received")
    if data.files is None:
        return [_mark_unavailable(files, "ingest"), _mark_unavailable(lines, "ingest")]
    return [_summarise_files(files, data.files, data.now), _summarise_lines(lines, data.files, data.now)]


def _list_days(files: Sequence[FileSummary]) -> list[date]:
    """Return the dates in the names of those files that have one."""
    days = [date_in_file_name(file.name) for file in files]
    return [day for day in days if day]


def _summarise_files(section: SummarySection, files: Sequence[FileSummary], now: datetime) -> SummarySection:
    """Summarise whether the files arrived, and what became of them."""
    if not files:
        return replace(section, state="wait", sentence="No files have been received for this trust yet.")
    tonight = latest_files(files, now)
    running = _list_progress(select_files(tonight, Standing.IN_PROGRESS))
    held = select_files(tonight, Standing.ON_HOLD)
    unapplied = select_files(tonight, Standing.NOT_APPLIED)
    notes = [_describe_stopped_file(file) for file in (*held, *unapplied)[:MAX_FILE_NOTES]]
    recent = count_recent_files(files, now)
    facts = [("Files in the last 24 hours", recent.files), ("In progress", len(running)), ("On hold", len(held))]
    section = replace(section, state="wait", facts=facts, running=running, notes=notes)
    if held:
        return replace(section, sentence=f"{format_count(len(held), 'file is', 'files are')} on hold.")
    if running:
        return replace(section, sentence="Files are being processed.")
    newest = max(_list_days(select_files(files, Standing.APPLIED)), default=None)
    last = f" The latest applied is dated {format_day(newest)}." if newest else ""
    if unapplied:
        sentence = f"{format_count(len(unapplied), 'file was', 'files were')} not applied.{last}"
        return replace(section, state="see" if _list_missed(tonight) else "good", sentence=sentence)
    return replace(section, state="good", sentence=f"All of the night's files were accepted.{last}")


def _describe_stopped_file(file: FileSummary) -> str:
    verb = "is" if get_standing(file) is Standing.ON_HOLD else "was"
    status = STATUS_STYLES[file.status][1].lower()
    code = f" ({file.code})" if file.code else ""
    return f"{formatting.format_file_name(file.name)} {verb} {status}{code}."


def _list_missed(files: Sequence[FileSummary]) -> list[FileSummary]:
    """Return the files whose lines are missing. A stray file, of no known kind, has none that were expected."""
    taken = {file.name for file in files if get_standing(file) is not Standing.NOT_APPLIED}
    return [file for file in select_files(files, Standing.NOT_APPLIED) if file.kind and file.name not in taken]


def _summarise_lines(section: SummarySection, files: Sequence[FileSummary], now: datetime) -> SummarySection:
    """Summarise whether every line of the night's files has a result."""
    tonight = latest_files(files, now)
    recent = count_recent_files(files, now)
    names = [(formatting.result_label(group), number) for group, number in recent.by_result.items() if number]
    facts: list[tuple[str, int | str]] = [("Lines in the last 24 hours", recent.records), *names]
    section = replace(section, state="wait", facts=facts)
    if held := select_files(tonight, Standing.ON_HOLD):
        lines = format_count(sum(file.records for file in held), "line")
        return replace(section, sentence=f"On hold, with no outcome yet: {lines} in {format_count(len(held), 'file')}.")
    if running := select_files(tonight, Standing.IN_PROGRESS):
        rest = sum(file.records - count_finished_lines(file) for file in running)
        return replace(section, sentence=f"Processing continues. Lines with no outcome yet: {rest:,}.")
    if missed := _list_missed(tonight):
        return replace(section, state="see", sentence=f"No line of {format_count(len(missed), 'file')} was applied.")
    if not select_files(files, Standing.APPLIED):
        return replace(section, sentence="No file has been applied yet.")
    return replace(section, state="good", sentence="Every line is accounted for.")


def _summarise_completions(data: NightData) -> SummarySection:
    section = _begin(Topic.COMPLETIONS, "completions")
    if data.nights is None or data.refused is None:
        return _mark_unavailable(section, "confirmations")
    notes = [_describe_rejection(rejection) for rejection in data.refused if rejection.standing]
    if not data.nights:
        return replace(section, sentence=f"Nothing has been sent in the last {SENT_PERIOD.days} days.", notes=notes)
    newest = select_last_sent(data.nights)[0]
    facts = [
        ("Sent", newest.sent),
        ("Confirmed", newest.confirmed),
        ("Rejected", newest.refused),
        ("Awaiting confirmation", newest.open),
        ("Overdue", sum(issue.number for issue in data.issues if issue.what is IssueKind.ANSWERS_OVERDUE)),
    ]
    section = replace(section, facts=facts, notes=[*notes, f"The last file was sent on {format_day(newest.day)}."])
    if newest.open or notes:
        sentence = "Some are awaiting confirmation." if newest.open else "ESR rejected some completions."
        return replace(section, state="wait", sentence=sentence)
    sentence = (
        "Nothing that ESR rejected still needs a decision." if newest.refused else "ESR confirmed all completions."
    )
    return replace(section, sentence=sentence)


def _summarise_installation(data: NightData) -> SummarySection:
    late = [issue.code for issue in data.issues if issue.what is IssueKind.STEP_LATE]
    notes = [f"The {service} service did not respond." for service in data.unread]
    notes += [f"{formatting.humanise(step)} did not finish on time." for step in late]
    section = replace(_begin(Topic.INSTALLATION, "settings"), notes=[*notes, *data.settings])
    if data.unread:
        return replace(section, state="act", sentence="A service did not respond.")
    if data.settings:
        return replace(section, state="see", sentence="Some of this trust's settings are not active.")
    return replace(section, sentence="All steps ran on time.")


def summarise_dead_letters(by_code: Mapping[str, int], uncounted: frozenset[str]) -> SummarySection:
    """Summarise the open dead letters."""
    ordered = Counter(by_code).most_common()
    facts = [(code, f"more than {letters:,}" if code in uncounted else letters) for code, letters in ordered]
    section = replace(_begin(Topic.FAILED_RECORDS, "dead-letters"), facts=facts)
    if any(by_code.values()):
        return replace(section, state="wait", sentence="All failed records are set aside or on hold.")
    return replace(section, sentence="There are no failed records.")


def _summarise_lms(site: LmsStatus | None) -> SummarySection:
    section = _begin(Topic.LMS)
    if site is None:
        return _mark_unavailable(section, "outbound")
    notes = [formatting.capitalise_first(finding.sentence) for finding in site.findings]
    if site.waits:
        notes.append(f"Updates to the LMS are paused ({site.code}). They will be retried automatically.")
        return replace(section, state="wait", sentence="The LMS is unavailable.", notes=notes)
    return replace(section, sentence="No accounts need a decision.", notes=notes)


def _list_progress(files: Sequence[FileSummary]) -> list[FileProgress]:
    """Return each file's progress, with the LMS's batches added up as one."""
    by_title: dict[str, list[FileSummary]] = {}
    for file in files:
        by_title.setdefault(formatting.format_file_name(file.name), []).append(file)
    return [
        FileProgress(title, sum(map(count_finished_lines, group)), sum(file.records for file in group))
        for title, group in by_title.items()
    ]


def _mark_unavailable(section: SummarySection, service: str) -> SummarySection:
    sentence = f"This information is unavailable because the {service} service did not respond."
    return replace(section, state="act", sentence=sentence, page="")


def count_finished_lines(file: FileSummary) -> int:
    """Return the number of lines that have an outcome."""
    return sum(number for group, number in file.accounted.items() if group != "pending")


def _describe_rejection(rejection: RefusalGroup) -> str:
    explanation = formatting.explain_completion_code(rejection.code)
    meaning = rejection.meaning or explanation["meaning"]
    return f"{rejection.standing} rejected: {rejection.code}, {meaning}. What to do: {explanation['advice']}"
