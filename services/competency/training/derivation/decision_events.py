"""Maps a changed decision to its event and to the outcome of its line."""

from collections.abc import Iterator
from datetime import date
from typing import Any

from msgspec.structs import replace

from services.competency.training.store.people import PersonKey
from services.competency.training.translation.domain import IGNORED_OUTCOMES, PARKED_OUTCOMES, Decision
from services.competency.training.translation.history import TrainingHistory
from shared import events
from shared.accounting import Fate
from shared.common.basis import DOUBTS
from shared.db.unit_of_work import UnitOfWork
from shared.events import Cause

_LMS_BOUND_VERDICTS = ("certification", "evidence")
_EVENTS_WITH_LIMITS = (
    events.CertificationCompleted,
    events.CertificationWithdrawn,
    events.AchievementEvent,
    events.CompetenceWithdrawn,
)


def line_outcome(decision: Decision) -> Fate | None:
    """Return the outcome that a decision gives its line, or None if the line is simply applied."""
    return PARKED_OUTCOMES.get(decision.verdict) or IGNORED_OUTCOMES.get(decision.verdict)


def publish_decision(
    uow: UnitOfWork,
    key: PersonKey,
    decision: Decision | None,
    previous: Decision | None,
    revision: int,
    cause: Cause,
    withdraws: bool = False,
    *,
    is_approved: bool = False,
) -> None:
    """Emit the event for a new, changed or removed (None) decision.

    ``withdraws`` is whether the trust removes from the LMS any achievement that ESR deletes. ``is_approved`` is
    whether an approved recall or change of the mappings caused it.
    """
    subject = decision or previous
    identity = subject.identity if subject else ()
    _, person_id = key
    for event in _build_events(key, decision, previous, revision, cause, withdraws):
        if is_approved and isinstance(event, _EVENTS_WITH_LIMITS):
            uow.emit(replace(event, approved=True), person_id, *identity, revision)
        else:
            uow.emit(event, person_id, *identity, revision)


def publish_ended_mirror(uow: UnitOfWork, key: PersonKey, mirror: Decision, revision: int, cause: Cause) -> None:
    """Emit that ESR no longer has its own record of a completion, which may then have to be sent."""
    uow.emit(_build_mirror_event(key, mirror, revision, cause, ended=True), key[1], *mirror.identity, revision, "ended")


def publish_history(uow: UnitOfWork, key: PersonKey, history: TrainingHistory, revision: int, cause: Cause) -> None:
    """Emit a person's training history."""
    event = events.TrainingHistoryChanged(
        vpd=key[0], cause=cause, person_id=key[1], revision=revision,
        completions=history.completions, removed=history.removed, conflicts=history.conflicts,
        esr_records=history.esr_records, left_over=history.left_over, uncounted=history.uncounted,
        coverage=history.coverage,
    )  # fmt: skip
    uow.emit(event, key[1], revision)


def _build_events(
    key: PersonKey, decision: Decision | None, previous: Decision | None, revision: int, cause: Cause, withdraws: bool
) -> Iterator[events.Event]:
    if decision is None or decision.verdict == "requirement":
        if previous is not None and (event := _build_removal_event(key, previous, revision, cause, withdraws)):
            yield event
    elif decision.verdict in _LMS_BOUND_VERDICTS:
        yield _build_achievement_event(key, decision, revision, cause)
    elif decision.verdict == "to_esr":
        yield _build_completion_event(key, decision, revision)
    elif decision.verdict == "unmapped":
        missing = Cause("lms", decision.version.file, decision.version.file_no)
        yield events.MappingMissing(vpd=key[0], cause=missing, kind="certification", name=decision.certification)
    elif decision.why == "ended":
        withdrawal = _build_withdrawal_event(key, decision, revision, cause, withdraws)
        yield replace(withdrawal, original_expiry=_find_original_expiry(decision))
    elif decision.verdict in ("mirror", "older"):
        if decision.verdict == "mirror":
            yield _build_mirror_event(key, decision, revision, cause)
        if decision.provenance.copies:
            yield _build_superseded_event(key, decision, revision, cause)


def _build_removal_event(
    key: PersonKey, previous: Decision, revision: int, cause: Cause, withdraws: bool
) -> events.Event | None:
    """Return the event that withdraws an earlier decision from ESR or the LMS."""
    if previous.verdict == "to_esr":
        return events.CertificationWithdrawn(
            vpd=key[0], cause=cause, person_id=key[1], key=previous.key, revision=revision,
            reason="the LMS has withdrawn the completion",
        )  # fmt: skip
    if previous.verdict == "mirror":  # what the LMS holds for that day is not this achievement's copy
        return _build_superseded_event(key, previous, revision, cause) if previous.provenance.copies else None
    if previous.verdict in _LMS_BOUND_VERDICTS or previous.provenance.copies:
        return _build_withdrawal_event(key, previous, revision, cause, withdraws)
    return None


def _build_withdrawal_event(
    key: PersonKey, decision: Decision, revision: int, cause: Cause, withdraws: bool
) -> events.CompetenceWithdrawn:
    copies = tuple(sorted({copy.reference for copy in decision.provenance.copies}))
    return events.CompetenceWithdrawn(
        vpd=key[0],
        cause=cause,
        person_id=key[1],
        key=decision.key,
        revision=revision,
        withdraw=withdraws or bool(decision.provenance.shared_from),
        copies=copies,
    )


def _find_original_expiry(decision: Decision) -> str:
    copies = [copy for copy in decision.provenance.copies if copy.day == decision.achieved_on]
    return max((copy.expires_on or date.max.isoformat() for copy in copies), default="")


def _build_superseded_event(
    key: PersonKey, decision: Decision, revision: int, cause: Cause
) -> events.CompetenceSuperseded:
    return events.CompetenceSuperseded(
        vpd=key[0], cause=cause, person_id=key[1], key=decision.key, revision=revision,
        replaces=decision.provenance.retired,
    )  # fmt: skip


def _build_mirror_event(
    key: PersonKey, decision: Decision, revision: int, cause: Cause, *, ended: bool = False
) -> events.CompetenceMirrored:
    return events.CompetenceMirrored(
        vpd=key[0], cause=cause, person_id=key[1], key=decision.key, revision=revision, ended=ended,
        competence_id=decision.competence_id, completed_on=decision.completed_at,
    )  # fmt: skip


def _build_achievement_event(
    key: PersonKey, decision: Decision, revision: int, cause: Cause
) -> events.AchievementEvent:
    fields: dict[str, Any] = {
        "vpd": key[0],
        "cause": cause,
        "person_id": key[1],
        "key": decision.key,
        "revision": revision,
        "competence_name": decision.competence_name,
        "achieved_on": decision.achieved_on,
        "expires_on": decision.valid_until,
        "reason": decision.reason,
        "replaces": decision.provenance.retired,
    }
    if decision.verdict == "certification":
        return events.CompetenceAchieved(**fields, certification=decision.certification, due_on=decision.due_on)
    return events.EvidenceRecorded(**fields, certification=decision.certification)


def _build_completion_event(key: PersonKey, decision: Decision, revision: int) -> events.CertificationCompleted:
    version = decision.version
    return events.CertificationCompleted(
        vpd=key[0],
        cause=Cause("lms", version.file, version.file_no),
        person_id=key[1],
        key=decision.key,
        revision=revision,
        certification=decision.certification,
        competence_id=decision.competence_id,
        competence_name=decision.competence_name,
        achieved_on=decision.achieved_on,
        expires_on=decision.expires_on,
        completed_at=decision.completed_at,
        method=decision.method,
        course=decision.course,
        newer_removed=decision.provenance.newer_removed,
        basis=decision.provenance.completion_basis,
        doubt=_describe_doubt(decision),
        kept_back=decision.provenance.is_kept_back,
        reason=decision.reason,
    )


def _describe_doubt(decision: Decision) -> str:
    """Say why a completion is in doubt.

    An impossible date without a warning about the expiry is an edit that was not applied.
    """
    doubts = []
    if decision.provenance.is_doubted:
        doubts.append(DOUBTS[decision.provenance.completion_basis])
    conflict = decision.provenance.conflict
    if decision.warnings and conflict and conflict[0] == events.ConflictCode.IMPOSSIBLE_DATE:
        doubts.append("the expiry is years beyond the renewal period")
    return "; ".join(doubts)
