"""Summarises last night's processing from the services' responses. No I/O.

A section is *act* only if an issue needs attention, according to the same list that feeds notifications and metrics. It
is *wait* while work continues automatically, and *good* if there is nothing to do. A section whose data cannot be read
is also *act*, because its state is unknown. One that has tasks and no incident is *task*. One in
which something went wrong, and somebody has already dealt with or acknowledged it, is *see*.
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
from services.console.web.pages.files.statuses import STATUS_STYLES
from shared.common.clock import LONDON, format_day
from shared.common.counts import format_count
from shared.contracts.attention.declaration import Category
from shared.contracts.attention.issues import Issue, IssueKind
from shared.contracts.completions.confirmations import NightTotals, RefusalGroup
from shared.contracts.feeds.ingest import FileSummary
from shared.contracts.lms.accounts import GuardDay, LmsStatus, OpenMatch

State = Literal["act", "task", "see", "wait", "good"]

MAX_FILE_NOTES: Final = 10
_DATE: Final = re.compile(r"(?<!\d)(20\d{6})(?!\d)")
_RANK: Final[dict[State, int]] = {"act": 0, "task": 1, "see": 2, "wait": 3, "good": 4}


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
    guards: list[GuardDay] | None = None
    matches: list[OpenMatch] | None = None
    site: LmsStatus | None = None
    repairs: str = ""
    """What the last check of the LMS repaired."""
    letters: Mapping[str, int] = field(default_factory=dict)
    """Counts of open dead letters by code."""
    uncounted: frozenset[str] = frozenset()
    """Codes whose count is only a lower bound."""
    settings: Sequence[str] = ()
    """Validation errors in the trust's settings."""

    def is_acknowledged(self, what: IssueKind) -> bool:
        """Return whether an issue of this kind has been acknowledged."""
        return any(item.what is what for item in self.acknowledged)

    def of(self, key: str) -> list[Issue]:
        """Return a section's issues, except those that will resolve by themselves."""
        issues = [issue for issue in self.issues if issue.what.declaration.section == key]
        lasting = [issue for issue in issues if not issue.is_transient(self.now)]
        return [issue for issue in lasting if issue.category is not Category.NOTE]


def summarise_night(data: NightData) -> list[SummarySection]:
    """Return the sections of a trust's nightly summary, in display order."""
    today = data.now.astimezone(LONDON).date()
    parts = [
        *_summarise_arrivals(data),
        _summarise_sent(data),
        summarise_steps(data.of("steps"), data.unread),
        summarise_dead_letters(data.letters, data.uncounted, data.of("letters")),
        summarise_accounts(data, today),
        *_part_if_needed("stopped", "Stopped work", data, "settings"),
        *_summarise_repairs(data),
        *_part_if_needed("mappings", "Mappings", data, "mappings"),
        *_part_if_needed("requirements", "Requirements", data, "requirements"),
        *_part_if_needed("notifications", "Notifications", data, "settings"),
        *_summarise_settings_if_needed(data),
    ]
    return [_mark_routine(part, data) for part in parts]


def _mark_routine(part: SummarySection, data: NightData) -> SummarySection:
    """Take the alarm off a section that has only tasks, or that is waiting for a new trust's first file."""
    issues = data.of(part.key)
    if any(issue.is_incident for issue in issues):
        return part
    if issues:
        return replace(part, state="task")
    if part.key == "files" and data.files == []:
        return replace(part, state="wait")
    acknowledged = {item.what: None for item in data.acknowledged if item.what.declaration.section == part.key}
    if acknowledged and part.state == "good":  # the issue is out of the list, but it has not ended
        return replace(part, state="see", sentence=f"Acknowledged: {'; '.join(what.meaning for what in acknowledged)}.")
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
    if data.files is None:
        return [
            _unavailable_section("files", "Files from ESR and the LMS", "ingest"),
            _unavailable_section("accounted", "Lines received", "ingest"),
        ]
    return [summarise_files(data.files, data.of("files"), data.now), summarise_lines(data.files, data.now)]


def _summarise_repairs(data: NightData) -> list[SummarySection]:
    parts = _part_if_needed("reconciliation", "Reconciliation", data, "reconciliation")
    if not data.repairs:
        return parts
    if parts:
        return [replace(parts[0], notes=[data.repairs])]
    return [SummarySection("reconciliation", "Reconciliation", "good", data.repairs, page="reconciliation")]


def _summarise_sent(data: NightData) -> SummarySection:
    if data.nights is None or data.refused is None:
        return _unavailable_section("sent", "Completions sent to ESR", "confirmations")
    return summarise_completions(data.nights, data.refused, data.of("sent"))


def _summarise_settings_if_needed(data: NightData) -> list[SummarySection]:
    if data.settings:
        return [summarise_settings(data.settings, acknowledged=data.is_acknowledged(IssueKind.SETTINGS))]
    return _part_if_needed("settings", "Settings", data, "settings")


def _list_days(files: Sequence[FileSummary]) -> list[date]:
    """Return the dates in the names of those files that have one."""
    days = [date_in_file_name(file.name) for file in files]
    return [day for day in days if day]


def summarise_files(files: Sequence[FileSummary], issues: Sequence[Issue], now: datetime) -> SummarySection:
    """Summarise whether the files arrived, and what became of them."""
    title = "Files from ESR and the LMS"
    if not files:
        return SummarySection("files", title, "act", "No files have been received for this trust yet.", page="files")
    tonight = latest_files(files, now)
    running = _list_progress(select_files(tonight, Standing.IN_PROGRESS))
    held = select_files(tonight, Standing.ON_HOLD)
    unapplied = select_files(tonight, Standing.NOT_APPLIED)
    notes = [_describe_stopped_file(file) for file in (*held, *unapplied)[:MAX_FILE_NOTES]]
    recent = count_recent_files(files, now)
    facts = [("Files in the last 24 hours", recent.files), ("In progress", len(running)), ("On hold", len(held))]
    section = SummarySection("files", title, "wait", "Files are being processed.", facts, "files", running, notes)
    if issues:
        return replace(section, state="act", sentence=describe_issues(issues))
    if held:
        return replace(section, sentence=f"{format_count(len(held), 'file is', 'files are')} on hold.")
    if running:
        return section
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


def summarise_lines(files: Sequence[FileSummary], now: datetime) -> SummarySection:
    """Summarise whether every line of the night's files has a result."""
    tonight = latest_files(files, now)
    recent = count_recent_files(files, now)
    names = [(formatting.result_label(group), number) for group, number in recent.by_result.items() if number]
    facts: list[tuple[str, int | str]] = [("Lines in the last 24 hours", recent.records), *names]
    section = SummarySection("accounted", "Lines received", "wait", "", facts, "files")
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


def summarise_completions(
    nights: Sequence[NightTotals], refused: Sequence[RefusalGroup], issues: Sequence[Issue]
) -> SummarySection:
    """Summarise the completions sent to ESR and their confirmations."""
    title = "Completions sent to ESR"
    notes = [
        f"{rejection.standing} rejected: {_describe_rejection(rejection)}"
        for rejection in refused
        if rejection.standing
    ]
    page = _choose_page(issues) or "completions"
    if not nights:
        message = f"Nothing has been sent in the last {SENT_PERIOD.days} days."
        state: State = "act" if issues else "good"
        return SummarySection("sent", title, state, describe_issues(issues) or message, page=page, notes=notes)
    newest = select_last_sent(nights)[0]
    facts: list[tuple[str, int | str]] = [
        ("Sent", newest.sent),
        ("Confirmed", newest.confirmed),
        ("Rejected", newest.refused),
        ("Awaiting confirmation", newest.open),
        ("Overdue", sum(issue.number for issue in issues if issue.what is IssueKind.ANSWERS_OVERDUE)),
    ]
    last = newest.day
    last_sent = f"The last file was sent on {last.day} {last:%B %Y}."
    if issues:
        return SummarySection("sent", title, "act", f"{describe_issues(issues)} {last_sent}", facts, page, notes=notes)
    if newest.open or notes:
        sentence = "Some are awaiting confirmation." if newest.open else "ESR rejected some completions."
        return SummarySection("sent", title, "wait", f"{sentence} {last_sent}", facts, "completions", notes=notes)
    return SummarySection("sent", title, "good", f"ESR confirmed all completions. {last_sent}", facts, "completions")


def summarise_steps(issues: Sequence[Issue], silent: Sequence[str]) -> SummarySection:
    """Summarise late scheduled steps and unavailable services."""
    title = "Scheduled steps"
    notes = [f"The {service} service did not respond." for service in silent]
    notes += [f"{formatting.humanise(issue.code)} did not finish on time." for issue in issues]
    if notes:
        return SummarySection(
            "steps", title, "act", "A step is late or has failed, or a service did not respond.", notes=notes
        )
    return SummarySection("steps", title, "good", "All steps ran on time.")


def summarise_dead_letters(
    by_code: Mapping[str, int], uncounted: frozenset[str], issues: Sequence[Issue]
) -> SummarySection:
    """Summarise the open dead letters."""
    title = "Failed records"
    number = sum(by_code.values())
    ordered = Counter(by_code).most_common()
    facts = [(code, f"more than {letters:,}" if code in uncounted else letters) for code, letters in ordered]
    if issues:
        return SummarySection("letters", title, "act", describe_issues(issues), facts, "dead-letters")
    if number:
        return SummarySection(
            "letters", title, "wait", "All failed records are acknowledged or on hold.", facts, "dead-letters"
        )
    return SummarySection("letters", title, "good", "There are no failed records.", page="dead-letters")


def summarise_accounts(data: NightData, today: date) -> SummarySection:
    """Summarise the issues with people, their accounts and their training in the LMS."""
    title = "Accounts and training"
    if data.guards is None or data.matches is None:
        return _unavailable_section("accounts", title, "outbound")
    held = sum(guard.waiting for guard in data.guards if guard.day == today)
    site = data.site
    findings = [formatting.capitalise_first(finding.sentence) for finding in site.findings] if site else []
    facts = [("People to match", len(data.matches)), ("Suspensions on hold", held)]
    if issues := data.of("accounts"):
        page = _choose_page(issues)
        return SummarySection("accounts", title, "act", describe_issues(issues), facts, page, notes=findings)
    if site and site.waits:
        note = f"Updates to the LMS are paused ({site.code}). They will be retried automatically."
        return SummarySection("accounts", title, "wait", "The LMS is unavailable.", facts, notes=[note])
    return SummarySection("accounts", title, "good", "No accounts need a decision.", facts)


def summarise_settings(faults: Sequence[str], *, acknowledged: bool = False) -> SummarySection:
    """Summarise settings errors, which leave the previous settings active."""
    sentence = "Some of this trust's settings are invalid or cannot be used, so they are not active."
    return SummarySection(
        "settings", "Settings", "wait" if acknowledged else "act", sentence, page="settings", notes=faults
    )


def describe_issues(issues: Sequence[Issue]) -> str:
    """Describe the issues, once per kind."""
    return " ".join(
        f"{formatting.capitalise_first(what.meaning)}." for what in dict.fromkeys(issue.what for issue in issues)
    )


def _choose_page(issues: Sequence[Issue]) -> str:
    """Return the page of the first issue that has one. Incidents come first."""
    ordered = sorted(issues, key=lambda issue: not issue.is_incident)
    pages = (issue.what.page for issue in ordered)
    return next(filter(None, pages), "")


def _list_progress(files: Sequence[FileSummary]) -> list[FileProgress]:
    """Return each file's progress, with the LMS's batches added up as one."""
    by_title: dict[str, list[FileSummary]] = {}
    for file in files:
        by_title.setdefault(formatting.format_file_name(file.name), []).append(file)
    return [
        FileProgress(title, sum(map(count_finished_lines, group)), sum(file.records for file in group))
        for title, group in by_title.items()
    ]


def _part_if_needed(key: str, title: str, data: NightData, page: str) -> list[SummarySection]:
    issues = data.of(key)
    return [SummarySection(key, title, "act", describe_issues(issues), page=page)] if issues else []


def _unavailable_section(key: str, title: str, service: str) -> SummarySection:
    return SummarySection(
        key, title, "act", f"This information is unavailable because the {service} service did not respond."
    )


def count_finished_lines(file: FileSummary) -> int:
    """Return the number of lines that have an outcome."""
    return sum(number for group, number in file.accounted.items() if group != "pending")


def _describe_rejection(rejection: RefusalGroup) -> str:
    explanation = formatting.explain_completion_code(rejection.code)
    meaning = rejection.meaning or explanation["meaning"]
    return f"{rejection.code}, {meaning}. What to do: {explanation['advice']}"
