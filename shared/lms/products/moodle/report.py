"""Reads a Moodle custom report of course completions within a time range.

A report returns neither IDs nor timestamps, but its filter accepts timestamps. Rows with the same timestamp move
between pages, so a range that exceeds one page is halved.
"""

import html
import json
from datetime import datetime
from typing import Any, Final
from zoneinfo import ZoneInfo

from shared.errors import LmsMisconfiguredError, LmsUnavailableError
from shared.lms.products.moodle.settings import ReportColumns
from shared.lms.reader_port import ReportRow
from shared.lms.web_services.client import MoodleClient

_FILTER: Final = "core_reportbuilder_set_filters"
_RETRIEVE: Final = "core_reportbuilder_retrieve_report"
_TIME: Final = "completion:timecompleted"
_RANGE_OPERATOR: Final = 3
"""Moodle's range operator. Both ends are inclusive, and 0 leaves an end open."""

EARLIEST_TIMESTAMP: Final = 1
"""The earliest timestamp that can be queried. No completion has it."""

PAGE_SIZE: Final = 5000
"""Rows per response."""

_ENGLISH_TIME: Final = "%A, %d %B %Y, %I:%M %p"


def parse_shown_time(shown: str) -> datetime | None:
    """Return the local minute that a report shows in English, or None for any other text."""
    try:
        return datetime.strptime(shown, _ENGLISH_TIME)  # noqa: DTZ007 - the text has no time zone
    except ValueError:
        return None


def is_shown_as(second: int, shown: str, zone: ZoneInfo) -> bool:
    """Whether a timestamp lies in the minute that a report shows."""
    return datetime.fromtimestamp(second, zone).replace(second=0, tzinfo=None) == parse_shown_time(shown)


class CompletionReport:
    """One report on one site. Moodle stores its filter between calls, so it allows only one user at a time.

    Methods raise LmsUnavailableError, LmsBusyError and LmsMisconfiguredError.
    """

    def __init__(self, call: MoodleClient, report: int, columns: ReportColumns) -> None:
        self._call = call
        self._report = report
        self._columns = columns

    async def check(self) -> None:
        """Check that the filter exists: Moodle accepts an unknown filter and then returns everything."""
        _, total = await self._fetch_page(EARLIEST_TIMESTAMP, EARLIEST_TIMESTAMP, PAGE_SIZE)
        if total:
            raise LmsMisconfiguredError(
                "The report has no filter for the completion time. Add one in Moodle.", "filter-missing"
            )

    async def fetch_rows(self, first: int, last: int) -> set[ReportRow]:
        """Return the completions in an inclusive time range. A person with two enrolments appears once."""
        rows, total = await self._fetch_page(first, last, PAGE_SIZE)
        if total <= PAGE_SIZE:
            return rows
        if first >= last:
            return (await self._fetch_page(first, last, 0))[0]
        middle = (first + last) // 2
        return await self.fetch_rows(first, middle) | await self.fetch_rows(middle + 1, last)

    async def fetch_participants(self) -> set[ReportRow]:
        """Return one page of the unfiltered report, which includes people who have completed nothing."""
        return (await self._fetch_page(0, 0, PAGE_SIZE))[0]

    async def _fetch_page(self, first: int, last: int, size: int) -> tuple[set[ReportRow], int]:
        """Return up to ``size`` rows and the total row count. A size of 0 fetches all rows."""
        filter_values = {f"{_TIME}_operator": _RANGE_OPERATOR, f"{_TIME}_from": first, f"{_TIME}_to": last}
        await self._request(_FILTER, [("parameters", "{}"), ("values", json.dumps(filter_values))])
        response = await self._request(_RETRIEVE, [("page", "0"), ("perpage", str(size))])
        try:
            data = response["data"]
            self._require_columns(len(data["headers"]))
            cells = [row["columns"] for row in data["rows"]]
            return {self._parse_row(row_cells) for row_cells in cells}, int(data["totalrowcount"])
        except (KeyError, TypeError, ValueError, IndexError, AttributeError) as error:
            raise LmsUnavailableError(
                f"Moodle sent a report in an unexpected format ({type(error).__name__})"
            ) from None

    async def _request(self, function: str, pairs: list[tuple[str, str]]) -> Any:  # noqa: ANN401 - any JSON
        reply = await self._call.exchange(function, [("reportid", str(self._report)), *pairs])
        if reply.finding is not None and reply.finding.code == "function-unknown":
            raise LmsMisconfiguredError(
                "Moodle has no report with the ID set in lms.moodle.completions.", "report-unknown"
            )
        if reply.finding is not None and reply.verdict == "barred":
            raise LmsMisconfiguredError(reply.finding.sentence, reply.finding.code)
        if reply.verdict == "lost":
            raise LmsUnavailableError("Moodle did not send a valid response to a report request")
        if reply.verdict != "done":
            raise LmsMisconfiguredError(
                f"Moodle rejected {function} ({reply.verdict}). This version of Moodle may not be supported."
            )
        return reply.value

    def _require_columns(self, number: int) -> None:
        if max(self._columns.user, self._columns.course, self._columns.completed) >= number:
            raise LmsMisconfiguredError(
                f"The report has fewer columns ({number}) than the settings refer to.", "column-missing"
            )

    def _parse_row(self, cells: list[Any]) -> ReportRow:
        """Parse a row. Its cells are rendered for a web page, so they may contain HTML entities."""
        user, course, shown = (
            html.unescape(cells[index] or "").strip()
            for index in (self._columns.user, self._columns.course, self._columns.completed)
        )
        return ReportRow(user, course, shown)
