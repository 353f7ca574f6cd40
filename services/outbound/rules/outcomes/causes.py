"""Names the issue that explains a miss."""

from datetime import datetime, timedelta
from typing import Final, NamedTuple

from msgspec.structs import replace

from services.outbound.model.holds import HoldKind
from services.outbound.model.outcomes import Miss, Obstacles
from shared.contracts.attention.issues import IssueKind
from shared.contracts.attention.outcomes import MissReason, Outcome
from shared.contracts.attention.states import CopyState

OWN_FEED_TIME: Final = timedelta(days=2, hours=12)
"""The LMS's own feed may rest for a weekend."""

IMPORT_TIME: Final = timedelta(days=1, hours=12)
"""An LMS may run the bridge's import only once a night."""

_TAKEN_CODES: Final = ("username-taken", "email-taken")


class _Cause(NamedTuple):
    kind: str
    is_ordinary: bool = True


_ON_ITS_WAY: Final = _Cause(IssueKind.CHANGES_OVERDUE)
"""Pending work has a deadline, and an incident, of its own."""

_UNWRITTEN: Final = {
    CopyState.REFUSED: _Cause(IssueKind.LEARNING_REFUSED, is_ordinary=False),
    CopyState.HELD: _Cause(IssueKind.LMS_COMPLETIONS),
    CopyState.DECLINED: _Cause(IssueKind.REJECTION_UNCORRECTED),
}


def explain(miss: Miss, obstacles: Obstacles, account_miss: Miss | None, now: datetime, *, uses_import: bool) -> Miss:
    """Return a miss with its cause. ``account_miss`` is the person's explained miss as a starter, if they have one."""
    if miss.cause or miss.outcome is Outcome.LMS_TRAINING_REACHES_ESR:
        return miss
    if miss.outcome is Outcome.ESR_TRAINING_COUNTS:
        cause = _explain_training(miss, obstacles, account_miss)
    elif miss.reason is MissReason.NOTHING_ASSIGNED:
        cause = _explain_job(obstacles)
    elif miss.reason is MissReason.CANNOT_SIGN_IN and obstacles.awaits_address:
        cause = _Cause(IssueKind.CANNOT_SIGN_IN)
    else:
        cause = _explain_account(miss, obstacles)
    age = now - miss.since
    awaits_import = uses_import and age < IMPORT_TIME
    awaits_own_feed = miss.reason is MissReason.STILL_OPEN and not obstacles.refused and age < OWN_FEED_TIME
    is_ordinary = miss.is_ordinary or cause.is_ordinary or awaits_import or awaits_own_feed
    return replace(miss, cause=cause.kind, is_ordinary=is_ordinary)


def _explain_account(miss: Miss, obstacles: Obstacles) -> _Cause:
    if miss.reason is MissReason.STILL_OPEN and HoldKind.SUSPENSIONS in obstacles.holds:
        is_held = obstacles.holds[HoldKind.SUSPENSIONS] == "held"
        return _Cause(IssueKind.SUSPENSIONS if is_held else IssueKind.REJECTION_UNCORRECTED)
    if obstacles.has_question:
        return _Cause(IssueKind.MATCHES)
    if obstacles.refused:
        return _Cause(IssueKind.ACCOUNTS_REFUSED, is_ordinary=obstacles.refused in _TAKEN_CODES)
    if obstacles.is_pending and miss.reason is MissReason.NO_ACCOUNT:
        return _Cause(IssueKind.ACCOUNTS_MISSING)
    if obstacles.is_pending:
        return _ON_ITS_WAY
    return _explain_difference(obstacles, "account")


def _explain_job(obstacles: Obstacles) -> _Cause:
    if HoldKind.JOB_UPDATES in obstacles.holds:
        return _Cause(IssueKind.JOB_UPDATES)
    if HoldKind.ACCOUNT_UPDATES in obstacles.holds:
        return _Cause(IssueKind.ACCOUNT_UPDATES)
    if obstacles.has_question:
        return _Cause(IssueKind.MATCHES)
    if obstacles.has_refused_job:
        return _Cause(IssueKind.JOBS_REFUSED, is_ordinary=False)
    return _explain_difference(obstacles, "job")


def _explain_training(miss: Miss, obstacles: Obstacles, account_miss: Miss | None) -> _Cause:
    if miss.reason is not MissReason.NOT_IN_LMS:
        return _explain_validity(miss, obstacles)
    if account_miss and account_miss.reason in (MissReason.NO_ACCOUNT, MissReason.SUSPENDED):
        return _Cause(account_miss.cause or IssueKind.OUTCOME_MISSED)  # one cause makes one task or incident
    if miss.subject not in obstacles.unwritten:
        return _explain_difference(obstacles, miss.subject)
    return _UNWRITTEN.get(obstacles.unwritten[miss.subject], _ON_ITS_WAY)


def _explain_validity(miss: Miss, obstacles: Obstacles) -> _Cause:
    if miss.reason is MissReason.STILL_VALID and HoldKind.LMS_WITHDRAWALS in obstacles.holds:
        return _Cause(IssueKind.LMS_WITHDRAWALS)
    if miss.subject in obstacles.differences:
        return _explain_difference(obstacles, miss.subject)
    return _Cause(IssueKind.DIFFERENCES)  # it follows from the trust's periods, or from its rule for removals


def _explain_difference(obstacles: Obstacles, subject: str) -> _Cause:
    state = obstacles.differences.get(subject)
    if state == "held":
        return _Cause(IssueKind.REPAIRS)
    if state in ("conflict", "returned", "refused"):
        return _Cause(IssueKind.DIFFERENCES, is_ordinary=False)
    return _Cause("", is_ordinary=False)
