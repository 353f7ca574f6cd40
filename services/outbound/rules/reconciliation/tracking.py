"""Follows each difference from one check to the next."""

from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from services.outbound.model.drift import (
    PURGE_CODES,
    Difference,
    DifferenceCode,
    DifferenceState,
    Drift,
    Treatment,
    join_names,
)

WATCH_PERIODS: Final[Mapping[Treatment, timedelta]] = {
    "repair-later": timedelta(hours=12),
    "ask-later": timedelta(hours=23),  # a day, allowing for the shortest one
}
"""How long the LMS's feed is given to report what an administrator did, before a difference is acted on."""

_CONTENT_CODES: Final = (DifferenceCode.ACCOUNT_CHANGED, DifferenceCode.JOB_CHANGED, DifferenceCode.JOB_MISSING)
_DORMANT_CODES: Final = (*_CONTENT_CODES, *PURGE_CODES, DifferenceCode.JOB_LEFT_OVER)
"""What a check does not look for in a leaver's account."""
_PENDING_WRITES: Final = (DifferenceCode.ACCOUNT_PENDING, DifferenceCode.COPY_PENDING)
_FIRST_STATES: Final[Mapping[Treatment, DifferenceState]] = {
    "repair": "found",
    "ask": "conflict",
    "repair-later": "watched",
    "ask-later": "watched",
    "note": "noted",
}


def track(
    previous: Mapping[str, Difference],
    changes: Iterable[Drift],
    now: datetime,
    active_run: int,
    dormant: Container[str] = (),
) -> dict[str, Difference]:
    """Return the differences after a check, by ID.

    A repaired difference is remembered until the next run. If that finds it again, another system is undoing the
    repair. If not, it is forgotten, so a later restore is repaired afresh. The ``dormant`` people were not fully
    compared, so what has been settled about them is kept.
    """
    by_person = defaultdict(list)
    for difference in previous.values():
        by_person[difference.drift.person_id].append(difference)
    current: dict[str, Difference] = {}
    findings = defaultdict(list)
    for change in changes:
        findings[change.person_id].append(change)
        if change.code.treatment != "pending":
            current |= {item.drift.id: item for item in _follow(change, by_person[change.person_id], previous, now)}
    for key, before in previous.items():
        if key in current:
            continue
        if before.is_settled and before.drift.person_id in dormant and before.drift.code in _DORMANT_CODES:
            current[key] = before
            continue
        kept = _keep_unfound(before, findings[before.drift.person_id], active_run)
        if kept:
            current[key] = kept
    return current


def _follow(
    change: Drift, own: Sequence[Difference], previous: Mapping[str, Difference], now: datetime
) -> Iterator[Difference]:
    """Rejected or undone edits are a difference apart, so that they outlast other news, and hold no repair back."""
    undo = _rebase_job_undo(previous.get(change.id), change)
    if undo:
        yield undo
        yield Difference(replace(change, source_key=join_names(change.values)), "held", now)
        return
    others = list(own)
    for before in own:
        if not before.is_settled or (before.drift.code, before.drift.subject) != (change.code, change.subject):
            continue
        if replace(before.drift, is_suspended=change.is_suspended) == change:
            yield before if before.is_accepted else replace(before, drift=change)  # an acceptance names the old facts
            return
        settled_edits = [edit for edit in change.values if edit in before.drift.values]
        if not settled_edits or change.code not in _CONTENT_CODES:
            continue
        yield replace(before, drift=before.drift.narrow(settled_edits))
        others.remove(before)
        change = change.narrow([edit for edit in change.values if edit not in settled_edits])
        if not change.values:
            return
        if change.kind == "job":  # its ID does not name the fields otherwise
            change = replace(change, source_key=join_names(change.values))
    earlier = previous.get(change.id) or _find_other_edits(change, others)
    is_accepted = earlier is not None and earlier.is_accepted and not _is_edited_again(earlier.drift, change)
    yield replace(_advance(earlier, change, now), is_rejected=False, is_accepted=is_accepted)


def _rebase_job_undo(before: Difference | None, change: Drift) -> Difference | None:
    """Return an undo of a title or date that builds on the job as it is now, if only its other values differ.

    It has no snapshot, because restoring that would overwrite them.
    """
    if before is None or before.state != "undoing" or change.job is None:
        return None
    undone = before.drift.values_in_lms.keys()
    if not undone <= {"full_name", "start", "end"} - change.values_in_lms.keys():
        return None
    job = replace(change.job, snapshot="")
    return replace(before, drift=replace(before.drift, job=job))


def _is_edited_again(accepted: Drift, change: Drift) -> bool:
    """Whether the LMS holds a value that the acceptance was not about."""
    if not accepted.values:
        return False  # which values were accepted is unknown, so those of this check take their place
    if accepted.values_in_lms == {"idnumber": ""} and not accepted.has_link:
        return False  # the undo had to write a stand-in
    return not change.values_in_lms.items() <= accepted.values_in_lms.items()


def _find_other_edits(change: Drift, own: Sequence[Difference]) -> Difference | None:
    """An edit's ID names its fields. What was decided about it outlasts an edit to another field."""
    if change.code not in _CONTENT_CODES:
        return None
    for before in own:
        is_open = before.state in ("found", "held", "returned") and not before.is_rejected
        if is_open and (before.drift.code, before.drift.subject) == (change.code, change.subject):
            return before
    return None


def _keep_unfound(before: Difference, findings: Sequence[Drift], active_run: int) -> Difference | None:
    """Return what remains of a difference that is not among a person's findings."""
    if before.state == "queued":
        pending = [change.subject for change in findings if change.code in _PENDING_WRITES]
        return before if before.drift.subject in pending else replace(before, state="repaired")
    if before.state == "undoing" or (before.state == "repaired" and before.run == active_run):
        return before
    is_remembered = before.is_accepted or before.state in ("held", "returned")
    if is_remembered and any(_hides(change, before.drift) for change in findings):
        return before
    return None


def _hides(finding: Drift, drift: Drift) -> bool:
    """Whether a finding has kept the check from looking for another difference."""
    if finding.code is DifferenceCode.IDNUMBER_CHANGED and not finding.has_link:
        return drift.code is not DifferenceCode.ACCOUNT_MISSING
    is_uncompared = finding.code.treatment == "pending" and finding.kind in ("account", drift.kind)
    return is_uncompared and drift.code in (*_CONTENT_CODES, DifferenceCode.JOB_LEFT_OVER)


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
