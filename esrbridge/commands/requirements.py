"""``esrbridge requirements``: who needs which training, as YAML."""

from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from esrbridge.commands.mappings import Checksum, read_document
from esrbridge.commands.options import (
    JsonOption,
    Now,
    TargetArgument,
    Trust,
    Why,
    create_target,
    print_json,
    print_result,
    returns,
    run_async,
)
from shared.contracts.reporting import requirements as contract
from shared.contracts.training.versions import describe_saved

if TYPE_CHECKING:
    from esrbridge.targets.session import Session


Version = Annotated[int | None, typer.Option(min=0, help="Default: the draft, or else the active version.")]


@returns(contract.GET_VERSION)
def export_(target: TargetArgument, trust: Trust = "", version: Version = None, json_: JsonOption = False) -> None:
    """Print requirements as YAML that import can read.

    Version 0 is the requirements in bridge.yaml.
    """
    from shared.config.documents import note_base, write_yaml
    from shared.config.requirements import requirements_from_json

    async def read(session: "Session") -> tuple[dict[str, Any], str | None]:
        if version is None:
            state = await session.call(contract.GET_REQUIREMENTS)
            document, base = state.editable, state.checksum
        else:
            document, base = await session.call(contract.GET_VERSION.at(version)), None
        content = requirements_from_json(document)
        if content.rules or content.uses_lms:
            return content.to_explicit_json(), base
        subjects = (await session.call(contract.LIST_CHOICES)).default_subjects
        return content.to_explicit_json() | {"rules": [{"subject": subject} for subject in subjects]}, base

    requirements, base = run_async(create_target(target, trust).run_reads(read))
    if json_:
        print_json(requirements)
    else:
        typer.echo(note_base(write_yaml(requirements), base), nl=False)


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
    """Add a file's changes to the draft.

    A file from export names what it was based on, and only its differences from that are saved. Any other file
    replaces the draft.
    """
    from shared.config.documents import find_base
    from shared.config.requirements import requirements_from_yaml

    text = read_document(file)
    content = requirements_from_yaml(text).to_json()
    destination = create_target(target, trust, now)
    saving = destination.act(
        contract.SAVE_DRAFT, who=destination.who, why=why, content=content, checksum=checksum, based_on=find_base(text)
    )
    result = (describe_saved, "[next: esrbridge requirements preview {target}{edits!x}]")
    print_result(run_async(saving), result, as_json=json_, target=destination)
