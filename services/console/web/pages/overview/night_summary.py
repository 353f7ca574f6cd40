"""Summarises last night's processing from the services' responses. No I/O.

A section is *act* only if an issue needs attention, according to the same list that feeds notifications and metrics. It
is *wait* while work continues automatically, and *good* if there is nothing to do. A section whose data cannot be read
is also *act*, because its state is unknown. One that has tasks and no incident is *task*.
"""

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date, datetime
from typing import Final, Literal

from services.console.issues.acknowledgements import Acknowledgement
from services.console.night_figures import SENT_PERIOD, FileStats, count_recent_files, select_last_sent
from services.console.web import formatting
from shared.common.clock import LONDON
from shared.contracts.attention.declaration import Category
from shared.contracts.attention.issues import Issue, IssueKind
from shared.contracts.completions.confirmations import NightTotals, RefusalGroup
from shared.contracts.feeds.ingest import FileSummary
from shared.contracts.lms.accounts import GuardDay, LmsStatus, OpenMatch

State = Literal["act", "task", "wait", "good"]

RUNNING_STATUSES: Final = frozenset({"received", "checked", "ready", "splitting", "split"})
_DATE: Final = re.compile(r"(?<!\d)(20\d{6})(?!\d)")
_RANK: Final[dict[State, int]] = {"act": 0, "task": 1, "wait": 2, "good": 3}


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
        *_summarise_arrivals(data, today),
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


def latest_files(files: Sequence[FileSummary], today: date) -> list[FileSummary]:
    """Return the files of the latest date up to today, plus any that are in progress or held."""
    days = [day for day in _list_days(files) if day <= today]
    newest = max(days, default=today)
    return [
        file for file in files if date_in_file_name(file.name) == newest or file.status in RUNNING_STATUSES | {"held"}
    ]


def _summarise_arrivals(data: NightData, today: date) -> list[SummarySection]:
    if data.files is None:
        return [
            _unavailable_section("files", "Files from ESR and the LMS", "ingest"),
            _unavailable_section("accounted", "Lines received", "ingest"),
        ]
    recent = count_recent_files(data.files, data.now)
    return [summarise_files(data.files, recent, data.of("files"), today), summarise_lines(data.files, recent, today)]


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


def summarise_files(
    files: Sequence[FileSummary], recent: FileStats, issues: Sequence[Issue], today: date
) -> SummarySection:
    """Summarise whether the files arrived."""
    title = "Files from ESR and the LMS"
    if not files:
        return SummarySection("files", title, "act", "No files have been received for this trust yet.", page="files")
    tonight = latest_files(files, today)
    running = _list_progress([file for file in tonight if file.status in RUNNING_STATUSES])
    held = [file for file in tonight if file.status == "held"]
    notes = [f"{formatting.format_file_name(file.name)} is on hold ({file.code})." for file in held]
    facts = [("Files in the last 24 hours", recent.files), ("In progress", len(running)), ("On hold", len(held))]
    if issues:
        return SummarySection("files", title, "act", describe_issues(issues), facts, "files", running, notes)
    if running or held:
        return SummarySection("files", title, "wait", "Files are being processed.", facts, "files", running, notes)
    newest = max(_list_days(files), default=None)
    last = f"The latest is dated {newest.day} {newest:%B %Y}." if newest else "None of the file names include a date."
    return SummarySection("files", title, "good", f"All files received were accepted. {last}", facts, "files")


def summarise_lines(files: Sequence[FileSummary], recent: FileStats, today: date) -> SummarySection:
    """Summarise whether every line has a result."""
    title = "Lines received"
    tonight = [file for file in latest_files(files, today) if file.accounted]
    if not tonight:
        return SummarySection(
            "accounted", title, "wait", "None of the latest day's files have been applied yet.", page="files"
        )
    records = sum(file.records for file in tonight)
    settled = sum(count_finished_lines(file) for file in tonight)
    names = [(formatting.result_label(group), number) for group, number in recent.by_result.items() if number]
    facts: list[tuple[str, int | str]] = [("Lines in the last 24 hours", recent.records), *names]
    if all(file.adds_up for file in tonight):
        return SummarySection("accounted", title, "good", "Every line is accounted for.", facts, "files")
    rest = records - settled
    return SummarySection(
        "accounted", title, "wait", f"Processing continues. Lines with no outcome yet: {rest:,}.", facts, "files"
    )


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
