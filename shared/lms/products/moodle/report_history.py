"""Tells a corrected completion date from a retake, using what was read before. No I/O.

Moodle keeps one completion for each person and course, so both look like a changed date in a report. A retake follows a
reset, which also deletes the times of the course's criteria. An edit leaves them alone.
"""

from collections import defaultdict
from collections.abc import Iterable
from zoneinfo import ZoneInfo

from shared.lms.products.moodle.report import is_shown_as
from shared.lms.reader_port import KnownCompletion, ReportRow


class ReportHistory:
    """The completions that were read before and have not been corrected since."""

    def __init__(self, known: Iterable[KnownCompletion], zone: ZoneInfo) -> None:
        self._zone = zone
        self._by_course: defaultdict[tuple[str, str], dict[int, KnownCompletion]] = defaultdict(dict)
        for completion in known:
            self.add(completion)

    def add(self, completion: KnownCompletion) -> None:
        """Add or update a completion, or drop it if it has been replaced."""
        by_second = self._by_course[completion.row.user, completion.row.course]
        by_second[completion.second] = completion
        if completion.is_replaced:
            del by_second[completion.second]

    def has_row(self, row: ReportRow) -> bool:
        """Whether the row needs no lookup. A time that was never verified must be the one that the row shows."""
        return any(
            known.row == row and (known.read_at or is_shown_as(known.second, row.shown, self._zone))
            for known in self._list(row)
        )

    def has_time(self, completion: KnownCompletion) -> bool:
        """Whether the completion is known, although the report may now format its time differently."""
        return any(known.second == completion.second for known in self._list(completion.row))

    def find_corrected(self, new: KnownCompletion) -> KnownCompletion | None:
        """Return the completion whose date was changed to this one's, or None for a first completion or a retake."""
        old = max(
            self._list(new.row), key=lambda known: (known.row == new.row, known.read_at, known.second), default=None
        )
        if old is None or old.row == new.row or new.second < old.second:
            return old
        if new.criterion:
            is_retake = new.criterion > max(old.second, old.criterion)
        else:  # a reset can only have come after the old completion was read
            is_retake = new.second > max(old.second, old.read_at)
        return None if is_retake else old

    def _list(self, row: ReportRow) -> Iterable[KnownCompletion]:
        return self._by_course.get((row.user, row.course), {}).values()
