"""``esrbridge people staff-list``: the second source of wards, positions and managers."""

from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Final, NamedTuple

import typer

from esrbridge.commands.options import (
    JsonOption,
    Now,
    TargetArgument,
    Trust,
    Why,
    create_target,
    print_json,
    print_lines,
    returns,
    run_async,
)
from esrbridge.exit_codes import FAILED
from shared.contracts.choices import MAX_ROWS
from shared.contracts.feeds import ingest
from shared.contracts.feeds import staff_list as contract
from shared.contracts.staff import posts
from shared.errors import ConfigurationError

if TYPE_CHECKING:
    from esrbridge.targets.session import Session


DEFAULT_EXAMPLES: Final = 10


class _ColumnsResult(NamedTuple):
    preview: contract.ColumnPreview
    status: contract.StaffListStatus


@returns(contract.GET_STATUS, posts.GET_POST_COVERAGE, note="{}, with `coverage`: {} or null")
def status(
    target: TargetArgument,
    trust: Trust = "",
    limit: Annotated[
        int, typer.Option("--limit", min=1, max=MAX_ROWS, help="Maximum number of examples of each kind.")
    ] = DEFAULT_EXAMPLES,
    json_: JsonOption = False,
) -> None:
    """Show the newest list's outcome, the rows and managers that match nobody, and the staff without a row."""
    from esrbridge.reports.staff_list import describe_coverage, describe_status

    async def read(session: "Session") -> tuple[contract.StaffListStatus, posts.PostCoverage | None]:
        current = await session.call(contract.GET_STATUS)
        if not current.is_set_up:
            return current, None
        return current, await session.call(posts.GET_POST_COVERAGE, limit=limit)

    destination = create_target(target, trust)
    current, coverage = run_async(destination.run_reads(read))
    if json_:
        print_json(current.to_json() | {"coverage": coverage and coverage.to_json()})
        return
    print_lines(describe_status(current, destination.as_arguments(), limit))
    if coverage:
        print_lines(describe_coverage(coverage))


@returns(contract.PREVIEW_COLUMNS, contract.GET_STATUS, note="{}, with `status`: {}")
def columns(
    target: TargetArgument,
    file: Annotated[
        Path | None, typer.Argument(exists=True, dir_okay=False, help="A list to upload first: CSV or a workbook.")
    ] = None,
    column: Annotated[
        list[str] | None,
        typer.Option("--column", metavar="FACT=HEADING", help="Read a fact from this column, or with FACT= from none."),
    ] = None,
    save: Annotated[bool, typer.Option("--save", help="Remember the columns, and read the list with them.")] = False,
    why: Why = "",
    trust: Trust = "",
    now: Now = None,
    json_: JsonOption = False,
) -> None:
    """Show or choose which column of the newest staff list is which, with a few rows as they would be read.

    It starts from the saved columns, or suggests some. Repeat --column to correct them. FILE is delivered like a list
    in from-posts, so it will be applied even without --save if the saved columns fit it. A folder's other waiting
    files are processed too. The exit code is 2 if the columns cannot be used.
    """
    import asyncio

    from esrbridge.report_columns import parse_column_options

    changes = parse_column_options(column)
    destination = create_target(target, trust, now)
    if save != bool(why.strip()):
        raise ConfigurationError("to save the columns, give both --save and --why REASON")

    async def work(session: "Session") -> _ColumnsResult:
        takes_lists = (await session.call(contract.GET_STATUS)).source == "staff-list"
        if takes_lists and file:
            content = await asyncio.to_thread(file.read_bytes)
            await session.upload(ingest.UPLOAD_FILE, content, name=file.name, origin="posts")
        if takes_lists and not (file and changes):  # a new list must not be read with the columns being replaced
            await session.wait_until_idle()
        preview = await session.call(contract.PREVIEW_COLUMNS, columns=changes)
        if save and not preview.problems:
            await session.call(contract.SAVE_COLUMNS, who=destination.who, why=why, columns=preview.choice)
            preview.is_saved = True
            await session.wait_until_idle()
        return _ColumnsResult(preview, await session.call(contract.GET_STATUS))

    result = run_async(destination.run_actions(work))
    if json_:
        print_json(result.preview.to_json() | {"status": result.status.to_json()})
    else:
        _print_columns(result, destination.as_arguments())
    if result.preview.problems:
        raise typer.Exit(FAILED)


def _print_columns(result: _ColumnsResult, target: str) -> None:
    from esrbridge.report_columns import describe_preview
    from esrbridge.reports.staff_list import describe_status
    from shared.esr.reports.columns import STAFF_LIST
    from shared.esr.reports.preview import ReportPreview

    preview = result.preview
    table = describe_preview(ReportPreview.model_validate(preview.to_json()), STAFF_LIST)
    lines = [f"Columns of {preview.file}", "", *table.splitlines(), ""]
    if preview.problems:
        lines.append("Nothing was saved. Correct the list, or choose other columns with --column FACT=HEADING.")
    elif preview.is_saved:
        lines += ["These columns are saved.", *describe_status(result.status, target, DEFAULT_EXAMPLES)]
        lines.append(f"To see whom it does not match: esrbridge people staff-list status {target}")
    else:
        lines.append("These columns are not saved. Correct any with --column FACT=HEADING.")
        lines.append("When they are right, repeat the command with --save --why REASON.")
    print_lines(lines)
