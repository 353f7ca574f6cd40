"""``esrbridge accounts``: manage LMS accounts through a one-shot folder or the ``outbound`` service."""

from datetime import datetime
from pathlib import Path
from typing import Annotated, Any

import typer

from esrbridge.commands.options import (
    Confirm,
    Now,
    Trust,
    Why,
    create_target,
    date_option,
    exit_on_error,
    run_and_print,
    run_async,
)
from shared.contracts.choices import DEFAULT_UPCOMING_DAYS, MAX_ROWS, MAX_UPCOMING_DAYS

app = typer.Typer(no_args_is_help=True, help="Show accounts, match them to people and approve suspensions.")

TargetArgument = Annotated[
    str, typer.Argument(metavar="TARGET", help="A one-shot folder, or the URL of the outbound service.")
]
Person = Annotated[str, typer.Argument(help="ESR person ID.")]
SuspensionDay = Annotated[datetime, date_option("--day", help="The day of the suspensions, as shown by 'upcoming'.")]
Reveal = Annotated[bool, typer.Option("--reveal", help="Show personal data unmasked.")]


@app.command()
def show(target: TargetArgument, person: Person, trust: Trust = "") -> None:
    """Show the status of a person's account: keys, states and codes."""
    from shared.contracts import accounts as contract

    run_and_print(create_target(target, trust).read(contract.GET_ACCOUNT.at(person)))


@app.command()
def waiting(
    target: TargetArgument,
    trust: Trust = "",
    after: Annotated[str, typer.Option("--after", help="Continue after this person ID.")] = "",
    limit: Annotated[int, typer.Option("--limit", min=1, max=MAX_ROWS, help="Maximum number of rows.")] = MAX_ROWS,
    warnings: Annotated[
        bool, typer.Option("--warnings", help="List accounts with a substituted value instead.")
    ] = False,
) -> None:
    """List people whose account has not been created yet or was rejected, with the reason code."""
    from shared.contracts import accounts as contract

    run_and_print(
        create_target(target, trust).read(contract.LIST_ACCOUNTS, after=after, limit=limit, warnings=warnings)
    )


@app.command()
def matches(
    target: TargetArgument,
    trust: Trust = "",
    reveal: Reveal = False,
    workbook: Annotated[
        Path | None, typer.Option("--workbook", help="Write an XLSX file to fill in for 'decide', instead of JSON.")
    ] = None,
) -> None:
    """List people who may already have an account, with the candidate accounts."""
    from shared.contracts import accounts as contract

    request = create_target(target, trust).read(contract.LIST_MATCHES, reveal=reveal)
    if workbook is None:
        run_and_print(request)
        return
    from shared.contracts.match_sheet import build_sheet
    from shared.formats.spreadsheets import write_xlsx

    questions = contract.LIST_MATCHES.parse(run_async(request))
    with exit_on_error():
        workbook.write_bytes(write_xlsx([build_sheet(questions)]))
    typer.echo(f"Open matches written to {workbook}: {len(questions)}")


@app.command()
def decide(
    target: TargetArgument,
    file: Annotated[Path, typer.Argument(help="An XLSX or CSV file with the columns Person ID, LMS ID and Decision.")],
    why: Why,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Decide matches from a spreadsheet. If any row has a problem, nothing is decided.

    A decision is link, new or empty. A link between details that suggest two people needs yes in the column Confirm.
    """
    from shared.contracts import accounts as contract
    from shared.contracts.match_sheet import read_decisions

    with exit_on_error():
        rows = read_decisions(file.read_bytes())
    destination = create_target(target, trust, now)
    run_and_print(destination.act(contract.DECIDE_MATCHES, who=destination.who, why=why, decisions=rows))


@app.command()
def unmatched(
    target: TargetArgument,
    trust: Trust = "",
    reveal: Reveal = False,
    after: Annotated[str, typer.Option("--after", help="Continue after this LMS ID.")] = "",
    limit: Annotated[int, typer.Option("--limit", min=1, max=MAX_ROWS, help="Maximum number of rows.")] = MAX_ROWS,
) -> None:
    """List the accounts in the LMS that match nobody."""
    from shared.contracts import accounts as contract

    source = create_target(target, trust)
    run_and_print(source.read(contract.LIST_UNMATCHED_ACCOUNTS, reveal=reveal, after=after, limit=limit))


@app.command()
def link(
    target: TargetArgument,
    person: Person,
    lms_id: Annotated[str, typer.Argument(help="The account's LMS ID, as shown by 'matches' or 'unmatched'.")],
    why: Why,
    trust: Trust = "",
    confirm: Confirm = False,
    now: Now = None,
) -> None:
    """Link any existing account to this person, in place of the one they have, if any.

    What the bridge wrote to their previous account is reversed first. The next sync checks the ID and makes the link.
    `note` warns if the account was not among the suggestions. Details that suggest two people need `--confirm`.
    """
    from shared.contracts import accounts as contract

    destination = create_target(target, trust, now)
    fields: dict[str, Any] = {"decision": "link", "lms_id": lms_id} | ({"confirmed": True} if confirm else {})
    run_and_print(destination.act(contract.DECIDE_MATCH.at(person), who=destination.who, why=why, **fields))


@app.command()
def new(target: TargetArgument, person: Person, why: Why, trust: Trust = "", now: Now = None) -> None:
    """Create a new account for this person, because none of the candidates is theirs."""
    from shared.contracts import accounts as contract

    destination = create_target(target, trust, now)
    run_and_print(destination.act(contract.DECIDE_MATCH.at(person), who=destination.who, why=why, decision="new"))


@app.command()
def undo(target: TargetArgument, person: Person, why: Why, trust: Trust = "", now: Now = None) -> None:
    """Undo a link. What it caused is reversed, and the match needs a decision again."""
    from shared.contracts import accounts as contract

    destination = create_target(target, trust, now)
    run_and_print(destination.act(contract.DECIDE_MATCH.at(person), who=destination.who, why=why, decision="undo"))


@app.command()
def decisions(
    target: TargetArgument,
    trust: Trust = "",
    subject: Annotated[str, typer.Option("--subject", help="Filter by person ID, or 'suspensions'.")] = "",
    after: Annotated[int, typer.Option("--after", min=0, help="Continue after this decision number.")] = 0,
    limit: Annotated[int, typer.Option("--limit", min=1, max=MAX_ROWS, help="Maximum number of rows.")] = MAX_ROWS,
) -> None:
    """List decisions made by rules and operators, newest first.

    `stands` is true for the latest decision about a person's account.
    """
    from shared.contracts import accounts as contract

    run_and_print(create_target(target, trust).read(contract.LIST_DECISIONS, subject=subject, after=after, limit=limit))


@app.command()
def guards(target: TargetArgument, trust: Trust = "") -> None:
    """List the days on which suspensions were held.

    Suspensions that ESR has since cancelled no longer count as waiting.
    """
    from shared.contracts import accounts as contract

    run_and_print(create_target(target, trust).read(contract.LIST_GUARD_DAYS))


@app.command()
def held(
    target: TargetArgument,
    limit: Annotated[int, typer.Option(min=0, max=1000, help="Maximum number of people to list.")] = 20,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Show the suspensions on hold: their count, the number of active accounts and the first people affected."""
    from shared.contracts import accounts as contract

    run_and_print(create_target(target, trust, now).read(contract.GET_SUSPENSIONS, limit=limit))


@app.command()
def refuse(
    target: TargetArgument,
    why: Why,
    expected: Annotated[int, typer.Option(min=1, help="Number of suspensions you saw on hold.")],
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Reject the suspensions on hold. They stay on hold until the cause is fixed.

    They can still be released later.
    """
    from shared.contracts import accounts as contract

    destination = create_target(target, trust, now)
    run_and_print(destination.act(contract.REFUSE_SUSPENSIONS, who=destination.who, why=why, expected=expected))


@app.command()
def release(
    target: TargetArgument,
    why: Why,
    expected: Annotated[int, typer.Option(min=1, help="Number of suspensions you saw on hold.")],
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Approve the suspensions on hold.

    Nothing is released if their number differs from --expected.
    """
    from shared.contracts import accounts as contract

    destination = create_target(target, trust, now)
    run_and_print(destination.act(contract.RELEASE_SUSPENSIONS, who=destination.who, why=why, expected=expected))


@app.command()
def upcoming(
    target: TargetArgument,
    days: Annotated[
        int, typer.Option("--days", min=1, max=MAX_UPCOMING_DAYS, help="Number of days to look ahead.")
    ] = DEFAULT_UPCOMING_DAYS,
    day: Annotated[datetime | None, date_option("--day", help="Show only this day.")] = None,
    limit: Annotated[int, typer.Option(min=0, max=MAX_ROWS, help="Maximum number of people to list for a day.")] = 20,
    after: Annotated[str, typer.Option("--after", help="List the people after this person ID.")] = "",
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Show the coming days' suspensions: their count, the daily limit, whether they would be held, and the people."""
    from shared.contracts.suspensions import LIST_UPCOMING

    source = create_target(target, trust, now)
    run_and_print(source.read(LIST_UPCOMING, days=days, day=day.date() if day else None, limit=limit, after=after))


@app.command()
def approve(
    target: TargetArgument,
    day: SuspensionDay,
    why: Why,
    expected: Annotated[int, typer.Option(min=1, help="Number of unapproved suspensions you saw for that day.")],
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Approve a coming day's suspensions in advance. People added later are not covered.

    Nothing is approved if their number differs from --expected.
    """
    from shared.contracts.suspensions import APPROVE_UPCOMING

    destination = create_target(target, trust, now)
    run_and_print(destination.act(APPROVE_UPCOMING, who=destination.who, why=why, day=day.date(), expected=expected))


@app.command()
def revoke(target: TargetArgument, day: SuspensionDay, why: Why, trust: Trust = "", now: Now = None) -> None:
    """Take back the approval of a day's suspensions.

    Accounts that are already suspended stay suspended.
    """
    from shared.contracts.suspensions import REVOKE_UPCOMING

    destination = create_target(target, trust, now)
    run_and_print(destination.act(REVOKE_UPCOMING, who=destination.who, why=why, day=day.date()))
