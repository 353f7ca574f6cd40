"""The summary of layout differences that ``esrbridge files validate`` prints."""

import json
from collections.abc import Iterator, Sequence
from typing import Any, Final

import typer

from shared.common.counts import format_count
from shared.esr.differences.model import Difference
from shared.esr.differences.suggestion import suggest_profile
from shared.esr.faults import Fault

_KEYS: Final = ("kind", "record_type", "column", "count", "total", "expected", "found", "advice")
_WITHHELD_NAME: Final = "(name withheld)"


def summarise_differences(differences: Sequence[Difference], built_in: str) -> dict[str, Any]:
    """Return the keys that a file's result has for its differences."""
    return {
        "differences": [{key: getattr(difference, key) for key in _KEYS} for difference in differences],
        "suggested_profile": suggest_profile(differences, built_in),
    }


def format_differences(result: dict[str, Any]) -> Iterator[str]:
    """Yield the lines that describe a result's differences and the suggested profile."""
    for item in result.get("differences", ()):
        yield f"  {Difference(**item).sentence}"
    if suggestion := result.get("suggested_profile"):
        yield "  Suggested profile. Check it against your specification, save it, and validate again with --profile:"
        yield from (f"    {line}" for line in suggestion.splitlines())


class SummaryReporter:
    """Prints only what is safe to share.

    The other reporters print any file name and anything that looks like a record type, which could be a person's name.
    """

    def __init__(self, *, as_json: bool, many: bool) -> None:
        self._as_json = as_json
        self._many = many
        self._summaries: list[dict[str, Any]] = []

    def begin(self, name: str) -> None:
        """Do nothing: a name is printed only once it is known to follow the profile."""

    def report_error(self, fault: Fault) -> None:
        """Do nothing: errors are only counted."""

    def end(self, result: dict[str, Any]) -> None:
        """Print or collect a file's summary."""
        if "differences" not in result:  # skipped or unreadable
            summary = {"file": _WITHHELD_NAME, "status": result["status"], "reason": result["reason"]}
        else:
            keys = ("profile", "status", "records", "faults_by_code", "differences", "suggested_profile")
            name = _WITHHELD_NAME if "F001" in result["faults_by_code"] else result["file"]
            summary = {"file": name} | {key: result[key] for key in keys}
        if self._as_json:
            self._summaries.append(summary)
        else:
            typer.echo("\n".join([_format_heading(summary), *format_differences(summary)]))

    def close(self) -> None:
        """Print the JSON."""
        if self._as_json:
            typer.echo(json.dumps(self._summaries if self._many else self._summaries[0], indent=2))


def _format_heading(summary: dict[str, Any]) -> str:
    if "reason" in summary:
        return f"{summary['file']}: {summary['status']}, {summary['reason']}"
    codes = ", ".join(f"{code}: {count:,}" for code, count in summary["faults_by_code"].items())
    differences = format_count(len(summary["differences"]), "difference")
    return f"{summary['file']}: {summary['status']}, {differences} from {summary['profile']}" + (
        codes and f" ({codes})"
    )
