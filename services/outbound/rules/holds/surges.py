"""Judges the completions for ESR against the usual rate of their course, and of the whole trust."""

from collections import Counter
from collections.abc import Collection, Mapping
from dataclasses import replace
from datetime import date, timedelta
from math import ceil
from typing import Final

from services.outbound.model.completions import CompletionCase, CompletionHistory
from services.outbound.model.holds import ALL_GROUPS, HeldChange, HoldState, Limits
from services.outbound.rules.holds.batches import ORDINARY_SHARE, Allowance
from shared.config.surges import SurgePolicy
from shared.events import Person

HISTORY_PERIOD: Final = timedelta(days=365)
INDUCTION_PERIOD: Final = timedelta(days=60)
"""Starters do all their courses at once. That is neither a surge nor part of the usual rate."""
_IGNORED_PEAKS: Final = 4
"""A few exceptional days, such as an earlier accident, must not raise the limit."""
_LEARNING_PERIOD: Final = timedelta(days=30)
_ASSUMED_DAILY_SHARE: Final = 0.01
"""The share of the staff who complete a new course on a busy day, until its own rate is known."""
TRUST_MULTIPLE: Final = 2
"""The minimum and the assumed rate of all courses together, as a multiple of one course's."""
_WEEKLY_SHARE: Final = 0.25
"""The share of the staff who may complete one course in a week before its limit is lowered."""
_MAX_BACKLOG_DAYS: Final = 31
_DOUBTFUL: Final = "doubtful"
"""A group of its own, so that approving a course's surge does not cover a mistyped expiry."""


def describe_completion(case: CompletionCase, today: date) -> HeldChange:
    """Return a completion for ESR as an operator sees it. One with a doubt waits whatever the limit."""
    content = case.desired.content
    course = case.event_data["certification"]
    doubt = case.doubt
    state: HoldState = "held" if doubt else "new"
    after = f"{format_dates(content.achieved_on, content.expires_on)}, from {course}"
    group = course
    if doubt:
        after += f" ({doubt})"
        group = case.doubtful_basis or _DOUBTFUL
    before = describe_record_in_esr(case) or "not sent"
    is_correction = bool(case.items) and case.items[-1].is_load
    if is_correction:
        sent = case.items[-1].content
        before = format_dates(sent.achieved_on, sent.expires_on)
    return HeldChange(
        key=f"{case.person_id}/{case.key}",
        person_id=case.person_id,
        fingerprint=case.fingerprint,
        subject=content.competence_name,
        before=before,
        after=after,
        state=state,
        group=group,
        is_counted=not doubt and not _is_induction(case, today),
        revision=case.revision,
        action="correct" if is_correction else "add",
    )


def describe_record_in_esr(case: CompletionCase) -> str:
    """Return the record that a completion would renew, or an empty text if ESR has shown none."""
    known = case.in_history
    if known is None or not known.esr_achieved_on:
        return ""
    return f"ESR has {format_dates(known.esr_achieved_on, known.esr_expires_on)}"


def compute_completion_limits(
    policy: SurgePolicy, courses: Collection[str], history: CompletionHistory, today: date
) -> Limits:
    """Return how many completions may be sent today without approval, for each of these courses and in all."""
    assumed = history.staff * _ASSUMED_DAILY_SHARE
    factor = policy.max_completions_factor + _count_backlog_days(history, today)
    limits = {}
    for course in courses:
        usual = _find_busy_day(history.by_course.get(course, {}), assumed, today)
        limits[course] = max(policy.max_completions_always, int(usual * factor))
    totals: Counter[date] = Counter()
    for days in history.by_course.values():
        totals.update(days)
    usual = _find_busy_day(totals, assumed * TRUST_MULTIPLE, today)
    limits[ALL_GROUPS] = max(policy.max_completions_always * TRUST_MULTIPLE, int(usual * factor))
    return limits


def compute_completion_allowances(
    policy: SurgePolicy, courses: Collection[str], history: CompletionHistory, today: date
) -> dict[str, Allowance]:
    """Return the allowance of each of these courses, and of all together."""
    ordinary = compute_completion_limits(lower_policy(policy), courses, replace(history, last_sent_on=None), today)
    allowances = {}
    for group, daily in compute_completion_limits(policy, courses, history, today).items():
        weekly = int(history.staff * _WEEKLY_SHARE)
        if group == ALL_GROUPS:
            weekly *= TRUST_MULTIPLE
        allowances[group] = Allowance(daily=daily, weekly=max(weekly, daily), ordinary=ordinary[group])
    return allowances


def lower_policy(policy: SurgePolicy) -> SurgePolicy:
    """Return the limits on completions that leave room for an ordinary day only."""
    always = ceil(policy.max_completions_always * ORDINARY_SHARE)
    return SurgePolicy(max_completions_always=always, max_completions_factor=policy.max_completions_factor / 2)


def _find_busy_day(days: Mapping[date, int], assumed: float, today: date) -> float:
    ordinary_days = sorted(days.values(), reverse=True)[_IGNORED_PEAKS:]
    busiest = max(ordinary_days, default=0)
    if min(days, default=today) > today - _LEARNING_PERIOD:
        return max(busiest, assumed)
    return busiest


def _count_backlog_days(history: CompletionHistory, today: date) -> int:
    """After an outage, or with a weekly upload, several days' completions arrive together."""
    if history.last_sent_on is None:
        return 0
    return min((today - history.last_sent_on).days - 1, _MAX_BACKLOG_DAYS)


def _is_induction(case: CompletionCase, today: date) -> bool:
    if case.person is None or case.items:
        return False
    return is_starter(case.person, today)


def is_starter(person: Person, today: date) -> bool:
    """Whether someone is about to start, or is in their induction period."""
    return person.state == "applicant" or person.hire_date >= (today - INDUCTION_PERIOD).isoformat()


def format_dates(achieved_on: str, expires_on: str) -> str:
    """Return the period for which training is valid."""
    return f"{achieved_on} to {expires_on}" if expires_on else achieved_on
