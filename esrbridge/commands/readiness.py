"""``esrbridge go-live readiness``, and its sample spreadsheets."""

import shlex
from dataclasses import asdict
from pathlib import Path
from typing import Annotated, Any

import typer

from esrbridge.commands.options import EncodingOption, JsonOption, print_json, print_lines, returns, run_async


def _file_option(text: str) -> Any:  # noqa: ANN401 - as in typer.Option
    return typer.Option(exists=True, dir_okay=False, metavar="FILE", help=text)


def _column_option(option: str) -> Any:  # noqa: ANN401 - as in typer.Option
    return typer.Option(metavar="FACT=HEADING", help=f"The column of --{option} that has a fact. Repeatable.")


@returns(note="[the summary](readiness-report.md#the-figures)")
def readiness(
    folder: Annotated[Path, typer.Argument(help="A new or empty folder, or an earlier report's.", file_okay=False)],
    staff: Annotated[Path, _file_option("ESR's staff list, as CSV or a workbook.")],
    competences: Annotated[Path, _file_option("ESR's report of everyone's competences.")],
    lms_users: Annotated[Path | None, _file_option("The LMS's export of its users.")] = None,
    lms_completions: Annotated[Path | None, _file_option("The LMS's export of their completions.")] = None,
    lms: Annotated[str, typer.Option(help="totara or moodle, to read it through its plugin instead.")] = "",
    lms_url: Annotated[str, typer.Option(metavar="URL", help="The LMS's address.")] = "",
    client_id: Annotated[str, typer.Option(help="The ID of Totara's API client.")] = "",
    lms_secret_file: Annotated[Path | None, _file_option("Totara's client secret or Moodle's token.")] = None,
    name: Annotated[str, typer.Option(help="The trust's name, for the heading.")] = "",
    staff_column: Annotated[list[str] | None, _column_option("staff")] = None,
    competences_column: Annotated[list[str] | None, _column_option("competences")] = None,
    lms_users_column: Annotated[list[str] | None, _column_option("lms-users")] = None,
    lms_completions_column: Annotated[list[str] | None, _column_option("lms-completions")] = None,
    encoding: EncodingOption = "windows-1252",
    preview: Annotated[bool, typer.Option("--preview", help="Only show and remember how the files are read.")] = False,
    json_: JsonOption = False,
) -> None:
    """Compare a staff list and a competence report from ESR with the LMS, and change nothing in either.

    It prints a one-page summary, and saves the rows behind it in FOLDER/readiness.xlsx, which has personal data. Give
    either the LMS's two exports or its connection. Run it again after correcting a file or the mappings.
    """
    from esrbridge.folder import clock_at
    from esrbridge.readiness.folder import ReportFolder
    from esrbridge.readiness.lms_exports import COMPLETIONS, USERS
    from esrbridge.readiness.run import ReportInputs, ReportRun
    from esrbridge.readiness.spreadsheet import Spreadsheet
    from esrbridge.report_columns import parse_column_options
    from esrbridge.setup.answers import Answers, Interviewer
    from shared.esr.reports.columns import COMPETENCE_REPORT, STAFF_LIST_WITH_PEOPLE, ReportType

    def describe(option: str, path: Path, report: ReportType, columns: list[str] | None) -> Spreadsheet:
        return Spreadsheet(option, path, report, parse_column_options(columns, f"--{option}-column"), encoding)

    has_connection = bool(lms_url or client_id or lms_secret_file)
    has_export_option = bool(lms_users or lms_completions or lms_users_column or lms_completions_column)
    if has_connection == has_export_option or (has_export_option and not (lms_users and lms_completions)):
        raise typer.BadParameter(
            "give either --lms-users and --lms-completions, or --lms, --lms-url and --lms-secret-file"
        )
    answers = Answers(name=name, lms=lms, lms_url=lms_url, client_id=client_id, lms_secret_file=lms_secret_file)
    spreadsheets = [
        describe("staff", staff, STAFF_LIST_WITH_PEOPLE, staff_column),
        describe("competences", competences, COMPETENCE_REPORT, competences_column),
    ]
    if lms_users and lms_completions:
        spreadsheets.append(describe("lms-users", lms_users, USERS, lms_users_column))
        spreadsheets.append(describe("lms-completions", lms_completions, COMPLETIONS, lms_completions_column))
    else:
        Interviewer(can_ask=False).check_connection(answers)
    run = ReportRun(ReportFolder(folder), ReportInputs(answers, *spreadsheets), clock_at(None))
    run.choose_columns()
    if preview:
        if json_:
            print_json({"columns": {spreadsheet.option: spreadsheet.choice for spreadsheet in spreadsheets}})
        return
    summary = run_async(run.make_report())
    if json_:
        print_json(asdict(summary))
    else:
        print_lines(["", *summary.list_lines()])


def samples(folder: Annotated[Path, typer.Argument(help="The folder to write them to.", file_okay=False)]) -> None:
    """Write four spreadsheets of an invented trust, with which to try `esrbridge go-live readiness`."""
    from esrbridge.folder import clock_at
    from esrbridge.readiness.samples import write_samples

    paths = write_samples(folder, clock_at(None).today())
    options = " ".join(f"--{option} {shlex.quote(str(path))}" for option, path in paths.items())
    print_lines([f"Wrote invented spreadsheets to {folder}. Next:", f"  esrbridge go-live readiness report {options}"])
