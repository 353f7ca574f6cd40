"""``esrbridge mappings``: competence and certification mappings, which are read and edited as YAML."""

from collections.abc import Callable
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Final

import typer

from esrbridge.commands.options import (
    JsonOption,
    TargetArgument,
    Trust,
    Why,
    create_target,
    date_option,
    print_json,
    print_result,
    returns,
    run_async,
)
from shared.contracts.training import mappings as contract
from shared.contracts.training.versions import describe_saved
from shared.errors import ConfigurationError, DecisionError

if TYPE_CHECKING:
    from esrbridge.targets.session import Session
    from shared.config.mappings import MappingSet


Checksum = Annotated[
    str | None, typer.Option(help="The checksum that was shown. Nothing is done if anything has changed since.")
]
_SAVED_TEXT: Final = (describe_saved, "[next: esrbridge mappings preview {target}{edits!x}]")
_NOT_SENT_TEXT: Final = (
    "warning: This competence is local, so completions will not be sent to ESR (MW03). "
    "To send them, run the same command again with --for-esr."
)


@returns(contract.GET_VERSION)
def export_(
    target: TargetArgument,
    trust: Trust = "",
    version: Annotated[
        int | None, typer.Option(min=0, help="Version to export. Default: the draft, or else the active one.")
    ] = None,
    json_: JsonOption = False,
) -> None:
    """Print mappings as YAML that import can read.

    Version 0 is the mappings in bridge.yaml. The folder of a readiness report has no versions.
    """
    from esrbridge.readiness.folder import ReportFolder
    from shared.config.documents import note_base
    from shared.config.mappings import mappings_from_json, mappings_to_json, mappings_to_yaml

    async def read(session: "Session") -> tuple["MappingSet", str | None]:
        if version is None:
            return await _read_editable(session)
        return mappings_from_json(await session.call(contract.GET_VERSION.at(version))), None

    mappings, base = ReportFolder(Path(target)).export_mappings() if version is None else None, None
    if mappings is None:
        mappings, base = run_async(create_target(target, trust).run_reads(read))
    if json_:
        print_json(mappings_to_json(mappings))
    else:
        typer.echo(note_base(mappings_to_yaml(mappings), base), nl=False)


@returns(contract.SAVE_DRAFT)
def import_(
    target: TargetArgument,
    file: Annotated[Path, typer.Argument(help="A YAML file, as printed by export.")],
    why: Why,
    checksum: Checksum = None,
    trust: Trust = "",
    json_: JsonOption = False,
) -> None:
    """Add a file's changes to the draft.

    A file from export names what it was based on, and only its differences from that are saved. Any other file
    replaces the draft.
    """
    from shared.config.documents import find_base
    from shared.config.mappings import mappings_from_yaml, mappings_to_json

    text = read_document(file)
    content = mappings_to_json(mappings_from_yaml(text))
    destination = create_target(target, trust)
    saving = destination.act(
        contract.SAVE_DRAFT, who=destination.who, why=why, content=content, checksum=checksum, based_on=find_base(text)
    )
    print_result(run_async(saving), _SAVED_TEXT, as_json=json_, target=destination)


@returns(contract.SAVE_DRAFT)
def add(
    target: TargetArgument,
    certification: Annotated[str, typer.Option("--certification", help="The certification's ID number in the LMS.")],
    why: Why,
    competence: Annotated[str, typer.Option("--competence", help="Competence name, as in ESR.")] = "",
    competence_id: Annotated[str, typer.Option("--competence-id", help="ESR competence ID. Overrides the name.")] = "",
    direction: Annotated[str, typer.Option("--direction", help="both, to-lms or to-esr.")] = "both",
    starts: Annotated[datetime | None, date_option("--from", help="Earliest achievement date covered.")] = None,
    until: Annotated[datetime | None, date_option("--until", help="Latest achievement date covered.")] = None,
    expiry: Annotated[str, typer.Option("--expiry", help="Expiry for ESR: lms, esr, local or never.")] = "lms",
    period: Annotated[str, typer.Option("--period", help="Period for --expiry local, for example '2 years'.")] = "",
    for_esr: Annotated[bool, typer.Option("--for-esr", help="Send this local competence to ESR.")] = False,
    trust: Trust = "",
    json_: JsonOption = False,
) -> None:
    """Add one mapping to the draft. A new draft starts from the active mappings.

    Needs --competence or --competence-id. --expiry local needs --period.

    ESR is sent a local competence only after --for-esr. To do that for an existing mapping, add it again with it.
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

    def add_row(draft: "MappingSet") -> "MappingSet":
        (added,) = mappings_from_json({"mappings": [row]}).mappings
        if for_esr and not added.to_esr:
            raise DecisionError("--for-esr needs --direction both or to-esr")
        if for_esr:
            draft = draft.with_for_esr(added)
        if for_esr and added in draft.mappings:
            return draft
        return draft.model_copy(update={"mappings": (*draft.mappings, added)})

    _edit_draft(target, trust, why, add_row, as_json=json_)


@returns(contract.SAVE_DRAFT)
def remove(
    target: TargetArgument,
    number: Annotated[int, typer.Argument(min=1, help="Position of the mapping in the draft, starting at 1.")],
    why: Why,
    trust: Trust = "",
    json_: JsonOption = False,
) -> None:
    """Remove one mapping from the draft. A new draft starts from the active mappings."""

    def remove_row(draft: "MappingSet") -> "MappingSet":
        rows = draft.mappings
        if number > len(rows):
            raise DecisionError(f"mapping not found. Mappings in the draft: {len(rows)}")
        return draft.model_copy(update={"mappings": rows[: number - 1] + rows[number:]})

    _edit_draft(target, trust, why, remove_row, as_json=json_)


def read_document(file: Path) -> str:
    """Return the text of a file of mappings or requirements. Raises ConfigurationError."""
    from shared.formats.parsing.text import NotTextError, read_text

    try:
        return read_text(file)
    except NotTextError:
        raise ConfigurationError(f"{file} is not a text file. Save it as UTF-8") from None


def _edit_draft(
    target: str, trust: str, why: str, change: Callable[["MappingSet"], "MappingSet"], *, as_json: bool
) -> None:
    from shared.config.mappings import mappings_to_json

    destination = create_target(target, trust)

    async def work(session: "Session") -> object:
        current, checksum = await _read_editable(session)
        draft = change(current)
        result = await session.fetch_json(
            contract.SAVE_DRAFT, who=destination.who, why=why, content=mappings_to_json(draft), based_on=checksum
        )
        await session.wait_until_idle()
        if len(draft.mappings) > len(current.mappings):
            await _warn_if_not_sent(session, len(draft.mappings))
        return result

    print_result(run_async(destination.run_actions(work)), _SAVED_TEXT, as_json=as_json, target=destination)


async def _warn_if_not_sent(session: "Session", number: int) -> None:
    """Only the service knows whether a competence is local."""
    from shared.config.mappings import MappingCode

    check = await session.call(contract.CHECK_DRAFT)
    if any(finding.code == MappingCode.MW03 and number in finding.mappings for finding in check.findings):
        typer.echo(_NOT_SENT_TEXT, err=True)


async def _read_editable(session: "Session") -> tuple["MappingSet", str]:
    """Return the draft mappings, falling back to the active ones, and the checksum to save an edit with."""
    from shared.config.mappings import mappings_from_json

    mappings = await session.call(contract.GET_MAPPINGS)
    return mappings_from_json(mappings.editable), mappings.checksum
