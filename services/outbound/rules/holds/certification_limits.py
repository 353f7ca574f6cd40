"""Judges the certifications for the LMS against the rate at which ESR usually sends them.

Loads and renewals are judged apart, so that a load that waits does not stop the day's ordinary training.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta
from typing import Final

from services.outbound.model.certifications import CertificationHistory, Flow, PendingCertification, Tally
from services.outbound.model.holds import HeldChange
from services.outbound.rules.holds.admission import apply_limits, count_by_group
from services.outbound.rules.holds.batches import (
    WEEK,
    Allowance,
    compute_todays_limits,
    count_recently_held,
    list_todays,
)
from services.outbound.rules.holds.surges import compute_completion_allowances, compute_completion_limits
from shared.config.surges import SurgePolicy

MONTH: Final = timedelta(days=31)
"""Training is recent for this long, and the parts of a load add up for this long."""
_DAY: Final = timedelta(days=1)
_LATE_SHARE: Final = 0.1
"""The part of the limit on loads that is left on any day, for training that is entered late."""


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
    loads = [change for change in undecided if flows[change.key] == "load"]
    judged_loads = _judge_loads(policy, loads, history, today)

    held = count_recently_held(undecided, today)
    held_today = [change for change in list_todays(undecided, today) + judged_loads if change.state == "held"]
    held.update(change.group for change in held_today)
    renewals = [change for change in undecided if flows[change.key] == "renewal" and change.state == "new"]
    judged = _judge_renewals(policy, renewals, held, history, today)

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


def join_doubted_mappings(
    undecided: Sequence[HeldChange], pending: Iterable[PendingCertification], history: CertificationHistory
) -> dict[str, HeldChange]:
    """Return, by key, the new changes that join a batch because it asks whether their mapping is right."""
    untried = {item.change.key: item.mapping for item in pending if item.mapping not in history.mappings}
    changes = [change for change in undecided if change.key in untried]
    doubted_since = {untried[change.key]: change.since for change in changes if change.state == "held"}
    joined = {}
    for change in changes:
        since = doubted_since.get(untried[change.key])
        if since and change.state == "new":
            joined[change.key] = replace(change, state="held", since=since)
    return joined


def _judge_loads(
    policy: SurgePolicy, loads: Sequence[HeldChange], history: CertificationHistory, today: date
) -> list[HeldChange]:
    usual = compute_completion_limits(policy, {change.group for change in loads}, history.rates, today)
    allowances = {group: Allowance.from_limit(limit, _LATE_SHARE) for group, limit in usual.items()}
    used = _count_admitted(history, "load", today - _DAY)
    earlier = _count_admitted(history, "load", today - MONTH) - used
    limits = compute_todays_limits(allowances, earlier, count_recently_held(loads, today))
    return apply_limits(list_todays(loads, today), limits, used)


def _judge_renewals(
    policy: SurgePolicy, renewals: Sequence[HeldChange], held: Counter[str], history: CertificationHistory, today: date
) -> list[HeldChange]:
    last_day = max((tally.day for tally in history.admitted if tally.day < today), default=None)
    rates = replace(history.rates, last_sent_on=last_day)
    allowances = compute_completion_allowances(policy, {change.group for change in renewals}, rates, today)
    used = _count_admitted(history, "renewal", today - _DAY)
    earlier = _count_admitted(history, "renewal", today - WEEK) - used
    return apply_limits(renewals, compute_todays_limits(allowances, earlier, held), used)


def _count_admitted(history: CertificationHistory, flow: Flow, after: date) -> Counter[str]:
    counts: Counter[str] = Counter()
    for tally, number in history.admitted.items():
        if tally.flow == flow and tally.day > after:
            counts[tally.group] += number
    return counts
