"""Follows each difference from one check to the next. No I/O."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Final, Literal

from services.outbound.reconciliation.changes import Change, Treatment

DifferenceState = Literal[
    "found", "held", "queued", "repaired", "watched", "conflict", "returned", "refused", "ignored", "noted"
]
"""found: to be repaired. held: the repair waits for approval. queued: it was started, but no read has shown its effect
yet. watched: a later check decides. conflict: an operator decides. returned: it was found again after a repair.
refused: the LMS refused the repair. ignored: it refused for a reason that does not matter. noted: only recorded.
"""

WATCH_PERIODS: Final[Mapping[Treatment, timedelta]] = {
    "repair-later": timedelta(hours=12),
    "ask-later": timedelta(hours=23),  # a day, allowing for the shortest one
}
"""How long the LMS's feed is given to report what an administrator did, before a difference is acted on."""

_FIRST_STATES: Final[Mapping[Treatment, DifferenceState]] = {
    "repair": "found",
    "ask": "conflict",
    "repair-later": "watched",
    "ask-later": "watched",
    "note": "noted",
}


@dataclass(frozen=True, slots=True)
class Difference:
    """A change and its progress. ``run`` is the last run that tried to repair it, and ``refusal`` the LMS's code."""

    change: Change
    state: DifferenceState
    found_at: datetime
    is_approved: bool = False
    run: int = 0
    refusal: str = ""


def track(
    previous: Mapping[str, Difference], changes: Iterable[Change], now: datetime, active_run: int
) -> dict[str, Difference]:
    """Return the differences after a check, by ID.

    A repaired difference is remembered until the next run. If that finds it again, another system is undoing the
    repair. If not, it is forgotten, so a later restore is repaired afresh.
    """
    current: dict[str, Difference] = {}
    pending = set()
    for change in changes:
        if change.code.treatment == "pending":
            pending.add(change.subject)
        else:
            current[change.id] = _advance(previous.get(change.id), change, now)
    for key, before in previous.items():
        if key in current:
            continue
        if before.state == "queued":
            current[key] = before if before.change.subject in pending else replace(before, state="repaired")
        elif before.state == "repaired" and before.run == active_run:
            current[key] = before
    return current


def _advance(before: Difference | None, change: Change, now: datetime) -> Difference:
    treatment = change.code.treatment
    if before is not None and before.state in ("queued", "repaired", "returned") and treatment.startswith("repair"):
        return replace(before, change=change, state="returned", is_approved=False)
    if before is None or before.change.facts != change.facts or before.state in ("queued", "repaired"):
        return Difference(change, _FIRST_STATES[treatment], now)
    if before.state == "watched" and now - before.found_at >= WATCH_PERIODS[treatment]:
        return replace(before, change=change, state="found" if treatment == "repair-later" else "conflict")
    return replace(before, change=change)
