"""Counts an outcome's verdicts, and decides whether it fails for an unusual share of people."""

from collections import Counter
from collections.abc import Sequence
from datetime import date
from typing import Final

from services.outbound.model.outcomes import Figures, Verdict
from services.outbound.rules.outcomes.accounts import is_recent
from shared.common.clock import LONDON
from shared.contracts.attention.outcomes import Outcome

FEW_PEOPLE: Final = 3
FEW_LEARNERS: Final = 5
"""ESR rejects some records every week, so three in a row would happen by chance."""
NEARLY_ALL: Final = 0.9
MANY_PEOPLE: Final = 10
HALF: Final = 0.5
SUDDEN_SHARE: Final = 0.05


def count_verdicts(outcome: Outcome, verdicts: Sequence[Verdict], today: date, baseline_on: date) -> Figures:
    """Return an outcome's figures. Misses that were found by ``baseline_on`` may be of any age."""
    counts_everyone = outcome.is_about_training
    counts: Counter[str] = Counter()
    current = [verdict for verdict in verdicts if not (verdict.misses and verdict.misses[0].is_upcoming)]
    for verdict in current:
        is_counted = counts_everyone or is_recent(verdict.day, today)
        if verdict.misses and all(miss.is_doubtful for miss in verdict.misses):
            counts["unverified"] += 1
        elif verdict.misses:
            counts["missed"] += 1
            counts["earlier"] += not is_counted
        elif is_counted:
            counts["held" if verdict.is_verified else "unverified"] += 1
    failing = 0
    if counts["missed"]:
        failing = max(_count_failing_lately(outcome, current, today), _count_sudden(current, baseline_on))
    return Figures(outcome, counts["held"], counts["missed"], counts["earlier"], counts["unverified"], failing)


def _count_failing_lately(outcome: Outcome, verdicts: Sequence[Verdict], today: date) -> int:
    """Go back a day at a time, so that a good month does not hide a fault that began yesterday."""
    failed: Counter[date] = Counter()
    judged: Counter[date] = Counter()
    for verdict in verdicts:
        if verdict.day is None or not is_recent(verdict.day, today):
            continue
        has_failed = any(not miss.is_ordinary for miss in verdict.misses)
        has_held = verdict.is_verified and not verdict.misses
        failed[verdict.day] += has_failed
        judged[verdict.day] += has_failed or has_held
    # Someone who can sign in may not be verified until tomorrow. Without them, today's failures would be everyone.
    unverified = Counter(verdict.day for verdict in verdicts if not (verdict.is_verified or verdict.misses))
    few = FEW_LEARNERS if outcome is Outcome.LMS_TRAINING_REACHES_ESR else FEW_PEOPLE
    failing = failures = people = 0
    for day in sorted(judged, reverse=True):
        failures += failed[day]
        people += judged[day]
        if failed[day]:
            people += unverified[day]
        is_nearly_all = failures >= max(few, NEARLY_ALL * people)
        if is_nearly_all or failures >= max(MANY_PEOPLE, HALF * people):
            failing = failures
    return failing


def _count_sudden(verdicts: Sequence[Verdict], baseline_on: date) -> int:
    """Misses that began on different days are never added up, because old ones accumulate in any trust."""
    begun: Counter[date] = Counter()
    for verdict in verdicts:
        if verdict.misses:
            begun.update({miss.since.astimezone(LONDON).date() for miss in verdict.misses if not miss.is_ordinary})
    limit = max(MANY_PEOPLE, SUDDEN_SHARE * len(verdicts))
    return sum(people for day, people in begun.items() if day > baseline_on and people >= limit)
