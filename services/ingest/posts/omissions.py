"""Detects a cut-off or filtered staff list, by comparing it with the last one or else with the feed's employees.

It reads the archive, so that ingest stores no employee numbers.
"""

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Final, NamedTuple

from services.ingest.domain import STAFF_LIST_KIND, AbsenceCount, StreamFile
from services.ingest.source import FileOffset, FileSource
from shared.errors import FileRefusedError
from shared.esr.reports.numbers import find_employee_number, fold_number
from shared.esr.translation.vocabulary import POST
from shared.platform.erasure.rules import MANAGER_NUMBER

FEW: Final = 5
"""So few omissions are normal in a small trust, unless they are ``LARGE_PERCENT`` of it."""
LARGE_PERCENT: Final = 25

_WATCHED_FACTS: Final = ("assignment_id", "organisation_id", "position_id", "job_name", "grade", MANAGER_NUMBER)
"""An emptied column is as harmful as a missing row."""


class _PostKey(NamedTuple):
    employee_number: str
    assignment_id: str


_Posts = Mapping[_PostKey, frozenset[str]]


@dataclass(frozen=True, slots=True)
class OmissionCheck:
    """One trust's sources, and the percentage that a file may omit. Runs in a thread."""

    posts: FileSource
    feed: FileSource
    archive_path: Callable[[str], Path]
    limit_percent: float

    def find_objection(self, file: StreamFile, previous: StreamFile | None, feed_files: Sequence[StreamFile]) -> str:
        """Return why a full file is held, or an empty string. ``feed_files`` give the feed's current state."""
        posts = self._read_posts(file)
        earlier: _Posts = {}
        if previous and previous.kind == file.kind == STAFF_LIST_KIND:
            with suppress(FileNotFoundError, FileRefusedError):  # it has expired, or had other headings
                earlier = self._read_posts(previous)
        if not earlier:
            employees = {number for number, is_employed in self._read_employment(feed_files).items() if is_employed}
            missing = len(employees - {key.employee_number for key in posts})
            text = f"{missing:,} of the {len(employees):,} employees in ESR's feed have no usable row in it"
            return text if self._is_too_many(missing, len(employees)) else ""
        return self._compare_lists(posts, earlier, feed_files)

    def _compare_lists(self, posts: _Posts, earlier: _Posts, feed_files: Sequence[StreamFile]) -> str:
        lost = [key for key, facts in earlier.items() if not facts <= posts.get(key, frozenset())]
        if self._is_too_many(len(lost), len(earlier)):  # many doctors leave on one day
            leavers = {number for number, is_employed in self._read_employment(feed_files).items() if not is_employed}
            lost = [key for key in lost if key.employee_number not in leavers]
        text = (
            f"{len(lost):,} of the {len(earlier):,} posts in the last list are missing from it, cannot be read, or "
            "have lost a value such as their ward or manager"
        )
        return text if self._is_too_many(len(lost), len(earlier)) else ""

    def _is_too_many(self, count: int, total: int) -> bool:
        percent = AbsenceCount(count, total).percent
        return percent > self.limit_percent and (count > FEW or (count > 1 and percent >= LARGE_PERCENT))

    def _read_posts(self, file: StreamFile) -> _Posts:
        """Return the watched facts that each post has."""
        posts = {}
        for line in self.posts.read_records(self.archive_path(file.sha256), file.name, FileOffset()):
            if line.type == POST and not line.ignored:
                key = _PostKey(find_employee_number(line.fields), line.fields.get("assignment_id", ""))
                posts[key] = frozenset(fact for fact in _WATCHED_FACTS if fact in line.fields)
        return posts

    def _read_employment(self, files: Sequence[StreamFile]) -> dict[str, bool]:
        """Return whether each employee number is employed, by the last file that has it."""
        employment = {}
        for file in files:
            with suppress(FileNotFoundError, FileRefusedError):  # it has expired, or had another profile
                for person in self.feed.read_people(self.archive_path(file.sha256), file.name):
                    if person.employee_number:
                        employment[fold_number(person.employee_number)] = person.is_employed
        return employment
