"""Sorts changes into those that go ahead and those that wait for an operator, and applies decisions to them.

A truncated file or a wrong site would otherwise suspend, withdraw or overwrite a whole trust's records overnight.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace
from datetime import datetime
from typing import Final

from services.outbound.model.holds import ALL_GROUPS, HeldChange, Hold, HoldState, Limits, Verdict
from shared.config.accounts import AccountPolicy
from shared.errors import DecisionError

ALL_PERCENT: Final = 100

_STATES_ON_THE_DAY: Final[Mapping[HoldState, HoldState]] = {"scheduled": "approved", "withheld": "held"}


def apply_decisions(
    proposed: Iterable[HeldChange], stored: Mapping[str, HeldChange], now: datetime
) -> dict[str, HeldChange]:
    """Return each change with its stored state, by key. ``proposed`` has every change of a kind that is needed."""
    changes = {}
    for proposal in proposed:
        change = _carry_over(proposal, stored.get(proposal.key))
        if change:
            changes[change.key] = replace(change, since=change.since or now)
    return changes


def apply_limits(changes: Collection[HeldChange], limits: Limits, used: Counter[str]) -> list[HeldChange]:
    """Return the new changes, each approved or held. ``used`` counts those that have gone ahead today.

    A group goes ahead together or waits together. Those already held count too, so that a mass change cannot trickle
    through in parts. The total leaves out the largest group that waits, so that an accident in one group holds no
    other back. One that is spread over several does.
    """
    undecided = [change for change in changes if change.state in ("new", "held")]
    over_limit = _find_groups_over_limit(undecided, limits, used) - {ALL_GROUPS}
    sizes = count_by_group(undecided)
    largest = max(sorted(over_limit), key=lambda group: sizes[group], default=None)
    others = [change for change in undecided if change.group != largest]
    over_limit |= _find_groups_over_limit(others, limits, used)
    sorted_changes = []
    for change in undecided:
        if change.state == "held":
            continue
        must_wait = change.group in over_limit or ALL_GROUPS in over_limit
        sorted_changes.append(replace(change, state="held" if must_wait else "approved"))
    return sorted_changes


def count_by_group(changes: Iterable[HeldChange]) -> Counter[str]:
    """Count changes towards each of their limits."""
    counts: Counter[str] = Counter()
    for change in changes:
        if change.is_counted:
            counts.update({ALL_GROUPS, change.group})
    return counts


def choose_changes(
    hold: Hold, shown: Collection[str], verdict: Verdict, only: Collection[str] = ()
) -> list[HeldChange]:
    """Return the changes that a decision covers: those with a digest in ``shown``. Raises DecisionError.

    ``only`` narrows them to some person IDs, keys, groups or batches. An approval covers a rejected change only by
    naming it.
    """
    covered = [change for change in hold.changes if change.digest in shown]
    if not covered:
        raise DecisionError("none of the changes with this checksum is still as it was shown. List them again")
    if only:
        return _choose_named(covered, set(only))
    undecided = [change for change in covered if change.state != "rejected"]
    if verdict == "approve" and not undecided:
        raise DecisionError(
            "nothing was approved, because all of these changes have been rejected. To reverse a rejection, choose its "
            "row in the console, or name it with 'esrbridge approvals approve --only'"
        )
    return undecided or covered


def apply_verdict(hold: Hold, chosen: Collection[HeldChange], verdict: Verdict) -> list[HeldChange]:
    """Return the changes to store. The rest of a coming day is withheld, or it might fit in that day's limit."""
    state: HoldState = "rejected"
    if verdict == "approve":
        state = "scheduled" if hold.day else "approved"
    changes = {change.key: replace(change, state=state) for change in chosen}
    if hold.day:
        for change in hold.undecided:
            changes.setdefault(change.key, replace(change, state="withheld"))
    return list(changes.values())


def compute_suspension_limit(policy: AccountPolicy, accounts: int) -> int:
    """Return how many of a trust's active accounts may be suspended in a day without approval."""
    return max(policy.max_suspensions_always, int(accounts * policy.max_suspensions_percent / 100))


def _find_groups_over_limit(changes: Iterable[HeldChange], limits: Limits, used: Counter[str]) -> set[str]:
    counts = count_by_group(changes)
    return {group for group in counts.keys() & limits.keys() if used[group] + counts[group] > limits[group]}


def _choose_named(covered: Collection[HeldChange], names: set[str]) -> list[HeldChange]:
    """A person ID means the person's undecided changes, if there are any. A group means only undecided ones."""
    groups = names - {change.key for change in covered} - {change.person_id for change in covered}
    undecided = [change for change in covered if change.state != "rejected"]
    unknown = groups.difference(*map(_list_group_names, undecided))
    if unknown:
        raise DecisionError(
            f"nothing was decided, because no change that was shown still waits for {', '.join(sorted(unknown))}. "
            "It may be mistyped, or someone may have decided it meanwhile. Look at the list again, and use its person "
            "IDs, keys or groups"
        )
    undecided_people = {change.person_id for change in undecided}
    keys = names | {change.key for change in undecided if groups & _list_group_names(change)}
    chosen = []
    for change in covered:
        needs_key = change.state == "rejected" and change.person_id in undecided_people
        if change.key in keys or (change.person_id in names and not needs_key):
            chosen.append(change)
    return chosen


def list_keys(hold: Hold) -> set[str]:
    """Return all that a decision can name in a hold besides its people."""
    names = {name for change in hold.changes for name in (change.key, *_list_group_names(change))}
    return names - {change.person_id for change in hold.changes}


def _list_group_names(change: HeldChange) -> set[str]:
    """A batch is named by its day."""
    return {str(name) for name in (change.group, change.held_on) if name}


def _carry_over(change: HeldChange, stored: HeldChange | None) -> HeldChange | None:
    """Apply what is stored about a change. It leaves the hold only by a decision, or when it is no longer due."""
    if change.state == "unsettled":
        return stored and replace(stored, group=change.group, action=change.action)
    if stored is None or stored.fingerprint != change.fingerprint:
        return _start_afresh(change, stored)
    if change.state == "upcoming":
        return stored if stored.state in (*_STATES_ON_THE_DAY, "rejected") else None
    if stored.state in _STATES_ON_THE_DAY:
        return replace(change, state=_STATES_ON_THE_DAY[stored.state])
    return replace(change, state=stored.state, since=stored.since)


def _start_afresh(change: HeldChange, earlier: HeldChange | None) -> HeldChange | None:
    """A removal with other details is still the removal that was doubted. In a surge, another value is fresh news."""
    if change.state == "upcoming":
        return None
    if earlier is None or earlier.state in _STATES_ON_THE_DAY:
        return change
    if change.group:
        return replace(change, since=earlier.since) if earlier.state == "held" else change
    return replace(change, state="held", since=earlier.since)
