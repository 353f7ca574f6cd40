"""Maps a changed decision to its event and to the outcome of its line."""

from typing import Any

from services.competency.domain import IGNORED_OUTCOMES, PARKED_OUTCOMES, Decision
from services.competency.store import PersonKey
from shared import events
from shared.accounting import Fate
from shared.db.unit_of_work import UnitOfWork
from shared.events import Cause

_LMS_BOUND_VERDICTS = ("certification", "evidence")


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
) -> None:
    """Emit the event for a new, changed or removed (None) decision.

    ``withdraws`` is whether the trust removes from the LMS any achievement that ESR deletes.
    """
    event = _build_event(key, decision, previous, revision, cause, withdraws)
    if event is not None:
        subject = decision or previous
        uow.emit(event, key[1], *(subject.identity if subject else ()), revision)


def _build_event(
    key: PersonKey, decision: Decision | None, previous: Decision | None, revision: int, cause: Cause, withdraws: bool
) -> events.Event | None:
    vpd = key[0]
    if decision is None or decision.verdict == "requirement":
        return _build_withdrawal_event(key, previous, revision, cause, withdraws) if previous is not None else None
    if decision.verdict == "mirror":
        return _build_mirror_event(key, decision, revision, cause)
    if decision.verdict == "to_esr":
        return _build_completion_event(key, decision, revision)
    if decision.verdict == "unmapped":
        missing = Cause("lms", decision.version.file, decision.version.file_no)
        return events.MappingMissing(vpd=vpd, cause=missing, kind="certification", name=decision.certification)
    return _build_achievement_event(key, decision, revision, cause) if decision.verdict in _LMS_BOUND_VERDICTS else None


def _build_withdrawal_event(
    key: PersonKey, previous: Decision, revision: int, cause: Cause, withdraws: bool
) -> events.CertificationWithdrawn | events.CompetenceWithdrawn | events.CompetenceMirrored | None:
    """Return the event that withdraws an earlier decision from ESR or the LMS."""
    vpd, person_id = key
    if previous.verdict == "to_esr":
        return events.CertificationWithdrawn(
            vpd=vpd, cause=cause, person_id=person_id, key=previous.key, revision=revision,
            reason="the LMS has withdrawn the completion",
        )  # fmt: skip
    if previous.verdict == "mirror":
        return _build_mirror_event(key, previous, revision, cause, ended=True)
    if previous.verdict not in _LMS_BOUND_VERDICTS:
        return None
    return events.CompetenceWithdrawn(
        vpd=vpd, cause=cause, person_id=person_id, key=previous.key, revision=revision, withdraw=withdraws
    )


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
        "expires_on": decision.expires_on,
        "reason": decision.reason,
    }
    if decision.verdict == "certification":
        return events.CompetenceAchieved(**fields, certification=decision.certification, due_on=decision.due_on)
    return events.EvidenceRecorded(**fields)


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
        reason=decision.reason,
    )
