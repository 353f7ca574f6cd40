"""``esrbridge mappings``: competence and certification mappings, in a folder or a running ``competency``."""

from collections.abc import Callable
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from esrbridge.commands.options import (
    Now,
    Trust,
    Why,
    create_target,
    date_option,
    exit_on_error,
    print_json,
    run_and_print,
    run_async,
)
from esrbridge.exit_codes import ATTENTION, SUCCESS
from shared.errors import ConfigurationError, DecisionError

if TYPE_CHECKING:
    from esrbridge.targets.session import Session
    from shared.config.mappings import MappingRow, MappingSet

app = typer.Typer(no_args_is_help=True, help="Show, draft, check, preview, apply and undo mappings.")

TargetArgument = Annotated[
    str, typer.Argument(metavar="TARGET", help="A one-shot folder, or the URL of the competency service.")
]


@app.command()
def definitions(target: TargetArgument, trust: Trust = "") -> None:
    """List ESR's competence definitions, with subject and level."""
    from shared.contracts import mappings as contract

    run_and_print(create_target(target, trust).read(contract.LIST_DEFINITIONS))


@app.command()
def certifications(target: TargetArgument, trust: Trust = "") -> None:
    """List the LMS's certifications, if it reports them, and what is mapped to each.

    Totara reports them through the plugin. Moodle reports its courses or, with moodle-rest, the competencies of its
    framework.
    """
    from shared.contracts import mappings as contract

    run_and_print(create_target(target, trust).read(contract.LIST_CERTIFICATIONS))


@app.command()
def proposal(target: TargetArgument, trust: Trust = "") -> None:
    """List unmapped competences, each with a suggested certification and the reason.

    If the LMS does not list its certifications, the suggestions come from those that people have completed.
    """
    from shared.contracts import mappings as contract

    run_and_print(create_target(target, trust).read(contract.GET_PROPOSAL))


@app.command()
def missing(target: TargetArgument, trust: Trust = "") -> None:
    """List the received training that no mapping covers, most frequent first."""
    from shared.contracts import mappings as contract

    run_and_print(create_target(target, trust).read(contract.LIST_UNMAPPED))


@app.command()
def explain(
    target: TargetArgument, person_id: Annotated[str, typer.Argument(help="ESR person ID.")], trust: Trust = ""
) -> None:
    """Explain the decisions and dates for all of a person's training."""
    from shared.contracts import competency as contract

    run_and_print(create_target(target, trust).read(contract.LIST_DECISIONS.at(person_id)))


@app.command()
def warnings(
    target: TargetArgument,
    trust: Trust = "",
    limit: Annotated[int, typer.Option(min=0, max=1000, help="Maximum warnings to list. All are counted.")] = 100,
) -> None:
    """List where ESR and the LMS calculate different dates, for certifications with renewal settings."""
    from shared.contracts import mappings as contract

    run_and_print(create_target(target, trust).read(contract.LIST_WARNINGS, limit=limit))


@app.command()
def show(target: TargetArgument, trust: Trust = "") -> None:
    """Show the active mappings, any scheduled version, and the draft."""
    from shared.contracts import mappings as contract

    run_and_print(create_target(target, trust).read(contract.GET_MAPPINGS))


@app.command()
def history(target: TargetArgument, trust: Trust = "") -> None:
    """List the changes to the mappings, newest first, with who and why."""
    from shared.contracts import mappings as contract

    run_and_print(create_target(target, trust).read(contract.LIST_HISTORY))


@app.command("export")
def export_(
    target: TargetArgument,
    trust: Trust = "",
    version: Annotated[
        int | None, typer.Option(min=0, help="Version to export. Default: the draft, or else the active one.")
    ] = None,
) -> None:
    """Print mappings as YAML that import can read.

    Version 0 is the mappings in bridge.yaml.
    """
    from shared.config.mappings import mappings_from_json, mappings_to_yaml
    from shared.contracts import mappings as contract

    async def read(session: "Session") -> str:
        if version is None:
            return mappings_to_yaml(await _read_editable(session))
        return mappings_to_yaml(mappings_from_json(await session.call(contract.GET_VERSION.at(version))))

    typer.echo(run_async(create_target(target, trust).run_reads(read)), nl=False)


@app.command("import")
def import_(
    target: TargetArgument,
    file: Annotated[Path, typer.Argument(help="A YAML file, as printed by export.")],
    why: Why,
    trust: Trust = "",
) -> None:
    """Replace the draft with the content of a file."""
    from shared.config.mappings import mappings_from_yaml, mappings_to_json
    from shared.contracts import mappings as contract
    from shared.formats.parsing.text import NotTextError, read_text

    with exit_on_error():
        try:
            mappings = mappings_from_yaml(read_text(file))
        except NotTextError:
            raise ConfigurationError(f"{file} is not a text file. Save it as UTF-8") from None
    destination = create_target(target, trust)
    run_and_print(
        destination.act(contract.SAVE_DRAFT, who=destination.who, why=why, content=mappings_to_json(mappings))
    )


@app.command()
def add(
    target: TargetArgument,
    certification: Annotated[str, typer.Option("--certification", help="The certification's ID number in the LMS.")],
    why: Why,
    competence: Annotated[str, typer.Option("--competence", help="Competence name, as in ESR.")] = "",
    competence_id: Annotated[str, typer.Option("--competence-id", help="ESR competence ID. Overrides the name.")] = "",
    direction: Annotated[str, typer.Option("--direction", help="both, to-lms or to-esr.")] = "both",
    starts: Annotated[datetime | None, date_option("--from", help="Earliest achievement date covered.")] = None,
    until: Annotated[datetime | None, date_option("--until", help="Latest achievement date covered.")] = None,
    expiry: Annotated[str, typer.Option("--expiry", help="Expiry date to send to ESR: lms, esr or local.")] = "lms",
    period: Annotated[str, typer.Option("--period", help="Period for --expiry local, for example '2 years'.")] = "",
    trust: Trust = "",
) -> None:
    """Add one mapping to the draft. A new draft starts from the active mappings.

    Needs --competence or --competence-id. With --expiry local and no --period, the competence never expires.
    """
    from shared.config.mappings import mappings_from_json

    row = {
        "competence": competence,
        "competence_id": competence_id,
        "certification": certification,
        "direction": direction,
        "expiry": expiry,
        "period": period,
        "from": starts.date().isoformat() if starts else None,
        "until": until.date().isoformat() if until else None,
    }

    _edit_draft(target, trust, why, lambda rows: [*rows, *mappings_from_json({"mappings": [row]}).mappings])


@app.command()
def remove(
    target: TargetArgument,
    number: Annotated[int, typer.Argument(min=1, help="Position of the mapping in the draft, starting at 1.")],
    why: Why,
    trust: Trust = "",
) -> None:
    """Remove one mapping from the draft. A new draft starts from the active mappings."""

    def remove_row(rows: list["MappingRow"]) -> list["MappingRow"]:
        if number > len(rows):
            raise DecisionError(f"mapping not found. Mappings in the draft: {len(rows)}")
        return rows[: number - 1] + rows[number:]

    _edit_draft(target, trust, why, remove_row)


@app.command()
def discard(target: TargetArgument, why: Why, trust: Trust = "") -> None:
    """Discard the draft."""
    from shared.contracts import mappings as contract

    destination = create_target(target, trust)
    run_and_print(destination.act(contract.DISCARD_DRAFT, who=destination.who, why=why))


@app.command()
def check(target: TargetArgument, trust: Trust = "", now: Now = None) -> None:
    """Check the draft, or the active mappings if there is none. The exit code is 1 if there are errors."""
    from shared.contracts import mappings as contract

    result = run_async(create_target(target, trust, now).read(contract.CHECK_DRAFT))
    print_json(result)
    raise typer.Exit(ATTENTION if result["errors"] else SUCCESS)


@app.command()
def preview(
    target: TargetArgument,
    trust: Trust = "",
    limit: Annotated[int, typer.Option(min=0, max=1000, help="Maximum person IDs to list per change.")] = 10,
    now: Now = None,
) -> None:
    """Show who would be affected by applying the draft, and how. Nothing is applied."""
    from shared.contracts import mappings as contract

    run_and_print(create_target(target, trust, now).read(contract.PREVIEW_DRAFT, limit=limit))


@app.command()
def apply(
    target: TargetArgument,
    why: Why,
    starts: Annotated[datetime | None, date_option("--from", help="Business day on which it becomes active.")] = None,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Make the draft active, today or on a later day.

    The training of the people affected is translated again.
    """
    from shared.contracts import mappings as contract

    destination = create_target(target, trust, now)
    run_and_print(
        destination.act(contract.APPLY_DRAFT, who=destination.who, why=why, day=starts.date() if starts else None)
    )


@app.command()
def undo(target: TargetArgument, why: Why, trust: Trust = "", now: Now = None) -> None:
    """Go back to the previous version, or cancel one that is not active yet."""
    from shared.contracts import mappings as contract

    destination = create_target(target, trust, now)
    run_and_print(destination.act(contract.UNDO_VERSION, who=destination.who, why=why))


def _edit_draft(target: str, trust: str, why: str, change: Callable[[list["MappingRow"]], list["MappingRow"]]) -> None:
    from shared.config.mappings import mappings_to_json
    from shared.contracts import mappings as contract

    destination = create_target(target, trust)

    async def work(session: "Session") -> object:
        current = await _read_editable(session)
        draft = current.model_copy(update={"mappings": tuple(change(list(current.mappings)))})
        result = await session.fetch_json(
            contract.SAVE_DRAFT, who=destination.who, why=why, content=mappings_to_json(draft)
        )
        await session.wait_until_idle()
        return result

    run_and_print(destination.run_actions(work))


async def _read_editable(session: "Session") -> "MappingSet":
    """Return the draft mappings, falling back to the active ones."""
    from shared.config.mappings import mappings_from_json
    from shared.contracts import mappings as contract

    mappings = await session.call(contract.GET_MAPPINGS)
    return mappings_from_json(mappings.draft.content if mappings.draft else mappings.in_force)
