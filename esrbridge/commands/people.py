"""``esrbridge people``: people of a one-shot folder, or of a running ``people`` service reached by its URL."""

from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Literal

import typer

from esrbridge.commands.options import Now, Trust, Why, answer, awaited, failing
from shared.files import create_private_file

if TYPE_CHECKING:
    from esrbridge.targets.people import People

app = typer.Typer(no_args_is_help=True, help="Who is what and why, who changes when, and which records are one human.")
restriction = typer.Typer(no_args_is_help=True, help="Which of ESR's people a trust wants, and changes of that.")
app.add_typer(restriction, name="restriction")

Target = Annotated[str, typer.Argument(help="Folder of a one-shot bridge, or the URL of a running people service.")]
Reveal = Annotated[bool, typer.Option("--reveal", help="Show private values too.")]
Limit = Annotated[int, typer.Option("--limit", min=1, max=1000, help="How many at most.")]
PersonId = Annotated[str, typer.Argument(help="A person ID.")]

State = Literal["open", "gone", "same", "different"]


def _at(target: str, trust: str, now: datetime | None = None) -> "People":
    from esrbridge.targets.people import People

    return People(target, trust, now)


@app.command()
def file(
    target: Annotated[str, typer.Argument(help="Folder of a one-shot bridge, or the URL of a running console.")],
    person: PersonId,
    why: Why,
    trust: Trust = "",
    form: Annotated[Literal["json", "csv"], typer.Option("--format", help="Format of the answer.")] = "json",
    output: Annotated[Path | None, typer.Option("--output", help="Write to this file.", dir_okay=False)] = None,
) -> None:
    """Export everything held about one person, values included, for a subject access request."""
    from esrbridge.targets.person_file import PersonFile

    told = awaited(PersonFile(target, trust).told(person, why, form))
    if output is None:
        typer.echo(told)
        return
    with failing(), create_private_file(output) as export:
        export.write(told.encode())


@app.command()
def show(
    target: Target,
    person: Annotated[str, typer.Argument(help="A person ID, or an employee number.")],
    trust: Trust = "",
    reveal: Reveal = False,
) -> None:
    """Show who has this person ID or employee number: what they are today, and the facts behind it."""
    answer(_at(target, trust).show(person, reveal=reveal))


@app.command()
def due(target: Target, trust: Trust = "", limit: Limit = 100) -> None:
    """List who changes next without any file, and on which day."""
    answer(_at(target, trust).due(limit))


@app.command()
def duplicates(
    target: Target,
    trust: Trust = "",
    state: State = "open",
    reveal: Reveal = False,
    limit: Limit = 100,
    after: Annotated[str, typer.Option("--after", help="Go on after this pair of person IDs, as ONE~OTHER.")] = "",
) -> None:
    """List records that may be one human, and in what they agree."""
    answer(_at(target, trust).duplicates(state, limit, after, reveal=reveal))


@app.command()
def same(target: Target, one: PersonId, other: PersonId, why: Why, trust: Trust = "", now: Now = None) -> None:
    """Say that two records are the same human; one of them stands for both from now on."""
    answer(_at(target, trust, now).decide("same", one, other, why))


@app.command()
def different(target: Target, one: PersonId, other: PersonId, why: Why, trust: Trust = "", now: Now = None) -> None:
    """Say that two records are different humans; the question does not come again."""
    answer(_at(target, trust, now).decide("different", one, other, why))


@app.command()
def undo(target: Target, one: PersonId, other: PersonId, why: Why, trust: Trust = "", now: Now = None) -> None:
    """Take back what was decided about two records."""
    answer(_at(target, trust, now).decide("undo", one, other, why))


@restriction.command("show")
def show_restriction(target: Target, trust: Trust = "", limit: Limit = 100, now: Now = None) -> None:
    """Show what is applied, what waits in bridge.yaml, and whom applying it would change."""
    answer(_at(target, trust, now).restriction(limit))


@restriction.command("apply")
def apply_restriction(target: Target, why: Why, trust: Trust = "", now: Now = None) -> None:
    """Apply the restriction that waits in bridge.yaml."""
    answer(_at(target, trust, now).restrict(why))
