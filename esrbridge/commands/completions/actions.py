"""``esrbridge completions resend|withdraw|settle|cases|write``: decisions on completions, at ``outbound``."""

from datetime import datetime
from typing import Annotated

import typer

from esrbridge.commands.completions.ledger import app
from esrbridge.commands.options import Now, Trust, Until, Why, create_target, date_option, exit_on_error, run_and_print
from shared.errors import ConfigurationError

__all__ = ["app"]

TargetArgument = Annotated[
    str, typer.Argument(metavar="TARGET", help="A one-shot folder, or the URL of the outbound service.")
]
Reference = Annotated[str, typer.Option("--reference", help="Any of the completion's references, as returned by ESR.")]
Person = Annotated[str, typer.Option("--person", help="ESR person ID. Use with --key.")]
Key = Annotated[str, typer.Option("--key", help="Completion key. Use with --person.")]
Undo = Annotated[bool, typer.Option("--undo", help="Undo this decision.")]


@app.command()
def resend(
    target: TargetArgument,
    why: Why,
    reference: Reference = "",
    file: Annotated[str, typer.Option("--file", help="Resend all completions in this file.")] = "",
    code: Annotated[str, typer.Option("--code", help="Resend all completions that ESR rejected with this code.")] = "",
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Resend completions that ESR has not loaded, in the next file and marked as resends.

    Needs one of --reference, --file and --code.
    """
    _decide(target, trust, now, decision="resend", why=why, reference=reference, file=file, code=code)


@app.command()
def withdraw(
    target: TargetArgument,
    why: Why,
    reference: Reference = "",
    person: Person = "",
    key: Key = "",
    undo: Undo = False,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Withdraw a completion from ESR, or stop it being sent, whatever the LMS reports.

    Needs --reference, or --person and --key. After --undo, the completion is sent again under a new reference.
    """
    decision = "restore" if undo else "withdraw"
    _decide(target, trust, now, decision=decision, why=why, reference=reference, person_id=person, key=key)


@app.command()
def settle(
    target: TargetArgument,
    why: Why,
    reference: Reference = "",
    person: Person = "",
    key: Key = "",
    undo: Undo = False,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Abandon a case. Nothing more is sent for it until the LMS reports a change.

    Needs --reference, or --person and --key. A late confirmation from ESR still counts.
    """
    decision = "reopen" if undo else "settle"
    _decide(target, trust, now, decision=decision, why=why, reference=reference, person_id=person, key=key)


@app.command()
def cases(
    target: TargetArgument,
    person: Annotated[str, typer.Option("--person", help="Continue after this person ID. Use with --key.")] = "",
    key: Annotated[str, typer.Option("--key", help="Continue after this key. Use with --person.")] = "",
    limit: Annotated[int, typer.Option("--limit", min=1, max=1000, help="Maximum number of rows.")] = 100,
    trust: Trust = "",
) -> None:
    """List the completions that need an operator's decision."""
    from shared.contracts import outbound as contract

    run_and_print(create_target(target, trust).read(contract.LIST_CASES, person_id=person, key=key, limit=limit))


@app.command()
def write(
    target: TargetArgument,
    why: Why,
    day: Annotated[datetime | None, date_option("--day", help="Rerun the cut-off for this day.")] = None,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Write a completion file now, or rerun a day's cut-off, and deliver any undelivered files.

    A rerun writes only what that day missed.
    """
    from shared.contracts import outbound as contract

    destination = create_target(target, trust, now)
    run_and_print(
        destination.act(contract.WRITE_COMPLETION_FILE, who=destination.who, why=why, day=day.date() if day else None)
    )


@app.command()
def advance(
    target: TargetArgument,
    name: Annotated[
        str,
        typer.Argument(metavar="FILE", help="The last completion file (CMP) or confirmation (CTC) that ESR received."),
    ],
    why: Why,
    until: Until = None,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Continue numbering after a file that was sent before the database was restored. Numbers never decrease.

    References also skip any number that a lost file may have used. Without --until, the file's window ends at the start
    of its day.
    """
    from shared.contracts import outbound as contract

    destination = create_target(target, trust, now)
    run_and_print(destination.act(contract.SET_LAST_FILE, who=destination.who, why=why, last_file=name, until=until))


def _decide(target: str, trust: str, now: datetime | None, **fields: str) -> None:
    """Validate a decision, then open the target and submit it."""
    from pydantic import ValidationError

    from shared.config import explain
    from shared.contracts import outbound as contract

    destination = create_target(target, trust, now)
    with exit_on_error():
        try:
            decision = contract.CompletionDecision.model_validate({"who": destination.who, **fields})
        except ValidationError as error:
            raise ConfigurationError(explain(error)) from None
    run_and_print(destination.act(contract.DECIDE_COMPLETION, **decision.model_dump(exclude_defaults=True)))
