"""Applies what has become of a record's copy: held, rejected, or never sent. No I/O.

Training that is held or rejected on its way to the other side counts nowhere. If the other side has an earlier version
of it, the version that ends sooner counts.
"""

from collections.abc import Sequence
from datetime import date
from typing import Final

from msgspec.structs import replace

from services.competency.training.translation.achievements import Achievement, PersonContext
from services.competency.training.translation.decision import Decision, PreviousDecisions
from services.competency.training.translation.lms_records import LmsRecord
from shared.events import CopyStatus

UNSENT: Final = "unsent"
"""The ``why`` of a completion that was removed before any file had taken it to ESR."""


def note_copy_status(decision: Decision, status: CopyStatus | None, revision: int) -> Decision:
    """Return a stored decision of this revision, with its latest status."""
    if status == decision.provenance.copy_status and not (status and status.unsent_revision):
        return decision
    decision = _set_status(decision, status if status and status.hold else None)
    is_unsent = status is not None and status.unsent_revision == revision and decision.verdict == "removed"
    return replace(decision, why=UNSENT) if is_unsent else decision


def hold_completion(decision: Decision, before: PreviousDecisions, esr_days: Sequence[date]) -> Decision:
    """Return a completion's decision with its hold. ``esr_days`` are those of ESR's records of its competence."""
    status = _find_status(before.get(decision.identity), decision.achieved_on)
    if status is None or decision.verdict != "to_esr":
        return decision
    if status.earlier_on:
        return _set_status(decision, status)
    if date.fromisoformat(decision.achieved_on) in esr_days:  # someone has entered it there
        return decision
    return stop_counting(decision, status)


def stop_counting(decision: Decision, status: CopyStatus) -> Decision:
    """Return the decision on training of which the other side has no version."""
    return replace(decision, provenance=replace(decision.provenance, copy_status=status, is_uncounted=True))


def hold_achievement(decisions: list[Decision], achieved: Achievement) -> list[Decision]:
    """Return an achievement's decisions with their holds. It counts if any of its certifications has gone ahead."""
    copied = [decision for decision in decisions if decision.verdict in ("certification", "evidence")]
    statuses = {item.key: _find_status(achieved.previous.get(item.key), item.achieved_on) for item in copied}
    stopped = [status for status in statuses.values() if status]
    if not stopped or any(item.verdict == "certification" and not statuses[item.key] for item in copied):
        return decisions
    status = max(stopped, key=lambda item: (item.earlier_on, item.hold == "held"))
    earlier = (status.earlier_on, achieved.definition.competence_id)
    copy = next((copy for copy in achieved.list_copies() if (copy.day, copy.competence_id) == earlier), None)
    status = replace(status, earlier_until=copy.expires_on) if copy else replace(status, earlier_on="")
    return [_set_status(decision, status) for decision in decisions]


def is_rejected(achieved: Achievement, certification: str) -> bool:
    """Whether writing an achievement to this certification was rejected."""
    day = achieved.day.isoformat()
    return any(
        item.certification == certification and item.provenance.hold == "rejected" and _find_status(item, day)
        for item in achieved.previous.values()
    )


def is_rejected_waiver(record: LmsRecord, achievements: Sequence[Achievement], context: PersonContext) -> bool:
    """Whether a completion is being taken out of the LMS, so that it stands in the way of no other training."""
    earlier = context.lineage.by_identity.get(context.identities[record.completion.key], {}).values()
    day = record.day.isoformat()
    waivers = [item for item in earlier if item.provenance.is_rejected_waiver and item.provenance.day == day]
    in_esr = {item.definition.competence_id for item in achievements if item.day == record.day} if waivers else ()
    return any(item.competence_id not in in_esr for item in waivers)


def _find_status(previous: Decision | None, day: str) -> CopyStatus | None:
    """Training that has been given another day is news, which the limits have yet to judge."""
    status = previous.provenance.copy_status if previous else None
    return status if status and status.achieved_on == day else None


def _set_status(decision: Decision, status: CopyStatus | None) -> Decision:
    return replace(decision, provenance=replace(decision.provenance, copy_status=status))
