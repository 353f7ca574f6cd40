"""Prints the results of the demo."""

from typing import Any

from rich.console import Console
from rich.table import Table

from esrbridge.demo.scenario import VPD, Correction
from services.console.codes import code_advice
from shared.accounting import GROUPS, WORDS
from shared.contracts.attention.issues import IssueKind


def print_summary(trust: dict[str, Any], nights: int, screen: Console) -> None:
    """Print the four outcomes, and then the counts behind them."""
    screen.print()
    screen.print(f"Trust {VPD}, {trust['name']}, after {nights} nights", style="bold")
    for outcome in trust["outcomes"]:
        screen.print(f"  {outcome['text']}", style="yellow" if outcome.get("missed") else "green")
    screen.print()
    table = Table(show_header=False)
    table.add_column("what", style="bold")
    table.add_column("count", justify="right")
    table.add_column("meaning", style="dim")
    people, accounts, completions = trust["people"], trust["accounts"], trust["completions"]
    _add_count_rows(table, "People", people, {
        "employee": "current employees", "applicant": "applicants with an offer", "leaver": "leavers",
        "out_of_scope": "applicants with no offer yet",
    })  # fmt: skip
    _add_count_rows(
        table,
        "Accounts",
        accounts,
        {
            "permanent": "employees",
            "temporary": "applicants with an offer",
            "suspended": "leavers and withdrawn applicants",
            "none": "no account needed",
            "undecided": "waiting for a decision",
            "refused": "rejected by the LMS",
        },
    )
    table.add_row(
        "Certifications in the LMS", f"{trust['certifications'].get('delivered', 0):,}", "from ESR competences"
    )
    table.add_row(
        "Evidence in the LMS", f"{trust['evidence'].get('delivered', 0):,}", "not mapped, not accepted or expired"
    )
    table.add_section()
    sent = sum(completions.get(state, 0) for state in ("sent", "confirmed", "rejected"))
    table.add_row("Completions sent to ESR", f"{sent:,}", "")
    table.add_row("  confirmed", f"{completions.get('confirmed', 0):,}", "recorded in ESR")
    table.add_row("  failed", f"{completions.get('rejected', 0):,}", "rejected by ESR")
    table.add_row("  open", f"{completions.get('sent', 0):,}", "awaiting confirmation")
    table.add_section()
    sums = {group: sum(file["accounted"].get(group, 0) for file in trust["files"]) for group in GROUPS[1:]}
    lines = sum(file["records"] for file in trust["files"])
    table.add_row("Lines received", f"{lines:,}", f"in {len(trust['files'])} files")
    for group, number in sums.items():
        table.add_row(f"  {WORDS[group]}", f"{number:,}", "")
    table.add_row("  accounted for", f"{sum(sums.values()):,}", "all" if sum(sums.values()) == lines else "MISSING")
    screen.print(table)
    for issue in trust["needs_somebody"]:
        if issue["what"] == IssueKind.COMPLETIONS:
            screen.print(f"rejected by ESR: {issue['number']} with {issue['code']}: {code_advice(issue['code'])}")
    for dead_letter in trust["dead_letter_list"]:
        screen.print(
            f"failed record: {dead_letter['file']} line {dead_letter['line']}: {dead_letter['code']}: "
            f"{dead_letter['reason']}"
        )


def print_repairs(trust: dict[str, Any], correction: Correction | None, screen: Console) -> None:
    """Print what became of the correction in ESR, and what the check of the LMS found."""
    if correction:
        outcome = "shows the new date too" if correction.is_in_lms else "DOES NOT show the new date"
        screen.print(f"corrected in ESR: person {correction.person_id}, {correction.title}; the LMS {outcome}")
    if trust["reconciliation"]:
        screen.print(f"reconciliation: {trust['reconciliation']['summary']}")


def _add_count_rows(table: Table, title: str, counts: dict[str, int], meanings: dict[str, str]) -> None:
    table.add_row(title, f"{sum(counts.values()):,}", "")
    for state, meaning in meanings.items():
        if counts.get(state):
            table.add_row(f"  {state.replace('_', ' ')}", f"{counts[state]:,}", meaning)
    table.add_section()
