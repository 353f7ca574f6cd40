"""Makes a readiness report, step by step."""

from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import typer

from esrbridge.folder import log_file
from esrbridge.progress import progress_bars
from esrbridge.readiness import planning
from esrbridge.readiness.findings import FindingCollector
from esrbridge.readiness.folder import OWN_MAPPINGS, SUGGESTED_MAPPINGS, WORKBOOK, ReportFolder
from esrbridge.readiness.full_file import VPD, FullFile
from esrbridge.readiness.full_names import KnownNames
from esrbridge.readiness.hours import HoursEstimate
from esrbridge.readiness.lms_copy import LmsCopy
from esrbridge.readiness.lms_exports import ExportReader
from esrbridge.readiness.lms_site import copy_site
from esrbridge.readiness.mappings import MappingAdviser
from esrbridge.readiness.sheets import LEFT_OUT
from esrbridge.readiness.spreadsheet import Spreadsheet
from esrbridge.readiness.summary import FIGURES, Summary
from esrbridge.report_columns import describe_preview
from esrbridge.reports.printable import make_printable
from esrbridge.reports.screen import Screen
from esrbridge.setup.answers import Answers
from esrbridge.targets.local import FolderSession
from services.competency.training.translation.catalogue import Catalogue
from shared.common.clock import Clock
from shared.common.credentials import FOLDER, use_credential
from shared.formats.spreadsheets import write_xlsx
from shared.platform.plan_workbook import SpooledSheets

_STEPS: Final = 6


@dataclass(frozen=True, slots=True)
class ReportInputs:
    """What a report is made from. Without exports, ``answers`` has the LMS's connection."""

    answers: Answers
    staff: Spreadsheet
    competences: Spreadsheet
    users: Spreadsheet | None = None
    completions: Spreadsheet | None = None

    @property
    def spreadsheets(self) -> list[Spreadsheet]:
        """The files that were given."""
        return list(filter(None, (self.staff, self.competences, self.users, self.completions)))


class ReportRun:
    """One run, which starts from nothing but the folder's settings. Its methods raise BridgeError."""

    def __init__(self, folder: ReportFolder, inputs: ReportInputs, clock: Clock) -> None:
        files = [spreadsheet.path for spreadsheet in inputs.spreadsheets]
        if inputs.answers.lms_secret_file:
            files.append(inputs.answers.lms_secret_file)
        folder.require_usable(files)
        self._folder = folder
        self._inputs = inputs
        self._clock = clock
        self._today = clock.today()
        self._settings = folder.load_settings()
        self._own_mappings = folder.load_own_mappings()
        self._sheets = SpooledSheets()
        framework = self._settings.compliance.base_framework
        self._esr = FullFile(inputs.staff, inputs.competences, self._today, self._sheets, framework)

    def choose_columns(self) -> None:
        """Show how each file would be read, and remember the corrections if all are usable."""
        columns = self._folder.load_columns()
        for spreadsheet in self._inputs.spreadsheets:
            preview = spreadsheet.choose_columns(columns.get(spreadsheet.option, {}))
            _show(f"{spreadsheet.path} (to correct it: --{spreadsheet.option}-column FACT=HEADING)")
            _show(*describe_preview(preview, spreadsheet.report).splitlines(), "")
            if preview.problems:
                raise spreadsheet.refuse(" ".join(preview.problems))
            columns[spreadsheet.option] = dict(spreadsheet.changes)
        with self._folder.open_scratch():
            self._folder.save_columns(columns)

    async def make_report(self) -> Summary:
        """Save the workbook and the suggested mappings, and return the summary."""
        with self._folder.open_scratch() as scratch, log_file(self._folder.path), use_credential(FOLDER), self._sheets:
            lms = await self._read_both_sides(scratch)
            adviser = MappingAdviser(self._esr.definitions, self._esr.records, lms, self._today)
            catalogue = adviser.choose(self._own_mappings)
            notes = adviser.add_sheets(catalogue, self._sheets)
            hours = await self._compare(scratch, lms, catalogue)
            summary = self._summarise(hours, lms, [*notes, *lms.notes])
            sheets = self._sheets.list_sheets([figure.sheet for figure in FIGURES])
            self._folder.save_results(write_xlsx([summary.build_sheet(), *sheets]), adviser.suggested)
        return summary

    async def _read_both_sides(self, scratch: Path) -> LmsCopy:
        """Write ESR's file and copy the LMS. Each side's names show how to divide the other's full names."""
        inputs = self._inputs
        exports = None
        _show_step(1, "reading the LMS")
        if inputs.users and inputs.completions:
            exports = ExportReader(inputs.users, inputs.completions, self._today, self._sheets)
            lms = exports.read_users()
        else:
            lms = await copy_site(inputs.answers, scratch, self._clock, self._sheets)
        _show_step(2, "reading the staff list and the training")
        self._esr.write(scratch, KnownNames(lms.list_names()))
        lms.divide_names(KnownNames(self._esr.names))
        if exports:
            exports.read_completions()
        for spreadsheet in inputs.spreadsheets:
            for row in spreadsheet.skipped_rows:
                self._sheets.add(LEFT_OUT, spreadsheet.path.name, row.line, "", row.reason)
        return lms

    async def _compare(self, scratch: Path, lms: LmsCopy, catalogue: Catalogue) -> float:
        """Make the plan and fill the sheets from it. Return the hours saved."""
        screen = Screen(stderr=True)
        _show_step(3, "loading ESR's records and matching people to accounts")
        async with planning.open_planning_bridge(scratch, self._clock, catalogue, lms) as bridge:
            with progress_bars(screen, shown=True) as on_progress:
                await planning.load_people(bridge, lms, on_progress)
            _show_step(4, "loading the LMS's training")
            with progress_bars(screen, shown=True) as on_progress:
                await planning.load_completions(bridge, lms, catalogue, on_progress)
            _show_step(5, "making the plan")
            session = FolderSession(bridge, VPD, "readiness")
            plan = await planning.make_plan(bridge, session)
            _show_step(6, "writing the workbook")
            findings = FindingCollector(self._esr, lms, self._sheets)
            await findings.add_duplicates(session)
            await findings.add_plan(session, plan)
            estimate = HoursEstimate(self._settings, catalogue, lms, findings.transfers, self._today)
            async with bridge.readers["competency"].trust(VPD) as connection:
                return await estimate.add_up(connection, self._esr.people, self._sheets)

    def _summarise(self, hours: float, lms: LmsCopy, notes: list[str]) -> Summary:
        figures: dict[str, float | None] = {figure.key: self._sheets.count_rows(figure.sheet) for figure in FIGURES}
        figures["hours_saved"] = hours
        if not self._esr.can_find_duplicates:
            figures["duplicate_records"] = figures["duplicate_records"] or None
        if "leaving_date" not in self._inputs.staff.choice:
            figures["open_accounts_of_leavers"] = figures["open_accounts_of_leavers"] or None
        if "suspended" in lms.unknown_facts:
            figures["suspended_accounts_of_staff"] = None
        if "expires" not in self._inputs.competences.choice:
            figures["undated_training"] = None
        for spreadsheet in self._inputs.spreadsheets:
            notes += spreadsheet.list_notes()
        if not figures["mappings"]:
            figures |= dict.fromkeys(("training_only_in_esr", "training_only_in_lms", "hours_saved"))
            notes = ["Nothing is mapped, so no training could be compared.", *notes]
        return Summary(
            name=self._inputs.answers.name,
            day=self._today,
            figures=figures,
            provisional_mappings=self._own_mappings is None,
            notes=[*self._describe_method(), *self._esr.list_notes(), *notes],
            workbook=str(self._folder.path / WORKBOOK),
        )

    def _describe_method(self) -> Iterator[str]:
        sources = [spreadsheet.path.name for spreadsheet in self._inputs.spreadsheets]
        names = ", ".join(filter(None, (*sources, self._inputs.answers.lms_url)))
        yield f"Made from {names}. No account or training was changed, and nothing was sent."
        if self._own_mappings is None:
            yield (
                "The training figures are provisional: they use suggested mappings, which nobody has agreed. To agree "
                f"or correct them, save {SUGGESTED_MAPPINGS} as {OWN_MAPPINGS} and run the report again."
            )
        else:
            yield f"The training figures use your own mappings, from {OWN_MAPPINGS}."
        yield (
            "Hours saved adds up the duration of each requirement that a current employee meets with training from "
            "ESR, and not yet in the LMS. Unless readiness.yaml says otherwise, everyone needs the 11 core skills "
            f"subjects, and each is assumed to take {self._settings.assumed_minutes} minutes."
        )


def _show_step(number: int, task: str) -> None:
    _show(f"Step {number} of {_STEPS}: {task}")


def _show(*lines: str) -> None:
    typer.echo("\n".join(map(make_printable, lines)), err=True)
