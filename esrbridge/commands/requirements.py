"""``esrbridge requirements``: who needs which training, as YAML."""

from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from esrbridge.commands.mappings import Checksum
from esrbridge.commands.options import (
    JsonOption,
    Now,
    TargetArgument,
    Trust,
    Why,
    create_target,
    exit_on_error,
    print_json,
    print_result,
    returns,
    run_async,
)
from shared.contracts.reporting import requirements as contract
from shared.errors import ConfigurationError

if TYPE_CHECKING:
    from esrbridge.targets.session import Session


Version = Annotated[int | None, typer.Option(min=0, help="Default: the draft, or else the active version.")]


@returns(contract.GET_VERSION)
def export_(target: TargetArgument, trust: Trust = "", version: Version = None, json_: JsonOption = False) -> None:
    """Print requirements as YAML that import can read.

    Version 0 is the requirements in bridge.yaml.
    """
    from shared.config.documents import write_yaml
    from shared.config.requirements import requirements_from_json

    async def read(session: "Session") -> dict[str, Any]:
        if version is None:
            state = await session.call(contract.GET_REQUIREMENTS)
            document = state.draft.content if state.draft else state.in_force
        else:
            document = await session.call(contract.GET_VERSION.at(version))
        content = requirements_from_json(document)
        if content.rules or content.uses_lms:
            return content.to_explicit_json()
        subjects = (await session.call(contract.LIST_CHOICES)).default_subjects
        return content.to_explicit_json() | {"rules": [{"subject": subject} for subject in subjects]}

    requirements = run_async(create_target(target, trust).run_reads(read))
    if json_:
        print_json(requirements)
    else:
        typer.echo(write_yaml(requirements), nl=False)


@returns(contract.SAVE_DRAFT)
def import_(
    target: TargetArgument,
    file: Annotated[Path, typer.Argument(help="A YAML file, as printed by export.")],
    why: Why,
    checksum: Checksum = None,
    trust: Trust = "",
    now: Now = None,
    json_: JsonOption = False,
) -> None:
    """Replace the draft with the content of a file."""
    from shared.config.requirements import requirements_from_yaml
    from shared.formats.parsing.text import NotTextError, read_text

    with exit_on_error():
        try:
            content = requirements_from_yaml(read_text(file)).to_json()
        except NotTextError:
            raise ConfigurationError(f"{file} is not a text file. Save it as UTF-8") from None
    destination = create_target(target, trust, now)
    saved = run_async(
        destination.act(contract.SAVE_DRAFT, who=destination.who, why=why, content=content, checksum=checksum)
    )
    text = ("Saved the draft as version {version}.", "next: esrbridge requirements preview {target}")
    print_result(saved, text, as_json=json_, target=destination)
