"""The issues that need attention, shared by all services. No I/O here.

Each feature declares how to find its own issues, for all trusts at once.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Any, Final

from shared.contracts.attention.declaration import Category
from shared.contracts.attention.issue_kinds import IssueKind
from shared.errors import LmsUnavailableError
from shared.esr.faults import FileCode

__all__ = [
    "ACCEPTABLE_KINDS",
    "Issue",
    "IssueCause",
    "IssueKind",
    "end_grace_periods",
    "list_alarms",
    "merge_issues",
]


ACCEPTABLE_KINDS: Final = frozenset(
    {IssueKind.REQUIREMENTS_JUMP, IssueKind.RULE_UNMATCHED, IssueKind.RULE_NAME_REUSED, IssueKind.REQUIREMENTS_EMPTY}
)
"""Changes to the requirements that a month waits for, until they are corrected or accepted."""

OPERATOR_DECISION_CODES: Final = frozenset(
    {FileCode.F017.value, FileCode.F018.value, FileCode.F023.value, FileCode.F024.value}
)
"""Codes of held files that need an operator's decision. Other held files are waiting for another file."""

GRACE_PERIOD: Final = timedelta(hours=1)
"""An issue that usually resolves itself needs attention once it has lasted this long."""


IssueCause = tuple[str, IssueKind, str]
"""The key of an issue: its trust, kind and code."""


@dataclass(frozen=True, slots=True)
class Issue:
    """A count of items of one kind that need attention in a trust."""

    vpd: str
    """Empty if the issue affects the whole installation."""
    what: IssueKind
    number: int
    code: str = ""
    """The reason, for kinds that have several."""
    since: datetime | None = None
    """When the oldest of them arose, if known."""
    latest: datetime | None = None
    """When the newest of them arose, if known."""
    has_grace_period: bool = True
    """False in a folder, where nothing resolves itself before the next run."""

    @property
    def cause(self) -> IssueCause:
        """The (VPD, kind, code) tuple that identifies the issue."""
        return (self.vpd, self.what, self.code)

    @property
    def category(self) -> Category:
        """Whether it is an incident, a task or a note."""
        return self.what.get_category(self.code)

    @property
    def is_incident(self) -> bool:
        """Whether work has stopped, or fails for an unusual share of people."""
        return self.category is Category.INCIDENT

    @property
    def as_json(self) -> dict[str, str | int]:
        """The issue as JSON, with its advice."""
        what = self.what
        description = {"what": what.value, "meaning": what.meaning, "advice": what.get_advice(self.code)}
        routing = {"category": self.category.value, "owner": what.get_owner(self.code).value}
        return {**description, "number": self.number, "code": self.code, **routing}

    def is_transient(self, now: datetime) -> bool:
        """Whether the issue will probably resolve itself, such as an LMS that is being updated."""
        if self.what is IssueKind.FILE_HELD:
            usually_resolves = self.code not in OPERATOR_DECISION_CODES
        else:
            usually_resolves = self.what is IssueKind.LMS_WAITS and self.code == LmsUnavailableError.code
        is_recent = self.since is None or now - self.since < GRACE_PERIOD
        return self.has_grace_period and usually_resolves and is_recent


def merge_issues(issues: Iterable[Issue]) -> list[Issue]:
    """Merge issues that have the same cause, summing their counts.

    For example, several services may each report a late step with the same name.
    """
    merged: dict[IssueCause, Issue] = {}
    for issue in issues:
        other = merged.get(issue.cause)
        merged[issue.cause] = replace(other, number=other.number + issue.number) if other else issue
    return list(merged.values())


def end_grace_periods(issues: Iterable[Issue]) -> list[Issue]:
    """Return a folder's issues as its exit code counts them, which is at once."""
    return [replace(issue, has_grace_period=False) for issue in issues]


def list_alarms(trust: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    """Return the issues of a trust's status, given as JSON, that change the exit code."""
    issues = trust["needs_somebody"]
    if not trust.get("is_served", True):  # there is no list of tasks, so they would go unnoticed
        return list(issues)
    return [issue for issue in issues if issue["category"] == Category.INCIDENT]
