"""Prints reports in the terminal, with suggested next commands. They contain no personal data."""

import shlex
from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Any, Final

from rich.box import SIMPLE_HEAD
from rich.console import Console
from rich.table import Table

from esrbridge.reports.batches import merge_batches
from esrbridge.reports.next_steps import FILE_STATUSES_BY_ISSUE_KIND, format_file_steps, next_step
from esrbridge.reports.report import needs_attention
from shared.accounting import WORDS, Fate
from shared.codes import AccountCode
from shared.common.counts import format_count
from shared.contracts.attention.declaration import Category
from shared.contracts.attention.issues import IssueKind, list_alarms
from shared.contracts.attention.task_wording import describe_totals
from shared.esr.faults import is_warning

NAME_WIDTH: Final = 40
"""Wide enough for ESR file names, because a wrapped name cannot be copied into a command."""

MAX_DEAD_LETTERS_SHOWN: Final = 10
MAX_FILES_WITH_STEPS: Final = 3
MAX_FILES_SHOWN: Final = 10

_PASSING_REASONS: Final = {
    "unmapped": Fate.IGNORED_UNMAPPED_CERTIFICATION.reason,
    "held_by_esr": Fate.IGNORED_HELD_BY_ESR.reason,
}
"""A line keeps these outcomes when their cause has gone, so the status counts today's decisions instead."""

# States whose own names would puzzle a trust manager. A noun has its plural after a slash.
_PEOPLE_WORDS: Final = {
    "employee": "employee/employees", "applicant": "applicant/applicants", "leaver": "leaver/leavers",
    "non_staff": "non-staff", "unknown": "only mentioned by other records",
}  # fmt: skip
_ACCOUNT_WORDS: Final = {
    "waiting": "waiting to be created", "none": "not needed", "refused": "refused by the LMS",
    "handed-over": "handed over", "undecided": "waiting for a decision",
}  # fmt: skip
_TRAINING_WORDS: Final = {
    "wanted": "waiting to be written", "delivered": "written", "refused": "refused by the LMS",
    "withdrawing": "being withdrawn", "held": "waiting for approval to be withdrawn",
    "unapproved": "on hold or rejected",
}  # fmt: skip
_COMPLETION_WORDS: Final = {
    "waiting": "waiting to be sent", "written": "in a file that is not delivered yet", "sent": "not confirmed yet",
    "held_by_esr": "already in ESR", "settled": "abandoned", "unsendable": "with a missing or invalid value",
    "worklist": "waiting for ESR's administrator", "unapproved": "on hold or rejected",
}  # fmt: skip


def print_report(report: dict[str, Any], screen: Console, target: str) -> None:
    """Print the report as tables for a trust manager, with suggested commands for more detail."""
    for vpd, reported in report["trusts"].items():
        trust = reported | {"files": merge_batches(_list_shown_files(reported))}
        _print_heading(f"Trust {vpd} {trust['name']}", screen)
        _print_outcomes(vpd, trust, screen, target)
        screen.print(_files_table(trust))
        screen.print()
        screen.print(_state_table(trust))
        screen.print()
        _print_unused_lines(trust, screen)
        if trust.get("mode") == "plan":
            screen.print("  Plan mode: no account, training or completion is written until you apply its stage.")
            _print_next_step(f"esrbridge go-live plan {shlex.quote(target)} --trust {vpd}", screen)
        _print_issues(vpd, trust, screen, target)
        _print_warnings(trust, screen)
        letters = trust["dead_letter_list"]
        for letter in letters[:MAX_DEAD_LETTERS_SHOWN]:
            where = f"{letter['file']} line {letter['line']}"
            screen.print(
                f"  failed record {letter['id'][:12]}  {where}  {letter['code']}: {letter['reason']}", style="yellow"
            )
        if len(letters) > MAX_DEAD_LETTERS_SHOWN:
            screen.print(f"  and {len(letters) - MAX_DEAD_LETTERS_SHOWN:,} more", style="yellow")
    if len(report["trusts"]) > 1:
        _print_trust_summary(report["trusts"], screen, target)
    if report["waiting_for"]:
        advice = f"`esrbridge doctor {target}` shows the cause."
        screen.print(f"Waiting for an unavailable system or file: {report['waiting_for']}. {advice}", style="yellow")


def _list_shown_files(trust: dict[str, Any]) -> list[dict[str, Any]]:
    """Return the files. A long history gives way to the last night's and any that are not done."""
    files: list[dict[str, Any]] = trust["files"]
    if len(files) <= MAX_FILES_SHOWN:
        return files
    times = [datetime.fromisoformat(file["received_at"]) for file in files]
    night_began = max(times) - timedelta(days=1)
    return [
        file
        for file, received_at in zip(files, times, strict=True)
        if received_at > night_began or file["status"] not in ("complete", "discarded")
    ]


def _print_unused_lines(trust: dict[str, Any], screen: Console) -> None:
    """Print the unfinished files, and why records are waiting or not used."""
    for file in trust["files"]:
        if file["status"] not in ("complete", "discarded"):
            cause = f"{file['code']}: {file['reason']}" if file["code"] else "the next run continues with it"
            screen.print(f"  {file['name']}: {file['status']}, {cause}", style="yellow")
        for reason, number in file["reasons"].items():
            if reason not in _PASSING_REASONS.values():
                screen.print(f"  {file['name']}: {format_count(number, 'line')}: {reason}", style="cyan")
    for verdict, reason in _PASSING_REASONS.items():
        if number := trust["decisions"].get(verdict):
            screen.print(f"  {format_count(number, 'completion')}: {reason}", style="cyan")


def _print_trust_summary(trusts: dict[str, dict[str, Any]], screen: Console, target: str) -> None:
    """List the trusts that need attention, last so that the list stays on screen."""
    needing_attention = {vpd: trust for vpd, trust in trusts.items() if needs_attention(trust)}
    count = len(needing_attention)
    summary = format_count(count, "trust needs", "trusts need") if count else "No trusts need"
    _print_heading(f"{summary} attention.", screen)
    for vpd, trust in needing_attention.items():
        meanings = dict.fromkeys(issue["meaning"] for issue in list_alarms(trust))
        screen.print(f"  {vpd}  {'; '.join(meanings) or 'processing is not finished'}", style="red")
    for vpd, trust in trusts.items():
        screen.print(f"  {vpd}  {describe_totals(trust['tasks'])}")
    if needing_attention:
        _print_next_step(f"esrbridge status {shlex.quote(target)} --trust {next(iter(needing_attention))}", screen)


def _print_heading(heading: str, screen: Console) -> None:
    screen.print()
    screen.print(heading, style="bold")


def _print_next_step(command: str, screen: Console) -> None:
    screen.print(f"    next: {command}")


def print_service_report(report: dict[str, Any], screen: Console, target: str) -> None:
    """Print the status of each trust as reported by the running services."""
    for vpd, trust in report["trusts"].items():
        title = f"Trust {vpd}" if vpd.isdecimal() else "Installation"
        _print_heading(f"{title} {trust['name']}", screen)
        _print_outcomes(vpd, trust, screen, target)
        _print_issues(vpd, trust, screen, target)
        for service in trust["unread"]:
            screen.print(f"  {service} did not respond. Check its log", style="red")
        if not trust["needs_somebody"] and not trust["unread"]:
            screen.print("  Nothing needs attention.")


def _print_outcomes(vpd: str, trust: dict[str, Any], screen: Console, target: str) -> None:
    outcomes = trust["outcomes"]
    for outcome in outcomes:
        is_clear = outcome["verified"] and not outcome.get("missed")
        screen.print(f"  {outcome['text']}", style="" if is_clear else "yellow")
    if any(outcome.get("missed") for outcome in outcomes):
        _print_next_step(f"esrbridge reports outcomes {shlex.quote(target)} --trust {vpd}", screen)
    if outcomes:
        screen.print()


def _list_shown_issues(trust: dict[str, Any]) -> list[dict[str, Any]]:
    """Return the incidents, and then the tasks. Notes are left out."""
    issues: list[dict[str, Any]] = trust["needs_somebody"]
    incidents = [issue for issue in issues if issue["category"] == Category.INCIDENT]
    tasks = [issue for issue in issues if issue["category"] == Category.TASK]
    return incidents + tasks


def _print_issues(vpd: str, trust: dict[str, Any], screen: Console, target: str) -> None:
    for open_issue in _list_shown_issues(trust):
        style = "red" if open_issue["category"] == Category.INCIDENT else "yellow"
        label = f"{open_issue['category'].capitalize()}: "
        screen.print(
            f"  {label}{_describe_issue(open_issue)} {open_issue['advice']} [{open_issue['what']}]", style=style
        )
        for finding in trust.get("findings", ()) if open_issue["what"] == IssueKind.LMS_WAITS else ():
            screen.print(f"    {finding['code']}: {finding['sentence']}", style="red")
        _print_steps_for_issue(open_issue, trust.get("files", ()), screen, target, vpd)
    for issue in trust["acknowledged"]:
        note = f"  Acknowledged by {issue['who']}: {_describe_issue(issue)} Reason: {issue['why']} [{issue['what']}]"
        screen.print(note)
    totals = trust.get("tasks")
    if totals and totals["open"]:
        screen.print(f"  {describe_totals(totals)}")
        _print_next_step(f"esrbridge tasks list {shlex.quote(target)} --trust {vpd}", screen)


def _print_steps_for_issue(
    issue: dict[str, Any], files: Sequence[dict[str, Any]], screen: Console, target: str, vpd: str
) -> None:
    """Print the commands for the issue's files if there are only a few, or else the command that shows its details."""
    statuses = FILE_STATUSES_BY_ISSUE_KIND.get(issue["what"], ())
    affected = [file for file in files if file["status"] in statuses and file["code"] == issue["code"]]
    if 0 < len(affected) <= MAX_FILES_WITH_STEPS:
        for file in affected:
            for line in format_file_steps(file, files, target, vpd):
                screen.print(line)
    elif command := next_step(issue["what"], target, vpd):
        _print_next_step(command, screen)


def _describe_issue(issue: dict[str, Any]) -> str:
    details = "; ".join(filter(None, (f"{issue['number']:,} affected" if issue["number"] > 1 else "", issue["code"])))
    return f"{issue['meaning'][:1].upper()}{issue['meaning'][1:]}{f' ({details})' if details else ''}."


def _print_warnings(trust: dict[str, Any], screen: Console) -> None:
    """Print warnings, late steps and absent people."""
    for file in trust["files"]:
        for warning in (fault for fault in file.get("faults", ()) if is_warning(fault["code"])):
            screen.print(f"  {file['name']}: {warning['code']}: {warning['text']}", style="yellow")
        if file.get("warned_records"):
            text = f"lines accepted with a warning: {file['warned_records']:,}. 'esrbridge files validate' lists them"
            screen.print(f"  {file['name']}: {text}", style="yellow")
    for code, number in trust.get("account_warnings", {}).items():
        screen.print(f"  accounts with warning {code}: {number:,} ({AccountCode[code].meaning})", style="yellow")
    for step in trust["late_steps"]:
        code = f", {step['code']}" if step["code"] else ""
        screen.print(
            f"  {step['service']}: step {step['step']} for {step['day']} is late ({step['state']}{code})",
            style="yellow",
        )
    if trust["absent"]:
        screen.print(f"  people missing from a full file: {len(trust['absent'])}", style="yellow")


def _files_table(trust: dict[str, Any]) -> Table:
    all_accounted = all(file["adds_up"] for file in trust["files"] if file["accounted"])
    title = "Every line accounted for" if all_accounted else "Some lines are still being processed"
    if any(file["status"] == "held" for file in trust["files"]):
        title = "Some files are on hold"
    # Without a frame, the usual outcomes fit beside a full file name in 80 columns.
    table = Table(title=title, title_justify="left", box=SIMPLE_HEAD, show_edge=False, padding=(0, 1, 0, 0))
    widest = max((len(file["name"]) for file in trust["files"]), default=0)
    table.add_column("file", overflow="fold", width=min(widest, NAME_WIDTH) or None)
    table.add_column("status", no_wrap=True)
    table.add_column("lines", justify="right")
    table.add_column("outcomes")
    for file in trust["files"]:
        outcomes = [f"{number:,} {WORDS[group]}" for group, number in file["accounted"].items() if number]
        is_empty = file["status"] == "complete" and not file["records"]
        summary = ", ".join(outcomes) or ("no records" if is_empty else "not applied")
        table.add_row(file["name"], file["status"], f"{file['records']:,}", summary)
    return table


def _state_table(trust: dict[str, Any]) -> Table:
    table = Table(title="Current status", title_justify="left", show_header=False, box=None, padding=(0, 2, 0, 0))
    table.add_column("what", style="bold")
    table.add_column("count")
    rows = (
        ("People", trust["people"], _PEOPLE_WORDS),
        ("LMS accounts", trust["accounts"], _ACCOUNT_WORDS),
        ("Certifications to the LMS", trust["certifications"], _TRAINING_WORDS),
        ("Evidence to the LMS", trust["evidence"], _TRAINING_WORDS),
        ("Completions to ESR", trust["completions"], _COMPLETION_WORDS),
        ("Failed records", trust["dead_letters"], {code: f"with {code}" for code in trust["dead_letters"]}),
    )
    for name, counts, words in rows:
        summary = ", ".join(
            format_count(number, *(words.get(state, state.replace("_", " ")).split("/") * 2)[:2])
            for state, number in sorted(counts.items())
        )
        table.add_row(name, summary or "none")
    latest = trust.get("reconciliation")
    table.add_row("Last LMS check", latest["summary"] if latest else "not verified yet")
    if latest and latest.get("repairs_text"):
        table.add_row("Repairs", latest["repairs_text"])
    return table
