"""``esrbridge people``: the commands that take more than one call."""

import json
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Final, Literal

import typer

from esrbridge.commands.options import (
    JsonOption,
    Reveal,
    TargetArgument,
    Trust,
    Why,
    create_target,
    exit_on_error,
    is_terminal,
    print_result,
    returns,
    run_async,
)
from shared.common.atomic_files import create_private_file
from shared.contracts.administration import console
from shared.contracts.command import Details, Each
from shared.contracts.staff import people as contract
from shared.errors import ConfigurationError

if TYPE_CHECKING:
    from esrbridge.targets.session import Session


PersonId = Annotated[str, typer.Argument(help="Person ID.")]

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
    context: typer.Context,
    target: TargetArgument,
    person: PersonId,
    why: Why,
    trust: Trust = "",
    form: Annotated[Literal["json", "csv"], typer.Option("--format", help="The format of a file or pipe.")] = "json",
    output: Annotated[Path | None, typer.Option("--output", help="Write to this file.", dir_okay=False)] = None,
    json_: JsonOption = False,
) -> None:
    """Export all data stored about one person, unmasked, for a subject access request.

    The request and its reason are audited. As CSV, each row has the service, part, row, name and value.
    """
    from services.console.subject_access import iter_values
    from shared.formats.spreadsheets import write_csv

    with exit_on_error():
        if not why.strip():
            raise ConfigurationError("--why must not be empty")
    destination = create_target(target, trust)
    data = run_async(destination.read(console.EXPORT_PERSON, who=destination.who, why=why, person_id=person))
    with exit_on_error():
        if not data["services"]:
            raise ConfigurationError("no data found for that person ID")
        header = ("service", "part", "row", "name", "value")
        text = json.dumps(data, indent=2) if json_ or form == "json" else write_csv([header, *iter_values(data)])
    is_format_chosen = json_ or getattr(context.get_parameter_source("form"), "name", "") == "COMMANDLINE"
    if output is None and is_terminal() and not is_format_chosen:
        print_result(data, (Details(), "To save this, add --output FILE."), as_json=False)
        return
    if output is None:
        typer.echo(text)
        return
    with exit_on_error(), create_private_file(output) as export:
        export.write(text.encode())


@returns(contract.GET_PERSON, note="list of {}")
def show(
    target: TargetArgument,
    person: Annotated[str, typer.Argument(help="Person ID or employee number.")],
    trust: Trust = "",
    reveal: Reveal = False,
    json_: JsonOption = False,
) -> None:
    """Show the person with this person ID or employee number: their current state and the facts behind it.

    Each fact has its file and line. Personal values are masked unless you use --reveal.
    """

    async def read(session: "Session") -> list[object]:
        matches = await session.call(contract.SEARCH_PEOPLE, q=person)
        if not matches:
            raise ConfigurationError("no one in this trust has that person ID or employee number")
        return [await session.fetch_json(contract.GET_PERSON.at(match.person_id), reveal=reveal) for match in matches]

    people = run_async(create_target(target, trust).run_reads(read))
    print_result(people, _PERSON_TEXT, as_json=json_, request={"is_masked": not reveal})
