"""Translates ESR achievements into LMS certifications if mapped and accepted, otherwise evidence. No I/O.

Nothing is written if the LMS already has it, has something newer, or would be harmed: Totara certifies an expired
upload and expires it again within the hour, every night.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from datetime import date, timedelta

from msgspec.structs import replace

from services.competency.training.renewal.esr_expiry import Expiry
from services.competency.training.renewal.periods import format_optional_day
from services.competency.training.renewal.renewal_warnings import RenewalCode
from services.competency.training.translation.achievements import Achievement, PersonContext
from services.competency.training.translation.certification_status import NO_STATUS, CertificationStatus
from services.competency.training.translation.copies import (
    choose_evidence_keys,
    has_written_evidence,
    record_provenance,
)
from services.competency.training.translation.decision import OTHER_LEVEL, Decision, Verdict
from services.competency.training.translation.prediction import expiry_mismatch_warnings, predict_upload
from services.competency.training.translation.recall_rulings import RECALLED
from services.competency.training.translation.validity import determine_validity, find_expiry_warnings
from shared.config.mappings import MappingRow


@dataclass(frozen=True, slots=True)
class CertificationContext:
    """What the LMS and ESR hold for each of a person's certifications."""

    statuses: Mapping[str, CertificationStatus]
    newest_in_esr: Mapping[str, date]
    newest_valid_in_esr: Mapping[str, date]


def decide_achievement(achieved: Achievement, context: PersonContext, others: CertificationContext) -> list[Decision]:
    """Return one decision for each certification that accepts an achievement, or else one for its evidence.

    If its certifications all stand for another level, it has both.
    """
    element_id = achieved.element.competency_element_id
    base = Decision(
        "esr",
        element_id,
        "evidence",
        achieved.fact.version,
        competence_id=achieved.definition.competence_id,
        competence_name=achieved.definition.competence_name,
        achieved_on=achieved.day.isoformat(),
        expires_on=format_optional_day(achieved.expiry.day),
        reason=achieved.expiry.reason,
    )
    keeps_evidence = _needs_own_evidence(achieved, context)
    keys = _certification_keys(achieved, is_reserved=keeps_evidence)
    chosen: list[Decision] = []
    for row, validity in achieved.accepted:
        decision = replace(base, key=keys[row.certification], certification=row.certification, reason=validity.reason)
        chosen.append(_decide_certification(decision, achieved, validity, context, others))
    evidence_keys = () if keeps_evidence else choose_evidence_keys(chosen, achieved)
    decided: list[Decision] = []
    for choice, (row, validity) in zip(chosen, achieved.accepted, strict=True):
        repeats_evidence = choice.verdict == "evidence" and choice.key not in evidence_keys
        decision = replace(choice, verdict="older") if repeats_evidence else choice
        decided.append(_finish(decision, achieved, row, validity, context))
    if keeps_evidence or not decided:
        validity = determine_validity(achieved.day, achieved.expiry, achieved.definition, None, context.catalogue)
        if keeps_evidence:
            key = f"{element_id}|" if element_id in keys.values() else element_id
            decision = replace(
                base, key=key, why=OTHER_LEVEL, reason=f"no certification shows its level; {validity.reason}"
            )
        else:
            decision = _decide_unmapped(replace(base, reason=validity.reason), achieved, context)
        decided.append(_finish(decision, achieved, None, validity, context))
    for key, earlier in achieved.previous.items():
        # A copy that has lost its mapping stays in the LMS, and corrections must still reach it.
        if earlier.provenance.copies and all(decision.key != key for decision in decided):
            unmapped = replace(base, key=key, verdict="older", why="no_longer_mapped", reason="its mapping has ended")
            decided.append(record_provenance(unmapped, achieved, achieved.expiry, context))
    return decided


def _needs_own_evidence(achieved: Achievement, context: PersonContext) -> bool:
    """ESR's copy of a completion needs none, because the LMS has the original."""
    if achieved.is_copy or not achieved.accepted:
        return False
    return all(context.catalogue.shows_other_level(row, achieved.definition) for row, _ in achieved.accepted)


def _finish(
    decision: Decision, achieved: Achievement, row: MappingRow | None, validity: Expiry, context: PersonContext
) -> Decision:
    is_reversed = achieved.expiry.day is not None and achieved.expiry.day < achieved.day
    if (is_reversed or validity is not achieved.expiry) and not achieved.is_copy:
        warnings = find_expiry_warnings(
            achieved.day, achieved.expiry, achieved.definition, row, context.catalogue, from_lms=False
        )
        decision = replace(decision, warnings=(*decision.warnings, *warnings))
    if achieved.has_two_days and context.catalogue.mapping_set.dates.achieved != "certification-date":
        element = achieved.element
        dates = f"Certification Date is {element.earlier_certification_day}, and Date From is {element.date_from}"
        warning = f"{RenewalCode.CERTIFIED_EARLIER} {dates}. {achieved.day} counts."
        decision = replace(decision, warnings=(*decision.warnings, warning))
    return record_provenance(decision, achieved, validity, context)


def _certification_keys(achieved: Achievement, *, is_reserved: bool) -> dict[str, str]:
    """Return the existing or new decision key for each of an achievement's certifications.

    The first uses the element's own ID if that is free and not reserved for evidence, so one-to-one mappings keep
    their keys. If that ID's mapping ends, a certification that has no copy takes it over with its evidence.
    """
    element, previous = achieved.element.competency_element_id, achieved.previous
    certifications = [row.certification for row, _ in achieved.accepted]
    keys: dict[str, str] = {}
    for key, decision in previous.items():
        if decision.certification in certifications and keys.get(decision.certification) != element:
            keys[decision.certification] = key
    for certification in certifications:
        if certification not in keys:
            own_key = f"{element}|{certification}"
            is_taken = is_reserved or element in keys.values()
            keys[certification] = own_key if is_taken or own_key in previous else element
    if not is_reserved and element not in keys.values() and has_written_evidence(achieved, element):
        for certification, key in keys.items():
            if key in previous and not previous[key].provenance.copies and previous[key].verdict != "mirror":
                return keys | {certification: element}
    return keys


def _decide_unmapped(decision: Decision, achieved: Achievement, context: PersonContext) -> Decision:
    if achieved.is_recalled:
        return replace(decision, verdict="older", why=RECALLED, reason="it was recalled")
    if achieved.is_outdated_copy:
        return _as_taken_back(decision, achieved.day)
    if achieved.is_copy:
        reason = "the bridge sent it to ESR from the LMS"
        return replace(decision, verdict="mirror", completed_at=decision.achieved_on, reason=reason)
    if achieved.rows:
        return replace(decision, why="not_accepted", reason=f"the trust does not accept it; {decision.reason}")
    if context.catalogue.list_unconfirmed(decision.competence_id, achieved.day):
        return replace(decision, verdict="older", why="unconfirmed", reason="its mapping waits to be confirmed")
    return replace(decision, why="unmapped", reason=f"no mapping covers it; {decision.reason}")


def _decide_certification(
    decision: Decision, achieved: Achievement, validity: Expiry, context: PersonContext, others: CertificationContext
) -> Decision:
    name, before = decision.certification, achieved.previous.get(decision.key)
    status = others.statuses.get(name, NO_STATUS)
    was_published = before is not None and any(
        (copy.certification, copy.day) == (name, decision.achieved_on) for copy in before.provenance.copies
    )
    mirror = _find_mirror(decision, achieved, status, context, was_published=was_published)
    if mirror:
        return mirror
    verdict, why, reason = _choose_verdict(achieved, validity, status, context, others, name)
    if _is_ended(decision, achieved, before, context, is_renewed=why.startswith("newer")):
        return replace(decision, verdict="older", why="ended", reason=f"ESR ended it early, on {decision.expires_on}")
    is_shown = was_published and achieved.day in status.days
    # An account that existed before the bridge is read after the first decision, but before anything is written.
    reports_copies = context.catalogue.listed is not None and status.row is not None
    is_overtaken = reports_copies and not is_shown and why in ("kept_by_lms", "newer_in_lms")
    awaits_assignment = context.catalogue.mapping_set.unassigned == "evidence" and not (status.is_assigned or is_shown)
    # The setting may change while a plan is reviewed. Someone who was unassigned later keeps their history.
    is_overtaken |= awaits_assignment and not status.reported
    if before is not None and _is_final(before, decision, validity) and not is_overtaken:
        lms_expiry = status.expiry_of(achieved.day) if is_shown else None
        return _repeat(before, decision, achieved.expiry, lms_expiry)
    if verdict == "certification" and awaits_assignment:
        verdict, why, reason = "evidence", "not_assigned", "the person is not assigned to the certification"
    if verdict != "certification":
        return replace(decision, verdict=verdict, why=why, reason=reason)
    if is_shown:
        warnings = expiry_mismatch_warnings(achieved.expiry, status.expiry_of(achieved.day))
        return replace(decision, verdict="certification", warnings=warnings)
    return _decide_new_copy(decision, achieved, validity, status, context)


def _decide_new_copy(
    decision: Decision, achieved: Achievement, validity: Expiry, status: CertificationStatus, context: PersonContext
) -> Decision:
    renewal = context.catalogue.renewal_for(decision.certification)
    prediction = predict_upload(achieved.day, achieved.expiry, validity, status, renewal, context.day)
    if prediction.loss_code:
        return replace(decision, verdict="evidence", why=prediction.loss_code, reason=prediction.reason)
    due = format_optional_day(status.due_on)
    return replace(decision, verdict="certification", due_on=due, warnings=prediction.warnings)


def _find_mirror(
    decision: Decision,
    achieved: Achievement,
    status: CertificationStatus,
    context: PersonContext,
    *,
    was_published: bool,
) -> Decision | None:
    """Return the decision if the LMS has, or has removed, the same training. Its own copy does not count."""
    if achieved.is_outdated_copy:
        return _as_taken_back(decision, achieved.day)
    if achieved.is_copy and (decision.competence_id, achieved.day) in context.shared_days:
        reason = "the bridge sent it to ESR from another of the person's records"
        return replace(decision, verdict="mirror", completed_at=decision.achieved_on, reason=reason)
    other_days = status.own_days if was_published else status.days
    day = _matching_day(achieved.day, other_days, context)
    if day:
        return replace(
            decision,
            verdict="mirror",
            completed_at=day.isoformat(),
            reason=f"the LMS already has a completion on {day}",
            warnings=expiry_mismatch_warnings(achieved.expiry, status.expiry_of(day)),
        )
    withdrawn_on = _matching_day(achieved.day, status.withdrawn_days, context)
    if withdrawn_on is None or (was_published and withdrawn_on != achieved.day):
        return None
    before = achieved.previous.get(decision.key)
    was_mirror = before is not None and before.verdict == "mirror"
    if context.lineage.is_disputed_by_removal(decision.certification, withdrawn_on.isoformat(), was_mirror=was_mirror):
        return _as_taken_back(decision, withdrawn_on)
    return None


def _as_taken_back(decision: Decision, day: date) -> Decision:
    """Return the decision for training that the LMS has withdrawn.

    ESR shows a completion until it processes the withdrawal or correction. That must not recreate it in the LMS.
    """
    reason = f"the LMS has withdrawn its completion on {day}"
    return replace(decision, verdict="mirror", why="taken_back", completed_at=day.isoformat(), reason=reason)


def _is_ended(
    decision: Decision, achieved: Achievement, before: Decision | None, context: PersonContext, *, is_renewed: bool
) -> bool:
    """Whether ESR has brought the expiry forward to a day that has passed, while the LMS's copy is still valid.

    ESR also ends a record when it is renewed. Its copy is then history, and stays.
    """
    if before is None or not context.has_expired(achieved.expiry):
        return False
    if (before.why, before.achieved_on, before.expires_on) == ("ended", decision.achieved_on, decision.expires_on):
        return True
    return achieved.find_written_expiry() >= context.day.isoformat() and not is_renewed


def _is_final(before: Decision, decision: Decision, validity: Expiry) -> bool:
    """Whether this was already published for the LMS. An expired achievement is reconsidered if its expiry changes."""
    if (before.certification, before.achieved_on) != (decision.certification, decision.achieved_on):
        return False
    if before.verdict == "evidence" and before.why in ("run_out", "window_open"):
        valid_until = format_optional_day(validity.day)
        is_extended = bool(before.valid_until) and (not valid_until or valid_until > before.valid_until)
        return before.expires_on == decision.expires_on and not is_extended
    return before.verdict == "certification"


def _repeat(before: Decision, decision: Decision, esr_expiry: Expiry, lms_expiry: date | None) -> Decision:
    """Return the earlier decision. The expiry that the LMS shows replaces the predicted one in its warnings."""
    outdated: tuple[str, ...] = (
        RenewalCode.EXCEEDS_PERIOD,
        RenewalCode.ENDS_BEFORE_START,
        RenewalCode.CERTIFIED_EARLIER,
    )
    if lms_expiry:
        outdated += (RenewalCode.DATES_DIFFER,)
    warnings = [warning for warning in before.warnings if not warning.startswith(outdated)]
    return replace(
        decision,
        verdict=before.verdict,
        why=before.why,
        due_on=before.due_on,
        reason=before.reason if before.why else decision.reason,
        warnings=(*expiry_mismatch_warnings(esr_expiry, lms_expiry), *warnings),
    )


def _matching_day(day: date, days: Collection[date], context: PersonContext) -> date | None:
    """Return the date of a completion close enough to ``day`` to be the same training, or None."""
    if not days:
        return None
    tolerance = timedelta(days=context.catalogue.mapping_set.dates.same_within_days)
    return max((other for other in days if abs(other - day) <= tolerance), default=None)


def _choose_verdict(
    achieved: Achievement,
    validity: Expiry,
    status: CertificationStatus,
    context: PersonContext,
    others: CertificationContext,
    name: str,
) -> tuple[Verdict, str, str]:
    """Return the verdict, code and reason, before checking for expiry."""
    if context.catalogue.mapping_set.dates.when_they_differ == "lms" and status.is_certified_without(achieved.day):
        return "older", "kept_by_lms", "the person is certified in the LMS, and the LMS date takes precedence"
    newest_in_lms = max(filter(context.is_plausible_date, status.days), default=date.min)
    if newest_in_lms > achieved.day:
        return "older", "newer_in_lms", f"the LMS has a newer completion on {newest_in_lms}"
    # Newer training that ESR has ended does not displace older training that is still valid.
    rivals = others.newest_in_esr if context.has_expired(validity) else others.newest_valid_in_esr
    newest_in_esr = rivals.get(name)
    if newest_in_esr is not None and newest_in_esr > achieved.day:
        return "older", "newer_in_esr", f"ESR has a newer achievement on {newest_in_esr}"
    return "certification", "", ""
