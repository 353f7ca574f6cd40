"""Finds the exact timestamp of a completion, which Moodle's report omits.

Moodle returns the times of a course's criteria, and the course is normally complete with them. But an administrator can
change its date, so that guess counts only if the report shows the same minute or its filter, which is exact, confirms
it. Otherwise a binary search on the filter finds the time.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final, NamedTuple
from zoneinfo import ZoneInfo

from shared.errors import LmsUnavailableError
from shared.lms.products.moodle.report import CompletionReport, is_shown_as, parse_shown_time
from shared.lms.reader_port import ReportRow
from shared.lms.web_services.client import MoodleClient

_USERS: Final = "core_user_get_users_by_field"
_COURSES: Final = "core_course_get_courses_by_field"
_STATUS: Final = "core_completion_get_course_completion_status"
_AGGREGATION_ALL: Final = 1
"""Moodle's aggregation method for a course that requires all of its criteria."""
_LOOKUP_BATCH_SIZE: Final = 45
"""Accounts per lookup, chosen to fit the smallest configurable form."""


class CompletionTime(NamedTuple):
    """When a course was completed, and when its criteria were met (0 if unknown), in epoch seconds."""

    second: int
    criterion: int


class CompletionTimeResolver:
    """Finds completion timestamps on one site.

    Methods raise LmsUnavailableError, LmsBusyError and LmsMisconfiguredError.
    """

    def __init__(self, call: MoodleClient, report: CompletionReport, zone: ZoneInfo) -> None:
        self._zone = zone
        self._call = call
        self._report = report

    async def resolve(self, rows: Sequence[ReportRow], first: int, last: int) -> dict[ReportRow, CompletionTime]:
        """Return each row's timestamp between ``first`` and ``last``, omitting rows that have left the report."""
        users = await self._find_user_ids({row.user for row in rows})
        courses = {name: await self._find_course_id(name) for name in sorted({row.course for row in rows})}
        times: dict[ReportRow, CompletionTime] = {}
        for row in rows:
            criterion = await self._find_criteria_time(courses[row.course], users.get(row.user, 0))
            if second := await self._find_second(row, criterion, first, last):
                times[row] = CompletionTime(second, criterion)
        return times

    async def _find_second(self, row: ReportRow, guess: int, first: int, last: int) -> int:
        """Return the row's timestamp, trying the cheapest ways first; 0 if the row has left the report."""
        if first <= guess <= last and is_shown_as(guess, row.shown, self._zone):
            return guess
        ranges = [(guess, guess)]
        if shown := parse_shown_time(row.shown):
            minute = int(shown.replace(tzinfo=self._zone).timestamp())
            ranges = [(minute, minute), (minute + 1, minute + 59), *ranges]  # a date entered in a form has no seconds
        for start, end in ranges:
            if start <= last and end >= first and row in await self._report.fetch_rows(start, end):
                return start if start == end else await self._bisect_report(row, start, end)
        return await self._bisect_report(row, first, last)

    async def _find_user_ids(self, idnumbers: Iterable[str]) -> dict[str, int]:
        """Return user IDs by idnumber, omitting ambiguous idnumbers."""
        sorted_idnumbers = sorted(idnumbers)
        ids: dict[str, list[int]] = {}
        for start in range(0, len(sorted_idnumbers), _LOOKUP_BATCH_SIZE):
            batch = sorted_idnumbers[start : start + _LOOKUP_BATCH_SIZE]
            values = [(f"values[{number}]", value) for number, value in enumerate(batch)]
            for user in _dict_items(await self._try_call(_USERS, [("field", "idnumber"), *values])):
                ids.setdefault(user.get("idnumber", ""), []).append(int(user["id"]))
        return {idnumber: user_ids[0] for idnumber, user_ids in ids.items() if len(user_ids) == 1}

    async def _find_course_id(self, idnumber: str) -> int:
        response = await self._try_call(_COURSES, [("field", "idnumber"), ("value", idnumber)])
        courses = _dict_items(response.get("courses") if isinstance(response, dict) else None)
        return int(courses[0]["id"]) if len(courses) == 1 else 0

    async def _find_criteria_time(self, course: int, user: int) -> int:
        """Return when the course's criteria were met; 0 if they are not, or Moodle does not say."""
        if not course or not user:
            return 0
        response = await self._try_call(_STATUS, [("courseid", str(course)), ("userid", str(user))])
        status = response.get("completionstatus") if isinstance(response, dict) else None
        if not isinstance(status, dict) or not status.get("completed"):
            return 0
        times: list[object] = [item.get("timecompleted") for item in _dict_items(status.get("completions"))]
        known = [item for item in times if isinstance(item, int)]
        if status.get("aggregation") != _AGGREGATION_ALL:
            return min(known, default=0)
        return max(known, default=0) if len(known) == len(times) else 0

    async def _try_call(self, function: str, pairs: Sequence[tuple[str, str]]) -> Any:  # noqa: ANN401 - any JSON
        """Return a function's result, or None if Moodle rejects the call, because there is a fallback."""
        reply = await self._call.exchange(function, pairs)
        if reply.verdict == "lost":
            raise LmsUnavailableError("Moodle did not send a valid response to a lookup")
        return reply.value if reply.verdict == "done" else None

    async def _bisect_report(self, row: ReportRow, first: int, last: int) -> int:
        while first < last:
            middle = (first + last) // 2
            if row in await self._report.fetch_rows(first, middle):
                last = middle
            else:
                first = middle + 1
        return first if row in await self._report.fetch_rows(first, first) else 0


def _dict_items(value: object) -> list[Mapping[str, Any]]:
    return [item for item in value if isinstance(item, dict)] if isinstance(value, list) else []
