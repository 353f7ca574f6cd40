"""``esrbridge completions recall``: a recall's progress and lists of people, and its undo."""

from typing import Annotated, Final

import typer

from esrbridge.commands.approvals import split_only
from esrbridge.commands.options import (
    CsvOutput,
    JsonOption,
    Now,
    Reveal,
    TargetArgument,
    Trust,
    Why,
    check_csv_output,
    create_target,
    print_result,
    returns,
    run_async,
    save_csv,
)
from shared.contracts.command import Table, Text
from shared.contracts.lms.effects import Effects
from shared.contracts.personal import WITHHELD_NOTE, is_withheld
from shared.contracts.training.recalls import GET_RECALL, LIST_LABELS, UNDO_RECALL, RowList
from shared.errors import ConfigurationError

Number = Annotated[int, typer.Argument(help="The recall's number.")]

_TEXT: Final[Text] = (
    "Recall {number}: {description}",
    Table(
        {
            "Person": "{person_id}[ {name}]",
            "Competence": "{competence!c}",
            "Certification": "{certification}",
            "Achieved": "{achieved_on}",
            "Recall": "{state}",
            "In ESR": "{in_esr}",
            "In the LMS": "{in_lms}",
            "Lacks": "{lacks!c}",
            "Left": "{left_on}",
        },
        of="rows",
        is_personal=True,
        empty="This list is empty.",
    ),
    *(f"[{label} (--list {name}): {{counts.{name}:,}}]" for name, label in LIST_LABELS.items()),
    "[Waiting for approval as recall-{number}: {waiting:record}, checksum {checksum}]",
    lambda recall: Effects.model_validate(recall["effects"]).describe() if recall.get("effects") else (),
    "[next: esrbridge approvals approve {target} recall-{number} --checksum {checksum} --why REASON{waiting!x}]",
    "[Another recall still covers {still_recalled:undone record}.]",
    "[{is_clear!x}Neither side has a copy of the recalled records any more.]",
)


@returns(GET_RECALL)
def show(
    target: TargetArgument,
    number: Number,
    rows: Annotated[RowList, typer.Option("--list", help="Which records to list.")] = "all",
    output: CsvOutput = None,
    reveal: Reveal = False,
    json_: JsonOption = False,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Show what each side holds of a recall, who is now untrained, and who has left with the record."""
    from shared.sheets.recall_sheet import build_sheet

    check_csv_output(output, as_json=json_)
    destination = create_target(target, trust, now)
    recall = run_async(
        destination.run_reads(lambda session: session.call(GET_RECALL.at(number), rows=rows, reveal=reveal))
    )
    if output is None:
        print_result(recall.to_json(), _TEXT, as_json=json_, target=destination)
        return
    if is_withheld(recall, "rows"):
        raise ConfigurationError(f"{WITHHELD_NOTE} Leave out --output")
    save_csv(output, build_sheet(recall.rows))


@returns(UNDO_RECALL)
def undo(
    target: TargetArgument,
    number: Number,
    why: Why,
    only: Annotated[
        list[str] | None,
        typer.Option("--only", metavar="ID", help="Only this person or key. Repeat it, or use commas."),
    ] = None,
    json_: JsonOption = False,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Let recalled training count again, and write its copies back."""
    chosen = split_only(only)
    destination = create_target(target, trust, now)
    undoing = destination.act(UNDO_RECALL.at(number), who=destination.who, why=why, only=chosen)
    text = (
        "Recall {number} is undone for {undone:record}[, and still covers {approved:,}].",
        "[Another recall still covers {still_recalled:,} of them, which do not count until that is undone too.]",
    )
    print_result(run_async(undoing), text, as_json=json_)
