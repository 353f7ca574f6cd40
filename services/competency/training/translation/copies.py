"""Tracks the LMS's copies of an ESR achievement, and finds those that a correction has made wrong. No I/O."""

from collections.abc import Mapping, Sequence
from datetime import date, timedelta
from typing import Final

from msgspec.structs import replace

from services.competency.training.renewal.esr_expiry import Expiry
from services.competency.training.renewal.periods import format_optional_day
from services.competency.training.translation.achievements import Achievement, PersonContext
from services.competency.training.translation.certification_status import NO_STATUS, CertificationStatus
from services.competency.training.translation.decision import Decision
from services.competency.training.translation.provenance import NO_PROVENANCE, LmsCopy, Provenance
from shared.events import ConflictCode, TrainingCopy

WITHDRAWAL_GRACE_DAYS: Final = 7
"""How long ESR may go on showing a completion that the LMS has removed: a file each way, and one resend."""

MAX_WAIT_DAYS: Final = 31
"""How far ahead an achievement may be dated and still wait for its day without needing attention."""

MIN_RENEWAL_DAYS: Final = 92
"""Where ESR renews a record in place, a date that moves on by more is a renewal. A smaller move is a correction."""

_REPLACING_EVIDENCE: Final = ("certification", "mirror")


def record_provenance(decision: Decision, achieved: Achievement, validity: Expiry, context: PersonContext) -> Decision:
    """Return the decision with its copies, validity and any conflict."""
    before = achieved.previous.get(decision.key)
    valid_until = format_optional_day(validity.day)
    copies = _list_copies(decision, before, valid_until, context.day)
    review_on, conflict = _find_review(decision, before, achieved, validity, context)
    if decision.certification and decision.verdict != "older" and _is_day_in_doubt(achieved, context):
        conflict = conflict or (ConflictCode.EARLIER_CERTIFICATION_DATE, _describe_certification_day(achieved))
    provenance = Provenance(
        is_copy=achieved.is_copy,
        conflict=conflict,
        review_on=review_on,
        copies=copies,
        retired=_find_retired(decision, copies, achieved, context) if before else (),
        basis=achieved.basis,
        valid_until=valid_until if valid_until != decision.expires_on else "",
    )
    return replace(decision, provenance=provenance)


def choose_evidence_keys(decisions: Sequence[Decision], achieved: Achievement) -> list[str]:
    """Return the keys of the decisions that may be evidence: those whose item is in the LMS, or else the first.

    Evidence names the competence and not a certification, so a second item would only repeat the first.
    """
    wanted = [decision.key for decision in decisions if decision.verdict == "evidence"]
    if not wanted:
        return []
    kept = (decision.key for decision in decisions if decision.verdict not in _REPLACING_EVIDENCE)
    return [key for key in kept if has_written_evidence(achieved, key)] or wanted[:1]


def has_written_evidence(achieved: Achievement, key: str) -> bool:
    """Whether an earlier decision put this version of an achievement in the LMS as evidence, and left it there."""
    earlier = achieved.previous.get(key)
    item = TrainingCopy("", achieved.day.isoformat())
    if earlier is None or item in earlier.provenance.retired:
        return False
    competence_id = achieved.definition.competence_id
    return any((copy.reference, copy.competence_id) == (item, competence_id) for copy in earlier.provenance.copies)


def _is_day_in_doubt(achieved: Achievement, context: PersonContext) -> bool:
    """Whether it counts from its Certification Date unasked, and would be valid by its Date From."""
    element, catalogue = achieved.element, context.catalogue
    if element.date_from is None or element.date_from == achieved.day or catalogue.mapping_set.dates.achieved:
        return False
    until = element.date_to or catalogue.esr_expiry(achieved.definition, element.date_from).day
    return until is None or until >= context.day


def _list_copies(decision: Decision, before: Decision | None, valid_until: str, today: date) -> tuple[LmsCopy, ...]:
    """Return the copies written before, and the one that this decision writes."""
    copies = before.provenance.copies if before else ()
    if copies and today != date.min:  # outbound holds a future date back, so a mistyped one was never written
        copies = tuple(copy for copy in copies if copy.day <= today.isoformat() or copy.day == decision.achieved_on)
    if decision.verdict not in ("certification", "evidence"):
        return copies
    name = decision.certification if decision.verdict == "certification" else ""
    new = LmsCopy(name, decision.achieved_on, decision.competence_id, valid_until)
    if any((copy.reference, copy.competence_id) == (new.reference, new.competence_id) for copy in copies):
        return copies
    return (*copies, new)


def _find_review(
    decision: Decision, before: Decision | None, achieved: Achievement, validity: Expiry, context: PersonContext
) -> tuple[str, tuple[str, str] | None]:
    """Return the day on which to decide again without a new fact, and any conflict until then."""
    if decision.why == "taken_back" and not context.has_expired(validity):
        if context.lineage.was_sent_to_esr(decision.competence_id, achieved.element.misread_day):
            return "", (ConflictCode.STILL_IN_ESR, _describe_miswritten(achieved))
        review_on, conflict = _await_withdrawal(decision, before, achieved, context.day)
        if conflict and context.person.recalls.covers_echo(decision.competence_id, decision.achieved_on):
            conflict = (ConflictCode.STILL_IN_ESR, _describe_recalled_echo(achieved))
        return review_on, conflict
    if context.day != date.min and (achieved.day - context.day).days > MAX_WAIT_DAYS:
        plausible_on = achieved.day - timedelta(days=MAX_WAIT_DAYS)
        return plausible_on.isoformat(), (ConflictCode.IMPOSSIBLE_DATE, _describe_future_day(achieved))
    if achieved.element.date_to and achieved.find_written_expiry() and not context.has_expired(achieved.expiry):
        return (achieved.element.date_to + timedelta(days=1)).isoformat(), None
    return "", None


def mark_left_over(
    completion: Decision, statuses: Mapping[str, CertificationStatus], context: PersonContext
) -> Decision:
    """Mark a copy that no achievement stands behind any more. The LMS may still count it."""
    provenance = completion.provenance
    if (
        not provenance.is_copy
        or date.fromisoformat(provenance.day) in statuses.get(completion.certification, NO_STATUS).days
    ):
        return completion
    name = completion.certification
    rows = [row for row in context.catalogue.list_rows(name) if row.to_lms or not row.settled]
    if not (rows or context.lineage.was_copied_to(name)):
        return completion  # it was written under another ID number, which has been edited since
    return replace(completion, provenance=replace(provenance, is_left_over=True))


def _describe_recalled_echo(achieved: Achievement) -> str:
    return (
        f"The completion on {achieved.day} was recalled, but ESR still has it "
        f"(element {achieved.element.competency_element_id}). It does not count for compliance. Delete it in ESR."
    )


def _describe_miswritten(achieved: Achievement) -> str:
    return (
        f"The completion on {achieved.element.misread_day} was written with a wrong profile, so ESR has it on "
        f"{achieved.day} (element {achieved.element.competency_element_id}). That day does not count for compliance. "
        "Correct its dates in ESR."
    )


def _describe_future_day(achieved: Achievement) -> str:
    return (
        f"ESR's achievement (element {achieved.element.competency_element_id}) is dated {achieved.day}, in the future. "
        "Until then it does not count and is not written to the LMS. Correct its Date From in ESR."
    )


def _describe_certification_day(achieved: Achievement) -> str:
    return (
        f"ESR's achievement counts from its Certification Date, {achieved.day}, which is before its Date From, "
        f"{achieved.element.date_from}. Correct it in ESR or, to choose for all such records, set 'dates.achieved' in "
        "the mappings to certification-date or date-from."
    )


def _leave_out_history(copies: tuple[LmsCopy, ...], achieved: Achievement) -> tuple[LmsCopy, ...]:
    """Return the copies, except those of earlier training that ESR has renewed in place. That stays in the LMS."""
    if not achieved.element.renews_in_place:
        return copies
    return tuple(
        copy
        for copy in copies
        if copy.competence_id != achieved.definition.competence_id
        or copy.day == achieved.element.misread_day
        or (achieved.day - date.fromisoformat(copy.day)).days <= MIN_RENEWAL_DAYS
    )


def _find_retired(
    decision: Decision, copies: tuple[LmsCopy, ...], achieved: Achievement, context: PersonContext
) -> tuple[TrainingCopy, ...]:
    """Return the copies that must leave the LMS. A day on which the LMS has a completion of its own stays."""
    current = _leave_out_history(copies, achieved)
    wrong = {copy for copy in current if _is_wrong(copy, decision)}
    if context.person.recalls.rulings:
        wrong |= {copy for copy in copies if _is_recalled(copy, achieved, context)}
    if not wrong:
        return ()
    retired = {copy.reference for copy in wrong} - {copy.reference for copy in current if copy not in wrong}
    own = {
        TrainingCopy(record.completion.certification_idnumber, record.day.isoformat())
        for record in context.own_completions
    }
    return tuple(sorted(retired - own))


def _is_recalled(copy: LmsCopy, achieved: Achievement, context: PersonContext) -> bool:
    recalls, element_id = context.person.recalls, achieved.element.competency_element_id
    if achieved.is_outdated_copy and recalls.covers_echo(copy.competence_id, copy.day):
        return True
    return recalls.covers_achievement(element_id, copy.competence_id, copy.day, copy.certification)


def _is_wrong(copy: LmsCopy, decision: Decision) -> bool:
    if (copy.day, copy.competence_id) != (decision.achieved_on, decision.competence_id) or decision.why == "taken_back":
        return True
    return not copy.certification and decision.verdict in _REPLACING_EVIDENCE


def _await_withdrawal(
    decision: Decision, before: Decision | None, achieved: Achievement, day: date
) -> tuple[str, tuple[str, str] | None]:
    """Return the day to check again whether ESR still shows removed training, or the conflict if the time is up."""
    earlier = before.provenance if before is not None and before.why == "taken_back" else NO_PROVENANCE
    if achieved.is_copy and not earlier.conflict:
        deadline = earlier.review_on or (day + timedelta(days=WITHDRAWAL_GRACE_DAYS)).isoformat()
        if day.isoformat() < deadline:
            return deadline, None
    message = (
        f"The completion on {decision.completed_at} was removed or re-dated in the LMS, but ESR still has it "
        f"(element {achieved.element.competency_element_id}). It does not count for compliance. Delete it in ESR, or "
        "enter it in the LMS again."
    )
    return "", (ConflictCode.STILL_IN_ESR, message)
