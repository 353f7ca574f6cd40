"""Marks, backlogs, and the rule that turns them into issues. No I/O here."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Final

from shared.contracts.attention.issues import GRACE_PERIOD, Issue, IssueKind
from shared.errors import LmsBusyError, LmsUnavailableError

NOT_RUNNING: Final = "not-running"
"""The cause of a mark that its service has stopped renewing."""

_PASSING_CODES: Final = (LmsUnavailableError.code, LmsBusyError.code)


class Direction(StrEnum):
    """The way that work goes through the bridge."""

    TO_LMS = "to-lms"
    TO_ESR = "to-esr"


BOTH: Final = tuple(Direction)


@dataclass(frozen=True, slots=True)
class Mark:
    """What a service last found of its own tasks, for one trust and direction."""

    vpd: str
    service: str
    direction: Direction
    checked_at: datetime
    complete_up_to: datetime | None
    """The last check at which nothing was failing."""
    failing_since: datetime | None = None
    causes: tuple[str, ...] = ()
    """Each is a task and its error code."""
    is_final: bool = False
    """Whether it is from the end of a folder's run, so that nothing will retry soon."""
    is_expired: bool = False


@dataclass(frozen=True, slots=True)
class Backlog:
    """A place where work waits in a service's tables."""

    service: str
    name: str
    directions: tuple[Direction, ...]
    query: str
    """SQL for ``vpd``, ``number``, ``since`` and ``latest``. It may use :vpds, :planning, :now and :day."""
    deadline: timedelta = GRACE_PERIOD
    kind: IssueKind = IssueKind.WORK_STOPPED
    """The kind of issue for work that has waited too long."""


@dataclass(frozen=True, slots=True)
class WaitingWork:
    """A trust's items in a backlog, with the times of the oldest and the newest."""

    backlog: Backlog
    vpd: str
    number: int
    since: datetime
    latest: datetime | None = None


@dataclass(frozen=True, slots=True)
class WorkState:
    """The marks and waiting work of some trusts."""

    marks: Sequence[Mark] = ()
    waiting: Sequence[WaitingWork] = ()

    def find_complete_up_to(self, vpd: str, direction: Direction) -> datetime | None:
        """Return the time before which nothing is failing or waiting, or None if that has never been so."""
        times = [mark.complete_up_to for mark in self.marks if (mark.vpd, mark.direction) == (vpd, direction)]
        if not times or None in times:
            return None
        times += [work.since for work in self.waiting if work.vpd == vpd and direction in work.backlog.directions]
        return min(filter(None, times))


def find_stopped_work(state: WorkState, others: Iterable[Issue], now: datetime) -> list[Issue]:
    """Return an issue for each mark that has stopped and each backlog that is past its deadline.

    An LMS's failure is left out if ``others`` already reports it.
    """
    with_lms_issue = {
        issue.vpd for issue in others if issue.what is IssueKind.LMS_WAITS and not issue.is_transient(now)
    }
    marks_by_cause: dict[tuple[str, str], list[Mark]] = defaultdict(list)
    for mark in state.marks:
        for cause in _list_lasting_causes(mark, now):
            if " LMS_" not in cause or mark.vpd not in with_lms_issue:
                marks_by_cause[mark.vpd, cause].append(mark)
    issues = [_describe_failure(cause, marks) for (_, cause), marks in marks_by_cause.items()]
    failing = {(mark.vpd, mark.service, mark.direction) for marks in marks_by_cause.values() for mark in marks}
    checked_at = {(mark.vpd, mark.service): mark.checked_at for mark in state.marks}
    for work in state.waiting:
        backlog = work.backlog
        if backlog.kind is not IssueKind.WORK_STOPPED:
            if now - work.since >= backlog.deadline:
                issues.append(Issue(work.vpd, backlog.kind, work.number, "", work.since, work.latest))
            continue
        # Between a folder's runs, waiting is no fault.
        age = checked_at.get((work.vpd, backlog.service), now) - work.since
        has_cause = any((work.vpd, backlog.service, direction) in failing for direction in backlog.directions)
        if age >= backlog.deadline and not has_cause:
            code = _format_code(backlog.directions, f"{backlog.service} {backlog.name}")
            issues.append(Issue(work.vpd, backlog.kind, work.number, code, work.since, work.latest))
    return issues


def _list_lasting_causes(mark: Mark, now: datetime) -> Iterator[str]:
    if mark.is_expired:
        yield f"{mark.service} {NOT_RUNNING}"
        return
    has_lasted = now - (mark.failing_since or now) >= GRACE_PERIOD
    for cause in mark.causes:
        if has_lasted or (mark.is_final and not cause.endswith(_PASSING_CODES)):
            yield f"{mark.service} {cause}"


def _describe_failure(cause: str, marks: Sequence[Mark]) -> Issue:
    since = min(mark.failing_since or mark.checked_at for mark in marks)
    code = _format_code([mark.direction for mark in marks], cause)
    return Issue(marks[0].vpd, IssueKind.WORK_STOPPED, 1, code, since, since)


def _format_code(directions: Sequence[Direction], cause: str) -> str:
    return f"{directions[0]} {cause}" if len(directions) == 1 else cause
