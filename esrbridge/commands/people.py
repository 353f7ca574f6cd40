"""``esrbridge people``: the commands that take more than one call."""

import json
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Final

import typer

from esrbridge.commands.options import (
    JsonOption,
    Reveal,
    TargetArgument,
    Trust,
    Why,
    create_target,
    is_terminal,
    print_result,
    returns,
    run_async,
)
from shared.common.atomic_files import create_private_file
from shared.common.person_numbers import as_entered
from shared.contracts.administration import console
from shared.contracts.administration.console import ExportFormat
from shared.contracts.command import Details, Each
from shared.contracts.staff import people as contract
from shared.contracts.staff.lookup import PERSON_HELP
from shared.errors import ConfigurationError

if TYPE_CHECKING:
    from esrbridge.targets.session import Session


PersonArgument = Annotated[str, typer.Argument(help=PERSON_HELP)]

_FORMAT_BY_SUFFIX: Final[dict[str, ExportFormat]] = {".html": "html", ".csv": "csv", ".json": "json"}

_PERSON_TEXT: Final = Each(
    "Person {person_id}: {state}[, {kind}][, absent{paused!x}][, also an applicant{applying!x}]",
    "[  Name: {first_name}][ {middle_names}][ {last_name}][ ({preferred_name})][, {email}]",
    "[  Born: {birth_date}.][ NI number: {ni_number}.]",
    "[  Employee number: {employee_number}.][  Applicant number: {applicant_number}.]",
    "[  Hired: {hire_date}.][  Last day: {termination_date}.]",
    "[  Post: {position_name!p}][, {organisation_name}][, {staff_group}]",
    Each(
        "  Assignment {assignment_number}[ (main){primary!x}][: {position_name!p}][, from {start}][, until {end}]"
        "[, manager {manager_person_id}]",
        of="jobs",
    ),
    "[  Merged into person {same_as}]",
    "[  Records of the same person: {same_human}]",
    Each("  Linked to person {person_id} of trust {vpd}: {purpose}, {state}", of="links"),
    Each("  From {file} line {line}: {entity} {key}", of="facts"),
    "[Personal values are hidden. Add --reveal to see them.{request.is_masked!x}]",
)


@returns(console.EXPORT_PERSON)
def file(
    target: TargetArgument,
    person: PersonArgument,
    why: Why,
    trust: Trust = "",
    form: Annotated[
        ExportFormat | None, typer.Option("--format", help="The format of a pipe. Default: JSON, or as --output ends.")
    ] = None,
    output: Annotated[
        Path | None, typer.Option("--output", help="Write to this .html, .csv or .json file.", dir_okay=False)
    ] = None,
    json_: JsonOption = False,
) -> None:
    """Export all data stored about one person, unmasked, for a subject access request.

    The request and its reason are audited. The web page is the file to give to the person. As CSV, each row has the
    service, part, row, name and value.
    """
    asked: ExportFormat | None = "json" if json_ else form
    if not why.strip():
        raise ConfigurationError("--why must not be empty")
    chosen = _choose_format(output, asked) if output else asked or "json"
    destination = create_target(target, trust)

    async def download(session: "Session") -> bytes:
        return await session.download(
            console.EXPORT_PERSON, who=destination.who, why=why, person_id=as_entered(person), format=chosen
        )

    content = run_async(destination.run_reads(download))
    if output is not None:
        with create_private_file(output) as export:
            export.write(content)
        typer.echo(f"Wrote {output}.", err=True)
    elif asked is None and is_terminal():
        print_result(json.loads(content), (Details(), "To save this, add --output FILE.html."), as_json=False)
    else:
        typer.echo(content, nl=False)


def _choose_format(output: Path, asked: ExportFormat | None) -> ExportFormat:
    """Return the format that a file's name stands for. Raises ConfigurationError if it is missing or contradicted."""
    named = _FORMAT_BY_SUFFIX.get(output.suffix.lower())
    if named and asked and named != asked:
        raise ConfigurationError(
            f"--output ends in {output.suffix}, but the format asked for is {asked}. Leave one out"
        )
    chosen = named or asked
    if chosen is None:
        raise ConfigurationError("--output must end in .html (a web page), .csv or .json")
    if not output.parent.is_dir():
        raise ConfigurationError(f"the folder {output.parent} does not exist")
    return chosen


@returns(contract.GET_PERSON, note="list of {}")
def show(
    target: TargetArgument,
    person: PersonArgument,
    trust: Trust = "",
    reveal: Reveal = False,
    json_: JsonOption = False,
) -> None:
    """Show a person: their current state and the facts behind it.

    Each fact has its file and line. Personal values are masked unless you use --reveal.
    """
    people = [run_async(create_target(target, trust).read(contract.GET_PERSON.at(person), reveal=reveal))]
    print_result(people, _PERSON_TEXT, as_json=json_, request={"is_masked": not reveal})
