"""Prints the report on starters."""

from collections.abc import Sequence

from rich import box
from rich.console import Console
from rich.table import Table

from shared.contracts.personal import WITHHELD_NOTE, is_withheld
from shared.contracts.reporting.starters import Starter, StartersReport
from shared.formats.cstf import format_competence_name
from shared.sheets.starters_sheet import ACCOUNTS, RESULTS, describe_need, list_caveats, list_figures


def print_starters(report: StartersReport, screen: Console) -> None:
    """Print the people, then the totals by subject and the figures, which stay on the screen."""
    if is_withheld(report, "starters"):
        screen.print(WITHHELD_NOTE)
    _print_people("Starters", report.starters, screen)
    _print_people("Applicants whose start date is missing or has passed (not in the totals)", report.undated, screen)
    if report.subjects:
        table = Table(box=box.SIMPLE_HEAD)
        table.add_column("training")
        for heading in ("to book", "required of", "valid on day one", "hours saved"):
            table.add_column(heading, justify="right")
        for row in report.subjects:
            hours = "-" if row.hours_saved is None else f"{row.hours_saved:,.1f}"
            table.add_row(
                format_competence_name(row.title), f"{row.to_book:,}", f"{row.required:,}", f"{row.met:,}", hours
            )
        screen.print(table)
    print_figures(report, screen)


def print_figures(report: StartersReport, screen: Console) -> None:
    """Print a period's headline figures."""
    screen.print(f"Starters from {report.first} to {report.last}", style="bold")
    for label, value in list_figures(report):
        screen.print(f"  {label:<31}{value}")
    for caveat in list_caveats(report):
        screen.print(f"  {caveat}")


def _print_people(heading: str, people: Sequence[Starter], screen: Console) -> None:
    if people:
        screen.print(heading, style="bold")
    for person in people:
        details = (person.person_id, person.name, person.job_role, person.organisation)
        who = ", ".join(filter(None, details))
        screen.print(f"{person.starts_on or 'no date'!s:<10}  {who}")
        accepted = sum(item.result in ("accepted", "not_required") for item in person.brought)
        lines = [f"account: {ACCOUNTS[person.account]}; records brought: {len(person.brought)}, accepted: {accepted}"]
        lines += [
            f"{format_competence_name(item.title)}: {RESULTS[item.result]}"
            for item in person.brought
            if item.result not in ("accepted", "not_required")
        ]
        if person.needed and not person.brought and not any(need.done_on for need in person.needed):
            lines.append(f"needs {len(person.needed)} of {person.required} subjects")
        else:
            lines += [f"needs {describe_need(need)}" for need in person.needed]
        for line in lines:
            screen.print(f"{'':<12}{line}")
