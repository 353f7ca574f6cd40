"""``esrbridge completions``: the status of each completion, from a folder or from running services."""

from datetime import datetime
from typing import Annotated, Final, Literal

import typer

from esrbridge.commands.options import Trust, create_target, date_option, run_and_print
from shared.contracts.choices import MAX_COMPLETION_HISTORIES, MAX_ROWS

app: Final = typer.Typer(
    no_args_is_help=True, help="Track and manage completions sent to ESR, and their confirmations."
)

TargetArgument = Annotated[
    str, typer.Argument(metavar="TARGET", help="A one-shot folder, or the URL of the confirmations service.")
]
PersonId = Annotated[str | None, typer.Option("--person", help="Filter by ESR person ID.")]
Key = Annotated[str | None, typer.Option("--key", help="Filter by completion key (the LMS's own reference).")]
Reference = Annotated[str | None, typer.Option("--reference", help="Filter by the reference sent to ESR.")]
File = Annotated[str | None, typer.Option("--file", help="Filter by completion file.")]
After = Annotated[str, typer.Option("--after", help="Continue from this cursor, given with the previous page.")]
Limit = Annotated[int, typer.Option("--limit", min=1, max=MAX_ROWS, help="Maximum rows per page.")]


@app.callback()
def completions() -> None:
    """Track completions sent to ESR and their confirmations."""


@app.command("list")
def list_(
    target: TargetArgument,
    state: Annotated[
        Literal["open", "confirmed", "rejected"] | None, typer.Option("--state", help="Filter by state.")
    ] = None,
    code: Annotated[str | None, typer.Option("--code", help="Filter by ESR code.")] = None,
    person: PersonId = None,
    key: Key = None,
    reference: Reference = None,
    file: File = None,
    overdue: Annotated[
        bool, typer.Option("--overdue", help="Only items with an overdue confirmation that have not been resent.")
    ] = False,
    after: After = "",
    limit: Limit = 100,
    trust: Trust = "",
) -> None:
    """List sent items by file and position, with their status.

    The cursor for --after is the last item's file and position, joined by ~.
    """
    from shared.contracts import confirmations as contract

    run_and_print(
        create_target(target, trust).read(
            contract.LIST_ITEMS,
            state=state,
            code=code,
            overdue=overdue,
            person_id=person,
            key=key,
            reference=reference,
            file=file,
            after=after,
            limit=limit,
        )
    )


@app.command()
def show(
    target: TargetArgument,
    person: PersonId = None,
    key: Key = None,
    reference: Reference = None,
    file: File = None,
    after: After = "",
    limit: Annotated[
        int, typer.Option("--limit", min=1, max=MAX_COMPLETION_HISTORIES, help="Maximum completions per page.")
    ] = 50,
    trust: Trust = "",
) -> None:
    """Show the history of each completion since the LMS reported it, with every item and confirmation."""
    from shared.contracts import confirmations as contract

    run_and_print(
        create_target(target, trust).read(
            contract.GET_LEDGER, person_id=person, key=key, reference=reference, file=file, after=after, limit=limit
        )
    )


@app.command()
def files(target: TargetArgument, file: File = None, after: After = "", limit: Limit = 100, trust: Trust = "") -> None:
    """List completion files, newest first, with totals and the references of open completions.

    For each file, sent = confirmed + refused + open.
    """
    from shared.contracts import confirmations as contract

    run_and_print(create_target(target, trust).read(contract.LIST_SENT_FILES, file=file, after=after, limit=limit))


@app.command()
def night(
    target: TargetArgument,
    since: Annotated[datetime | None, date_option("--since", help="Start date.")] = None,
    until: Annotated[datetime | None, date_option("--until", help="End date.")] = None,
    trust: Trust = "",
) -> None:
    """Show completion files grouped by day, newest first."""
    from shared.contracts import confirmations as contract

    run_and_print(
        create_target(target, trust).read(
            contract.LIST_NIGHTS, since=since.date() if since else None, until=until.date() if until else None
        )
    )


@app.command()
def refused(target: TargetArgument, trust: Trust = "") -> None:
    """Show refusals by ESR's code, with the meaning, the advice, the bridge's next step, the count and the age.

    `standing` counts those of the last 400 days whose completion has not been sent again.
    """
    from shared.contracts import confirmations as contract

    run_and_print(create_target(target, trust).read(contract.LIST_REFUSALS))


@app.command()
def unmatched(target: TargetArgument, after: After = "", limit: Limit = 100, trust: Trust = "") -> None:
    """Show confirmations from ESR that match nothing that was sent, or contradict others."""
    from shared.contracts import confirmations as contract

    run_and_print(create_target(target, trust).read(contract.LIST_ANOMALIES, after=after, limit=limit))
