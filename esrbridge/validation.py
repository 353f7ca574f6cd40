"""``esrbridge files validate``: checks files offline, changes nothing, and never shows a value.

Errors are reported as they are found, so a file with a million of them needs no more memory than a valid one.
"""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final, Protocol

import typer
from rich.markup import escape
from rich.progress import Progress

from esrbridge.reports.differences import format_differences, summarise_differences
from services.console.codes import code_advice
from shared.common.counts import format_count
from shared.errors import ConfigurationError
from shared.esr.differences.scan import find_differences
from shared.esr.faults import Fault, FileCode
from shared.esr.profile import list_profiles, load_profile
from shared.esr.sense.folder import FolderSense
from shared.esr.validate import Validation, validate_file
from shared.formats.parsing.names import is_ignored_name
from shared.formats.parsing.text import WINDOWS
from shared.lms.files import LmsProfile, LmsValidation, is_lms_profile, load_lms_profile, validate_lms_file

SKIPPED: Final = "passed over"
"""The status of an entry that the bridge would ignore. It does not fail the validation."""


class ValidationReporter(Protocol):
    """Receives validation results."""

    def begin(self, name: str) -> None:
        """Signal that validation of the named file is starting."""
        ...

    def report_error(self, fault: Fault) -> None:
        """Report a validation error."""
        ...

    def end(self, result: dict[str, Any]) -> None:
        """Report the file's result."""
        ...


def validate_path(
    path: Path, profile: str, vpd: str | None, bars: Progress, reporter: ValidationReporter, encoding: str = WINDOWS
) -> bool:
    """Validate a file, or all files in a folder in name order, and return whether they are all valid.

    Raises ConfigurationError for an unknown profile or an empty folder, and OSError if a single file cannot be read. An
    unreadable file within a folder is reported as a result instead.
    """
    check = _create_checker(profile, vpd, bars, encoding)
    if not path.is_dir():
        if not path.is_file():  # reading a pipe would block
            raise ConfigurationError(f"{path} is not a file")
        return check(path, reporter)
    all_valid, checked = True, 0
    for entry in sorted(path.iterdir()):
        reason = _skip_reason(entry)
        if reason:
            reporter.begin(entry.name)
            reporter.end({"file": entry.name, "profile": profile, "status": SKIPPED, "reason": reason})
            continue
        checked += 1
        try:
            all_valid = check(entry, reporter) and all_valid
        except OSError as error:
            reporter.end(
                {"file": entry.name, "profile": profile, "status": "unreadable", "reason": error.strerror or ""}
            )
            all_valid = False
        except Exception as error:  # noqa: BLE001 - the other files of the folder are still checked
            reason = f"{FileCode.F021}: {FileCode.F021.meaning} ({type(error).__name__})"
            reporter.end({"file": entry.name, "profile": profile, "status": "unreadable", "reason": reason})
            all_valid = False
    if not checked:
        raise ConfigurationError(f"{path} contains no files")
    return all_valid


def _skip_reason(entry: Path) -> str:
    """Return the reason the bridge would skip this folder entry, or an empty string if it would not."""
    if entry.is_dir():
        return "this is a folder. Pass its path to check the files in it"
    if not entry.is_file():
        return "not a file"
    if is_ignored_name(entry.name):
        return "its name marks it as incomplete or not a data file"
    return ""


def _create_checker(
    name: str, vpd: str | None, bars: Progress, encoding: str
) -> Callable[[Path, ValidationReporter], bool]:
    """Return a function that validates a file against the named ESR or LMS profile."""
    if is_lms_profile(name):
        lms = load_lms_profile(name).with_encoding(encoding)
        return lambda file, reporter: _check_lms(file, lms, vpd, bars, reporter)
    esr, built_in = load_profile(name), name if name in list_profiles() else ""
    sense = FolderSense(esr)
    return lambda file, reporter: _check_esr(file, sense, vpd, bars, reporter, built_in=built_in)


def _check_esr(
    file: Path, sense: FolderSense, vpd: str | None, bars: Progress, reporter: ValidationReporter, *, built_in: str
) -> bool:
    reporter.begin(file.name)
    task = bars.add_task(escape(file.name), total=None)

    def progress(done: int, work: int) -> None:
        bars.update(task, completed=done, total=work)

    profile, sample = sense.profile, sense.start_file(file.name)
    try:
        validation = validate_file(
            file, profile, on_fault=reporter.report_error, vpd=vpd, progress=progress, on_record=sample.add
        )
        differences = find_differences(file, profile, validation.structure, validation.fault_counts)
        differences += sense.finish_file(sample, validation.structure, differences)
    finally:
        bars.remove_task(task)
    reporter.end(_result(file, profile.name, validation) | summarise_differences(differences, built_in))
    return validation.status == "valid"


def _check_lms(file: Path, profile: LmsProfile, vpd: str | None, bars: Progress, reporter: ValidationReporter) -> bool:
    reporter.begin(file.name)
    task = bars.add_task(escape(file.name), total=None)
    try:
        validation = validate_lms_file(file, profile, vpd=vpd, progress=lambda rows: bars.update(task, completed=rows))
    finally:
        bars.remove_task(task)
    for fault in validation.faults:
        reporter.report_error(fault)
    reporter.end(_result(file, profile.name, validation))
    return validation.status == "valid"


def _result(file: Path, profile: str, validation: Validation | LmsValidation) -> dict[str, Any]:
    return {
        "file": file.name,
        "profile": profile,
        "status": validation.status,
        "records_by_type": dict(validation.records_by_type),
        "records": validation.structure.data_records,
        "faulty_records": validation.faulty_records,
        "ignored_records": validation.ignored,
        "faults_by_code": dict(validation.fault_counts),
        "sha256": validation.structure.sha256,
    }


class TextReporter:
    """Prints each error as it is found, then the file's result."""

    def __init__(self) -> None:
        self._printed_errors = 0

    def begin(self, name: str) -> None:
        """Print the file name and reset the error count."""
        self._printed_errors = 0
        typer.echo(name)

    def report_error(self, fault: Fault) -> None:
        """Print the error's location, description and advice."""
        self._printed_errors += 1
        location = f"line {fault.line}" + (f", {fault.column}" if fault.column else "")
        typer.echo(f"  {location}: {fault.code}: {fault.text.removesuffix('.')}. {code_advice(fault.code)}")

    def end(self, result: dict[str, Any]) -> None:
        """Print the result."""
        more = sum(result.get("faults_by_code", {}).values()) - self._printed_errors
        if more > 0:  # a file that becomes unreadable has no counts
            typer.echo(f"  and {format_count(more, 'more error')}")
        if result.get("differences"):
            typer.echo(
                "\n".join(["Differences from the profile (--summary prints only these):", *format_differences(result)])
            )
        text = result["reason"] if "reason" in result else _describe_records(result)
        if any(item["kind"] == "nonsense" for item in result.get("differences", ())):
            text += ", but it makes no sense as the profile reads it"
        typer.echo(f"{result['file']}: {result['status']}, {text}")


def _describe_records(result: dict[str, Any]) -> str:
    by_type = ", ".join(f"{name}: {count:,}" for name, count in result["records_by_type"].items())
    return format_count(result["records"], "record") + (f" ({by_type})" if by_type else "")


class JsonReporter:
    """Prints one object, or a list of objects incrementally, each with a limited number of errors.

    ``faults_not_listed`` is the number of errors omitted.
    """

    def __init__(self, *, many: bool, max_faults: int) -> None:
        self._many = many
        self._max_faults = max_faults
        self._faults: list[dict[str, Any]] = []
        self._separator = "[\n"

    def begin(self, name: str) -> None:
        """Clear the previous file's errors."""
        del name
        self._faults = []

    def report_error(self, fault: Fault) -> None:
        """Record the error unless the limit has been reached."""
        if len(self._faults) < self._max_faults:
            self._faults.append(_error_to_json(fault))

    def end(self, result: dict[str, Any]) -> None:
        """Print the object."""
        if "faults_by_code" in result:
            unlisted = sum(result["faults_by_code"].values()) - len(self._faults)
            result = result | {"faults": self._faults, "faults_not_listed": unlisted}
        text = json.dumps(result, indent=2)
        if self._many:
            typer.echo(self._separator + text, nl=False)
            self._separator = ",\n"
        else:
            typer.echo(text)

    def close(self) -> None:
        """End the list."""
        if self._many:
            typer.echo("\n]")


def _error_to_json(fault: Fault) -> dict[str, Any]:
    return {
        "line": fault.line,
        "column": fault.column,
        "code": fault.code,
        "text": fault.text,
        "advice": code_advice(fault.code),
        "warning": fault.warning,
    }
