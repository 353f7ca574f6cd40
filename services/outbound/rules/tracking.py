"""Follows each difference from one check to the next."""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from services.outbound.model.drift import Difference, DifferenceCode, DifferenceState, Drift, Treatment

WATCH_PERIODS: Final[Mapping[Treatment, timedelta]] = {
    "repair-later": timedelta(hours=12),
    "ask-later": timedelta(hours=23),  # a day, allowing for the shortest one
}
"""How long the LMS's feed is given to report what an administrator did, before a difference is acted on."""

_CONTENT_CODES: Final = (DifferenceCode.ACCOUNT_CHANGED, DifferenceCode.JOB_CHANGED, DifferenceCode.JOB_MISSING)
_FIRST_STATES: Final[Mapping[Treatment, DifferenceState]] = {
    "repair": "found",
    "ask": "conflict",
    "repair-later": "watched",
    "ask-later": "watched",
    "note": "noted",
}


def track(
    previous: Mapping[str, Difference], changes: Iterable[Drift], now: datetime, active_run: int
) -> dict[str, Difference]:
    """Return the differences after a check, by ID.

    A repaired difference is remembered until the next run. If that finds it again, another system is undoing the
    repair. If not, it is forgotten, so a later restore is repaired afresh.
    """
    current: dict[str, Difference] = {}
    pending, uncompared = set(), set()
    # An edit's ID names its fields. What was decided about it outlasts an edit to another field.
    edits: dict[tuple[str, DifferenceCode], Difference] = {
        (item.drift.person_id, item.drift.code): item
        for item in previous.values()
        if item.drift.code is DifferenceCode.ACCOUNT_CHANGED and item.state in ("found", "held", "returned")
    }
    for change in changes:
        if change.code.treatment == "pending":
            pending |= {change.subject} if change.code is not DifferenceCode.ACCOUNT_LOCKED else set()
            uncompared |= {change.person_id} if change.kind == "account" else set()
        else:
            before = previous.get(change.id) or edits.get((change.person_id, change.code))
            current[change.id] = _advance(before, change, now)
    for key, before in previous.items():
        if key in current:
            continue
        if before.state == "queued":
            current[key] = before if before.drift.subject in pending else replace(before, state="repaired")
        elif before.state == "undoing" or (before.state == "repaired" and before.run == active_run):
            current[key] = before
        elif before.drift.person_id in uncompared and before.drift.code in _CONTENT_CODES:
            current |= {key: before} if before.state in ("held", "returned") else {}
    return current


def _advance(before: Difference | None, change: Drift, now: datetime) -> Difference:
    treatment = change.code.treatment
    if before is not None and before.state in ("queued", "repaired", "returned") and treatment.startswith("repair"):
        return replace(before, drift=change, state="returned", is_approved=False)
    if before is None or before.drift.facts != change.facts or before.state in ("queued", "repaired"):
        is_held = before is not None and before.state == "held"  # watching it again would take it out of the hold
        return Difference(change, "held" if is_held else _FIRST_STATES[treatment], now)
    if before.state == "undoing":
        return replace(before, drift=change, state="returned")
    if before.is_approved and before.drift.values and not set(change.values) <= set(before.drift.values):
        return Difference(change, "held", now)  # nobody has seen the value that the repair would overwrite
    if before.state == "watched" and now - before.found_at >= WATCH_PERIODS[treatment]:
        return replace(before, drift=change, state="found" if treatment == "repair-later" else "conflict")
    return replace(before, drift=change)
