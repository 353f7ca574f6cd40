"""``esrbridge reports differences``: from the LMS's compliance figure to the bridge's."""

from pathlib import Path
from typing import Annotated, Final

import typer

from esrbridge.commands.options import (
    JsonOption,
    Now,
    TargetArgument,
    Trust,
    create_target,
    print_result,
    returns,
    run_async,
    save_file,
)
from shared.contracts.choices import MAX_COMPLIANCE_ROWS
from shared.contracts.command import Table
from shared.contracts.personal import is_withheld
from shared.contracts.reporting import lms_comparison as contract
from shared.formats.spreadsheets import write_csv, write_xlsx

_CHANGES: Final = {"Required": "{required:,}", "Valid": "{valid:,}"}
_ROW_COLUMNS: Final = {
    "Cause": "{cause}",
    "Person": "[{person_id}]",
    "LMS user": "[{lms_user_id}]",
    "Name": "[{name}]",
    "In the LMS": "[{assignment}]",
    "Requirement": "[{requirement!c}]",
    "Due": "[{due_on}]",
}
_TEXT: Final = (
    lambda report: _describe_figure("The LMS", report["lms"]),
    Table({"Cause": "{cause}", "People": "{people:,}", **_CHANGES, "Meaning": "{meaning}"}, of="steps"),
    lambda report: _describe_figure("The bridge", report["bridge"]),
    Table(_ROW_COLUMNS | _CHANGES, of="rows", is_personal=True),
    lambda report: report["notes"],
)


@returns(contract.COMPARE_WITH_LMS)
def differences(
    target: TargetArgument,
    cause: Annotated[
        contract.Cause | None, typer.Option("--cause", metavar="CAUSE", help="List the people behind this cause.")
    ] = None,
    organisation: Annotated[
        str | None, typer.Option(help="Filter by organisation ID, including those beneath it.")
    ] = None,
    staff_group: Annotated[str | None, typer.Option(help="Filter by staff group.")] = None,
    reveal: Annotated[bool, typer.Option("--reveal", help="List the people, with their names.")] = False,
    output: Annotated[
        Path | None, typer.Option(dir_okay=False, help="Write the people to this .xlsx or .csv file.")
    ] = None,
    trust: Trust = "",
    now: Now = None,
    json_: JsonOption = False,
) -> None:
    """Go from the LMS's own compliance figure to the bridge's, by cause."""
    if output and output.suffix.lower() not in (".xlsx", ".csv"):
        raise typer.BadParameter("--output needs a name that ends in .xlsx or .csv")
    limit = MAX_COMPLIANCE_ROWS if cause or reveal or output or json_ else 0
    destination = create_target(target, trust, now)
    result = run_async(
        destination.read(
            contract.COMPARE_WITH_LMS,
            cause=cause,
            organisation=organisation,
            staff_group=staff_group,
            reveal=reveal,
            limit=limit,
        )
    )
    if output:
        _save_report(contract.COMPARE_WITH_LMS.parse(result), output)
        result["rows"] = []
    print_result(result, _TEXT, as_json=json_, pipes_text=True, target=destination)


def _save_report(report: contract.LmsComparison, output: Path) -> None:
    is_csv = output.suffix.lower() == ".csv"
    sheets = contract.build_sheets(report, has_people=not is_withheld(report, "rows"), is_csv=is_csv)
    if is_csv:
        save_file(output, write_csv([sheets[0].headings, *sheets[0].rows]))
    else:
        save_file(output, write_xlsx(sheets))


def _describe_figure(owner: str, figure: dict[str, float] | None) -> list[str]:
    if not figure or not figure["required"]:
        return [f"{owner}: no figure"]
    return [f"{owner}: {figure['valid']:,} of {figure['required']:,} valid ({figure['percent']} %)"]
