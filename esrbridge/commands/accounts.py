"""``esrbridge accounts matches``. The contracts declare the group's other commands."""

from pathlib import Path
from typing import Annotated, Final

import typer

from esrbridge.commands.options import (
    JsonOption,
    Reveal,
    TargetArgument,
    Trust,
    create_target,
    print_result,
    returns,
    run_async,
    save_file,
)
from shared.common.json_types import Json
from shared.contracts.command import Each
from shared.contracts.lms import accounts as contract


def _list_answers(match: Json) -> list[str]:
    if match["reason"] not in ("number-moved", "same-name"):
        return []
    return [
        "  Both are theirs: link with --previous own",
        "  The present account is someone else's: link with --previous wrong",
        "  The other account is not theirs: 'accounts new' keeps the present one",
    ]


_MATCHES_TEXT: Final = (
    Each(
        "Person {person_id}[ ({person})]",
        lambda match: [f"  {contract.MATCH_REASONS.get(match['reason'], match['reason'])}"],
        Each(
            "  Account {lms_id}[ ({account})][, suspended{suspended!x}][, last login {last_login}]",
            "[    Same: {agrees}]",
            "[    Similar: {similar}]",
            "[    Different: {differs}]",
            "[    {overwrites}]",
            of="candidates",
        ),
        _list_answers,
        empty="No matches need a decision.",
    ),
    "[next: esrbridge accounts link {target} PERSON LMS_ID --why REASON{!x}]",
    "[  or: esrbridge accounts new {target} PERSON --why REASON{!x}]",
)


@returns(contract.LIST_MATCHES)
def matches(
    target: TargetArgument,
    trust: Trust = "",
    reveal: Reveal = False,
    workbook: Annotated[
        Path | None, typer.Option("--workbook", help="Write an XLSX file to fill in for 'decide' instead.")
    ] = None,
    json_: JsonOption = False,
) -> None:
    """List people who may already have an account, with the candidate accounts."""
    source = create_target(target, trust)
    questions = run_async(source.read(contract.LIST_MATCHES, reveal=reveal))
    if workbook is not None:
        from shared.formats.spreadsheets import write_xlsx
        from shared.sheets.match_sheet import build_sheet

        save_file(workbook, write_xlsx([build_sheet(contract.LIST_MATCHES.parse(questions))]))
        typer.echo(f"Open matches written to {workbook}: {len(questions)}", err=json_)
    if workbook is None or json_:
        print_result(questions, _MATCHES_TEXT, as_json=json_, target=source)
