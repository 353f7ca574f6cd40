"""Sorts changes into those that go ahead and those that wait for an operator.

A truncated file or a wrong site would otherwise suspend, withdraw or overwrite a whole trust's records overnight.
"""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace
from datetime import datetime
from typing import Final

from services.outbound.model.holds import WAITING_STATES, HeldChange, Hold, HoldState, Verdict
from shared.config.accounts import AccountPolicy
from shared.errors import DecisionError

_STATES_ON_THE_DAY: Final[Mapping[HoldState, HoldState]] = {"scheduled": "approved", "withheld": "held"}


def admit(
    proposed: Iterable[HeldChange], stored: Mapping[str, HeldChange], allowance: int | None, now: datetime
) -> dict[str, HeldChange]:
    """Return each change with its state, by key. ``proposed`` has every change of one kind that is still needed.

    New changes go ahead together if they fit in ``allowance``, and otherwise all wait. Those already waiting count
    too, so that a mass change cannot trickle through in parts. Without an allowance, new changes stay new.
    """
    changes = {change.key: kept for change in proposed if (kept := _carry_over(change, stored.get(change.key)))}
    if allowance is not None:
        undecided = sum(change.state in ("new", *WAITING_STATES) for change in changes.values())
        state: HoldState = "approved" if undecided <= allowance else "held"
        changes |= {key: replace(change, state=state) for key, change in changes.items() if change.state == "new"}
    return {key: change if change.since else replace(change, since=now) for key, change in changes.items()}


def choose_changes(hold: Hold, shown: Collection[str], only: Collection[str] = ()) -> list[HeldChange]:
    """Return the changes that a decision covers: those with a digest in ``shown``. Raises DecisionError.

    ``only`` narrows them to some person IDs or keys.
    """
    covered = [change for change in hold.changes if change.digest in shown]
    if not covered:
        raise DecisionError("none of the changes with this checksum is still as it was shown. List them again")
    if unknown := set(only).difference(*((change.key, change.person_id) for change in covered)):
        raise DecisionError(
            f"nothing was decided, because no change that was shown still waits for {', '.join(sorted(unknown))}. "
            "Someone may have decided it meanwhile. Look at the list again, and use its person IDs or keys"
        )
    return [change for change in covered if not only or change.key in only or change.person_id in only]


def apply_verdict(hold: Hold, chosen: Collection[HeldChange], verdict: Verdict) -> list[HeldChange]:
    """Return the changes to store. The rest of a coming day is withheld, or it might fit in that day's limit."""
    if not hold.day:
        return [replace(change, state="approved" if verdict == "approve" else "rejected") for change in chosen]
    approved = {change.key for change in chosen if verdict == "approve"}
    return [replace(change, state="scheduled" if change.key in approved else "withheld") for change in hold.changes]


def compute_suspension_limit(policy: AccountPolicy, accounts: int) -> int:
    """Return how many of a trust's active accounts may be suspended in a day without approval."""
    return max(policy.max_suspensions_always, int(accounts * policy.max_suspensions_percent / 100))


def _carry_over(change: HeldChange, stored: HeldChange | None) -> HeldChange | None:
    """Apply what is stored about a change. It leaves the hold only by a decision, or when it is no longer due."""
    if change.state == "unsettled":
        return stored
    is_same = stored is not None and stored.fingerprint == change.fingerprint
    if change.state == "upcoming":
        return stored if stored and is_same and stored.state in _STATES_ON_THE_DAY else None
    if stored is None:
        return change
    if stored.state in _STATES_ON_THE_DAY:
        return replace(change, state=_STATES_ON_THE_DAY[stored.state]) if is_same else change
    return replace(change, state=stored.state if is_same else "held", since=stored.since)
