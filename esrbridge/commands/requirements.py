"""``esrbridge requirements``: who needs which training, in a folder or a running ``competency``."""

from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from esrbridge.commands.mappings import TargetArgument
from esrbridge.commands.options import (
    JsonOption,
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
from shared.errors import ConfigurationError

if TYPE_CHECKING:
    from esrbridge.targets.session import Session

app = typer.Typer(no_args_is_help=True, help="Check, draft, preview, apply and undo training requirements.")

Version = Annotated[int | None, typer.Option(min=0, help="Default: the draft, or else the active version.")]


@app.command()
def check(
    target: TargetArgument, trust: Trust = "", version: Version = None, now: Now = None, json_: JsonOption = False
) -> None:
    """Show how many people each rule applies to, and warn of rules and ESR requirements without effect.

    Warnings do not change the exit code.
    """
    from shared.contracts import requirements as contract

    result = run_async(create_target(target, trust, now).read(contract.CHECK, version=version))
    if json_:
        print_json(result)
        return
    typer.echo(f"Version {result['version']}" if result["version"] else "From bridge.yaml")
    for rule in result["rules"]:
        replaced = f", replaced by ESR's requirements: {rule['replaced_by_esr']:,}" if rule["replaced_by_esr"] else ""
        people = rule["people"] - rule["replaced_by_esr"]
        typer.echo(f"{rule['number']:>3}. {rule['requirement']} (people: {people:,}{replaced})")
    for warning in result["warnings"]:
        typer.echo(f"warning {warning['code']}: {warning['message']} {warning['advice']}")
    typer.echo(f"rules: {len(result['rules'])}, warnings: {len(result['warnings'])}")


@app.command()
def history(target: TargetArgument, trust: Trust = "") -> None:
    """List the changes to the requirements, newest first, with who and why."""
    from shared.contracts import requirements as contract

    run_and_print(create_target(target, trust).read(contract.LIST_HISTORY))


@app.command("export")
def export_(target: TargetArgument, trust: Trust = "", version: Version = None) -> None:
    """Print requirements as YAML that import can read.

    Version 0 is the requirements in bridge.yaml.
    """
    from shared.config.documents import write_yaml
    from shared.config.requirements import requirements_from_json
    from shared.contracts import requirements as contract

    async def read(session: "Session") -> str:
        if version is None:
            state = await session.call(contract.GET_REQUIREMENTS)
            document = state.draft.content if state.draft else state.in_force
        else:
            document = await session.call(contract.GET_VERSION.at(version))
        return write_yaml(requirements_from_json(document, stored=True).to_explicit_json())

    typer.echo(run_async(create_target(target, trust).run_reads(read)), nl=False)


@app.command("import")
def import_(
    target: TargetArgument,
    file: Annotated[Path, typer.Argument(help="A YAML file, as printed by export.")],
    why: Why,
    trust: Trust = "",
) -> None:
    """Replace the draft with the content of a file."""
    from shared.config.requirements import requirements_from_yaml
    from shared.contracts import requirements as contract
    from shared.formats.parsing.text import NotTextError, read_text

    with exit_on_error():
        try:
            content = requirements_from_yaml(read_text(file)).to_json()
        except NotTextError:
            raise ConfigurationError(f"{file} is not a text file. Save it as UTF-8") from None
    destination = create_target(target, trust)
    run_and_print(destination.act(contract.SAVE_DRAFT, who=destination.who, why=why, content=content))


@app.command()
def discard(target: TargetArgument, why: Why, trust: Trust = "") -> None:
    """Discard the draft."""
    from shared.contracts import requirements as contract

    destination = create_target(target, trust)
    run_and_print(destination.act(contract.DISCARD_DRAFT, who=destination.who, why=why))


@app.command()
def preview(target: TargetArgument, trust: Trust = "", now: Now = None) -> None:
    """Show how applying the draft would change what people need. Nothing is applied."""
    from shared.contracts import requirements as contract

    run_and_print(create_target(target, trust, now).read(contract.PREVIEW_DRAFT))


@app.command()
def apply(
    target: TargetArgument,
    why: Why,
    starts: Annotated[datetime | None, date_option("--from", help="Day on which it becomes active.")] = None,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Make the draft active, today or on a later day."""
    from shared.contracts import requirements as contract

    destination, day = create_target(target, trust, now), starts.date() if starts else None
    run_and_print(destination.act(contract.APPLY_DRAFT, who=destination.who, why=why, day=day))


@app.command()
def undo(target: TargetArgument, why: Why, trust: Trust = "", now: Now = None) -> None:
    """Go back to the previous version, or cancel one that is not active yet."""
    from shared.contracts import requirements as contract

    destination = create_target(target, trust, now)
    run_and_print(destination.act(contract.UNDO_VERSION, who=destination.who, why=why))
