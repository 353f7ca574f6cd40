"""Finds certifications whose newest completion an edit has left in the LMS's history. No I/O.

Totara's editor changes one row and never moves it. The learner then sees an older completion, or none, and would repeat
training that ESR and compliance count. Which record is current is the administrator's choice, so it is only reported.
"""

from collections.abc import Iterable, Mapping
from datetime import date

from msgspec.structs import replace

from services.competency.translation.certification_status import CertificationStatus
from services.competency.translation.decision import Decision
from services.competency.translation.lms_records import LmsRecords
from shared.events import ConflictCode


def flag_outdated_current_records(
    decisions: Iterable[Decision], lms: LmsRecords, statuses: Mapping[str, CertificationStatus], today: date
) -> list[Decision]:
    """Return the completions' decisions, with a conflict on each valid completion that should be current and is not."""
    edited = {record.completion.certification_idnumber for record in (*lms.live, *lms.removed) if record.earlier_days}
    results = []
    for decision in decisions:
        name, provenance = decision.certification, decision.provenance
        status = statuses.get(name) if name in edited and provenance.is_mapped and not provenance.conflict else None
        if status is None or provenance.day != str(status.newest):
            results.append(decision)
            continue
        edited.remove(name)  # a completion has one decision for each of its competences
        results.append(_flag_if_not_current(decision, status, today) if _is_in_history(decision, lms) else decision)
    return results


def _is_in_history(decision: Decision, lms: LmsRecords) -> bool:
    """Whether the LMS has shown it in the history. One that a restore has lost is left to reconciliation."""
    history = (row.completion for _, row in lms.rows if row.status == "history")
    return any(
        (item.certification_idnumber, str(item.day)) == (decision.certification, decision.provenance.day)
        for item in history
        if item is not None and item.has_day
    )


def _flag_if_not_current(decision: Decision, status: CertificationStatus, today: date) -> Decision:
    day, row = date.fromisoformat(decision.provenance.day), status.row
    expiry = status.expiry_of(day)
    if row is None or row.status == "gone" or expiry is None or expiry <= today:
        return decision
    current = row.completion if status.certified else None
    if current is not None and current.day == day:
        return decision
    message = (
        f"The completion on {day} is valid, but since a date was changed it is only in the LMS's history. The learner "
        f"sees {f'the one on {current.day}' if current else 'none'}. Make it current in the completion editor."
    )
    provenance = replace(decision.provenance, conflict=(ConflictCode.NOT_CURRENT, message), review_on=str(expiry))
    return replace(decision, provenance=provenance)
