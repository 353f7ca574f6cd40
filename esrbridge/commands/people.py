"""``esrbridge people``: query people through a one-shot folder or the ``people`` service."""

import json
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Literal

import typer

from esrbridge.commands import erasure
from esrbridge.commands.options import Confirm, Now, Trust, Why, create_target, exit_on_error, run_and_print, run_async
from shared.common.atomic_files import create_private_file
from shared.errors import ConfigurationError

if TYPE_CHECKING:
    from esrbridge.targets.session import Session
    from esrbridge.targets.target import Target as CommandTarget

app = typer.Typer(
    no_args_is_help=True, help="Show people's status and upcoming changes, and resolve duplicate records."
)
restriction = typer.Typer(no_args_is_help=True, help="Show and change which people in ESR are in scope for a trust.")
app.add_typer(restriction, name="restriction")
app.command()(erasure.erase)
app.command()(erasure.readmit)
app.command()(erasure.retention)

Target = Annotated[str, typer.Argument(help="A one-shot folder, or the URL of the people service.")]
Reveal = Annotated[bool, typer.Option("--reveal", help="Show personal data unmasked.")]
Limit = Annotated[int, typer.Option("--limit", min=1, max=1000, help="Maximum number of rows.")]
PersonId = Annotated[str, typer.Argument(help="Person ID.")]
OtherTrust = Annotated[
    str, typer.Option("--other-trust", help="VPD of the trust that has OTHER, if it shares the LMS site with yours.")
]

LinkState = Literal["active", "proposed", "ended", "unlinked"]
State = Annotated[Literal["open", "gone", "same", "different"], typer.Option(help="Filter by state.")]


@app.command()
def file(
    target: Annotated[str, typer.Argument(help="A one-shot folder, or the URL of the console.")],
    person: PersonId,
    why: Why,
    trust: Trust = "",
    form: Annotated[Literal["json", "csv"], typer.Option("--format", help="Output format.")] = "json",
    output: Annotated[Path | None, typer.Option("--output", help="Write to this file.", dir_okay=False)] = None,
) -> None:
    """Export all data stored about one person, unmasked, for a subject access request.

    The request and its reason are audited. As CSV, each row has the service, part, row, name and value.
    """
    from services.console.subject_access import iter_values
    from shared.contracts import console as contract
    from shared.formats.spreadsheets import write_csv

    with exit_on_error():
        if not why.strip():
            raise ConfigurationError("--why must not be empty")
    destination = create_target(target, trust)
    data = run_async(destination.read(contract.EXPORT_PERSON, who=destination.who, why=why, person_id=person))
    with exit_on_error():
        if not data["services"]:
            raise ConfigurationError("no data found for that person ID")
        header = ("service", "part", "row", "name", "value")
        text = json.dumps(data, indent=2) if form == "json" else write_csv([header, *iter_values(data)])
    if output is None:
        typer.echo(text)
        return
    with exit_on_error(), create_private_file(output) as export:
        export.write(text.encode())


@app.command()
def find(
    target: Target,
    text: Annotated[
        list[str], typer.Argument(help="A name, e-mail address, or employee, applicant or assignment number.")
    ],
    trust: Trust = "",
    limit: Limit = 20,
) -> None:
    """Find people by name, e-mail address or number, best match first. Small typing errors do not matter.

    Prints names. The audit trail records the search, but not its text.
    """
    from shared.contracts import people as contract

    words = " ".join(text).strip()
    with exit_on_error():
        if not 0 < len(words) <= contract.MAX_SEARCH_LENGTH:
            raise ConfigurationError(
                f"enter a name, an e-mail address or a number, of at most {contract.MAX_SEARCH_LENGTH} characters"
            )
    run_and_print(create_target(target, trust).read(contract.FIND_PEOPLE, text=words, limit=limit))


@app.command()
def show(
    target: Target,
    person: Annotated[str, typer.Argument(help="Person ID or employee number.")],
    trust: Trust = "",
    reveal: Reveal = False,
) -> None:
    """Show the person with this person ID or employee number: their current state and the facts behind it.

    Each fact has its file and line. Personal values are masked unless you use --reveal.
    """
    from shared.contracts import people as contract

    async def read(session: "Session") -> list[object]:
        matches = await session.call(contract.SEARCH_PEOPLE, q=person)
        if not matches:
            raise ConfigurationError("no one in this trust has that person ID or employee number")
        return [await session.fetch_json(contract.GET_PERSON.at(match.person_id), reveal=reveal) for match in matches]

    run_and_print(create_target(target, trust).run_reads(read))


@app.command()
def due(target: Target, trust: Trust = "", limit: Limit = 100) -> None:
    """List the people whose state changes next by date alone, and on which day."""
    from shared.contracts import people as contract

    run_and_print(create_target(target, trust).read(contract.LIST_DUE_PEOPLE, limit=limit))


@app.command()
def duplicates(
    target: Target,
    trust: Trust = "",
    state: State = "open",
    reveal: Reveal = False,
    limit: Limit = 100,
    after: Annotated[
        str, typer.Option("--after", help="Continue after this pair of person IDs, written ONE~OTHER or ONE~OTHER~VPD.")
    ] = "",
) -> None:
    """List records that may be the same person, and which details match.

    The state gone means that the records no longer match.
    """
    from shared.contracts import people as contract

    run_and_print(
        create_target(target, trust).read(
            contract.LIST_DUPLICATES, state=state, limit=limit, after=after, reveal=reveal
        )
    )


@app.command()
def same(
    target: Target,
    one: PersonId,
    other: PersonId,
    why: Why,
    trust: Trust = "",
    other_trust: OtherTrust = "",
    confirm: Confirm = False,
    now: Now = None,
) -> None:
    """Confirm that 2 records are the same person. They get one account and one training history.

    Details that suggest two people need `--confirm`.
    """
    _decide(create_target(target, trust, now), one, other, other_trust, "same", why, confirm=confirm)


@app.command()
def different(
    target: Target,
    one: PersonId,
    other: PersonId,
    why: Why,
    trust: Trust = "",
    other_trust: OtherTrust = "",
    now: Now = None,
) -> None:
    """Confirm that 2 records are different people. They are not suggested again."""
    _decide(create_target(target, trust, now), one, other, other_trust, "different", why)


@app.command()
def undo(
    target: Target,
    one: PersonId,
    other: PersonId,
    why: Why,
    trust: Trust = "",
    other_trust: OtherTrust = "",
    now: Now = None,
) -> None:
    """Undo the decision about 2 records."""
    _decide(create_target(target, trust, now), one, other, other_trust, "undo", why)


def _decide(
    destination: "CommandTarget",
    one: str,
    other: str,
    other_trust: str,
    decision: str,
    why: str,
    *,
    confirm: bool = False,
) -> None:
    from shared.contracts import people as contract

    # An earlier release of the service rejects a field that it does not know.
    fields: dict[str, Any] = {"decision": decision} | ({"other_trust": other_trust} if other_trust else {})
    fields |= {"confirmed": True} if confirm else {}
    run_and_print(destination.act(contract.DECIDE_DUPLICATE.at(one, other), who=destination.who, why=why, **fields))


@app.command()
def links(
    target: Target,
    trust: Trust = "",
    state: Annotated[LinkState | None, typer.Option("--state", help="Only links in this state.")] = None,
    limit: Annotated[int, typer.Option("--limit", min=1, max=1000, help="Maximum number of people.")] = 100,
    after: Annotated[str, typer.Option("--after", help="Continue after this person ID.")] = "",
) -> None:
    """List the links to records of other trusts, and the placements that could not be linked."""
    from shared.contracts import people as contract

    run_and_print(create_target(target, trust).read(contract.LIST_LINKS, state=state or "", limit=limit, after=after))


@restriction.command("show")
def show_restriction(target: Target, trust: Trust = "", limit: Limit = 100, now: Now = None) -> None:
    """Show the active restriction, any pending change in bridge.yaml, and who it would affect."""
    from shared.contracts import people as contract

    run_and_print(create_target(target, trust, now).read(contract.GET_RESTRICTION, limit=limit))


@restriction.command("apply")
def apply_restriction(target: Target, why: Why, trust: Trust = "", now: Now = None) -> None:
    """Apply the pending restriction in bridge.yaml.

    Decides again who is in scope.
    """
    from shared.contracts import people as contract

    destination = create_target(target, trust, now)
    run_and_print(destination.act(contract.APPLY_RESTRICTION, who=destination.who, why=why))
