"""Judges the certifications for the LMS against the rate at which ESR usually sends them.

Loads and renewals are judged apart, so that a load that waits does not stop the day's ordinary training.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta
from math import ceil
from typing import Final

from services.outbound.model.certifications import CertificationHistory, Flow, PendingCertification, Tally
from services.outbound.model.holds import ALL_GROUPS, HeldChange, Limits
from services.outbound.rules.admission import apply_limits, count_by_group
from services.outbound.rules.surges import TRUST_MULTIPLE, compute_completion_limits
from shared.config.surges import SurgePolicy

MONTH: Final = timedelta(days=31)
"""Training is recent for this long, and the parts of a load add up for this long."""
WEEK: Final = timedelta(days=7)
_DAY: Final = timedelta(days=1)
_WEEKLY_SHARE: Final = 0.25
"""The share of the staff who may renew one certification in a week before its limit is lowered."""


def find_flow(pending: PendingCertification, history: CertificationHistory, today: date) -> Flow:
    """Return which limit an achievement counts towards."""
    if pending.mapping in history.mappings and pending.achieved_on >= today - MONTH:
        return "renewal"
    return "load"


def judge_certifications(
    policy: SurgePolicy,
    undecided: Sequence[HeldChange],
    flows: Mapping[str, Flow],
    history: CertificationHistory,
    today: date,
) -> list[HeldChange]:
    """Return the new changes, each approved or held. ``flows`` has the flow of each by key."""
    groups = {change.group for change in undecided}
    loads = [change for change in undecided if flows[change.key] == "load"]
    load_limits = compute_completion_limits(policy, groups, history.rates, today)
    judged_loads = apply_limits(loads, load_limits, _count_admitted(history, "load", today - MONTH))

    doubted = {change.group for change in (*undecided, *judged_loads) if change.state == "held"}
    if len(doubted) > 1:
        doubted.add(ALL_GROUPS)
    renewals = [change for change in undecided if flows[change.key] == "renewal" and change.state == "new"]
    renewal_limits = _compute_renewal_limits(policy, groups, doubted, history, today)
    judged = apply_limits(renewals, renewal_limits, _count_admitted(history, "renewal", today - _DAY))

    surging = {change.group for change in judged if change.state == "held"}
    for change in judged_loads:
        if change.group in surging:  # it is probably the older part of the same accident
            judged.append(replace(change, state="held"))
        else:
            judged.append(change)
    return judged


def add_to_tallies(
    admitted: Mapping[Tally, int], changes: Iterable[HeldChange], flows: Mapping[str, Flow], today: date
) -> Counter[Tally]:
    """Return the counts with these changes, and without the days that no limit looks back to."""
    counts = Counter({tally: number for tally, number in admitted.items() if tally.day >= today - MONTH})
    for change in changes:
        for group in count_by_group([change]):
            counts[Tally(today, flows[change.key], group)] += 1
    return counts


def _compute_renewal_limits(
    policy: SurgePolicy, groups: Collection[str], doubted: Collection[str], history: CertificationHistory, today: date
) -> Limits:
    """Return today's limits. Where an accident may be arriving in parts, they leave room for an ordinary day only."""
    last_day = max((tally.day for tally in history.admitted if tally.day < today), default=None)
    usual = compute_completion_limits(policy, groups, replace(history.rates, last_sent_on=last_day), today)
    lowered = compute_completion_limits(_lower(policy), groups, history.rates, today)
    earlier = _count_admitted(history, "renewal", today - WEEK) - _count_admitted(history, "renewal", today - _DAY)
    limits = dict(lowered)
    for group in usual.keys() - doubted:
        weekly = int(history.rates.staff * _WEEKLY_SHARE)
        if group == ALL_GROUPS:
            weekly *= TRUST_MULTIPLE
        left_this_week = max(weekly, usual[group]) - earlier[group]
        limits[group] = max(lowered[group], min(usual[group], left_this_week))
    return limits


def _lower(policy: SurgePolicy) -> SurgePolicy:
    always = ceil(policy.max_completions_always / 4)
    return SurgePolicy(max_completions_always=always, max_completions_factor=policy.max_completions_factor / 2)


def _count_admitted(history: CertificationHistory, flow: Flow, after: date) -> Counter[str]:
    counts: Counter[str] = Counter()
    for tally, number in history.admitted.items():
        if tally.flow == flow and tally.day > after:
            counts[tally.group] += number
    return counts
