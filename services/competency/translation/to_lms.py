"""Translates ESR achievements into LMS certifications if mapped and accepted, otherwise evidence. No I/O.

Nothing is written if the LMS already has it, has something newer, or would be harmed: Totara certifies an expired
upload and expires it again within the hour, every night.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, timedelta

import msgspec
from msgspec.structs import replace

from services.competency.renewal.esr_expiry import Expiry
from services.competency.translation.acceptance import determine_origin
from services.competency.translation.catalogue import Catalogue, Definition
from services.competency.translation.certification_status import NO_STATUS, CertificationStatus
from services.competency.translation.decision import Decision, PersonState, Verdict
from services.competency.translation.prediction import expiry_mismatch_warnings, predict_upload
from services.competency.translation.training_records import Element
from shared.facts import Fact
from shared.lms.files.plausible import is_in_future


@dataclass(frozen=True, slots=True)
class PersonContext:
    """The context for deciding on a person's achievements. ``day`` is the business day."""

    person: PersonState
    catalogue: Catalogue
    statuses: Mapping[str, CertificationStatus]
    day: date

    def is_plausible_date(self, day: date) -> bool:
        """Whether ``day`` is not in the future; future dates outrank nothing. ``date.min`` means no business day."""
        return self.day == date.min or not is_in_future(day, self.day)


class Achievement(msgspec.Struct, frozen=True, gc=False):
    """An ESR achievement with its definition and the certifications it is accepted for."""

    fact: Fact
    element: Element
    definition: Definition
    day: date
    expiry: Expiry
    mapped: bool
    accepted: Sequence[str]


def parse_achievement(fact: Fact, element: Element, context: PersonContext) -> Achievement | Decision:
    """Parse an element. Return a decision instead if it is a requirement or has an unknown person or competence."""
    key, day = element.competency_element_id, element.date_from
    if not element.achieved or day is None:
        return Decision("esr", key, "requirement", fact.version)
    if not context.person.state:
        return Decision("esr", key, "parked_person", fact.version)
    definition = context.catalogue.find(element.competence_id, element.competency_name)
    if definition is None:
        need = element.competence_id or element.competency_name
        return Decision("esr", key, "parked_competence", fact.version, need=need)
    rows = context.catalogue.certifications_for(definition, day)
    origin = determine_origin(day, element.last_update, context.person.state, context.person.hire_date)
    accepted = [row.certification for row in rows if origin.meets(context.catalogue.acceptance_for(row, definition))]
    expiry = Expiry(element.date_to, f"ESR shows {element.date_to}") if element.date_to else (
        context.catalogue.esr_expiry(definition, day)
    )  # fmt: skip
    return Achievement(fact, element, definition, day, expiry, bool(rows), accepted)


def decide_achievement(
    achieved: Achievement, context: PersonContext, newest: Mapping[str, date], previous: Mapping[str, Decision]
) -> list[Decision]:
    """Decide on an achievement, given ESR's newest date by certification and the previous decisions by key."""
    key = achieved.element.competency_element_id
    base = Decision(
        "esr",
        key,
        "evidence",
        achieved.fact.version,
        competence_id=achieved.definition.competence_id,
        competence_name=achieved.definition.competence_name,
        achieved_on=achieved.day.isoformat(),
        expires_on=achieved.expiry.day.isoformat() if achieved.expiry.day else "",
        reason=achieved.expiry.reason,
    )
    if not achieved.accepted:
        why = (
            ("not_accepted", "the trust does not accept it")
            if achieved.mapped
            else ("unmapped", "no mapping covers it")
        )
        return [replace(base, why=why[0], reason=f"{why[1]}; {base.reason}")]
    keys = _certification_keys(key, achieved.accepted, previous)
    return [
        _decide_certification(base, achieved, name, keys[name], context, newest, previous) for name in achieved.accepted
    ]


def _certification_keys(
    element: str, certifications: Sequence[str], previous: Mapping[str, Decision]
) -> dict[str, str]:
    """Return the existing or new decision key for each of an achievement's certifications.

    The first uses the element's own ID if that is free, so one-to-one mappings keep their keys.
    """
    keys = {
        decision.certification: key for key, decision in previous.items() if decision.certification in certifications
    }
    for certification in certifications:
        if certification not in keys:
            keys[certification] = f"{element}|{certification}" if element in keys.values() else element
    return keys


def _decide_certification(
    base: Decision,
    achieved: Achievement,
    name: str,
    key: str,
    context: PersonContext,
    newest: Mapping[str, date],
    previous: Mapping[str, Decision],
) -> Decision:
    decision, before = replace(base, key=key, certification=name), previous.get(key)
    if before is not None and _is_already_decided(before, decision):
        return replace(
            decision, verdict=before.verdict, why=before.why, completed_at=before.completed_at, due_on=before.due_on,
            reason=before.reason, warnings=before.warnings,
        )  # fmt: skip
    status = context.statuses.get(name, NO_STATUS)
    if withdrawn_on := _matching_day(achieved.day, status.withdrawn_days, context):
        # ESR shows a completion until it processes the withdrawal. That must not recreate it in the LMS.
        reason = f"the LMS has withdrawn its completion on {withdrawn_on}"
        return replace(
            decision, verdict="mirror", why="taken_back", completed_at=withdrawn_on.isoformat(), reason=reason
        )
    if matching_day := _matching_day(achieved.day, status.days, context):
        reason, mismatches = (
            f"the LMS already has a completion on {matching_day}",
            expiry_mismatch_warnings(achieved.expiry, status.expiry_of(matching_day)),
        )
        return replace(
            decision, verdict="mirror", completed_at=matching_day.isoformat(), reason=reason, warnings=mismatches
        )
    verdict, why, reason = _choose_verdict(achieved, status, newest.get(name), context)
    if verdict != "certification":
        return replace(decision, verdict=verdict, why=why, reason=reason)
    prediction = predict_upload(achieved.day, achieved.expiry, status, context.catalogue.renewal_for(name), context.day)
    if prediction.loss_code:
        return replace(decision, verdict="evidence", why=prediction.loss_code, reason=prediction.reason)
    due = status.due_on.isoformat() if status.due_on else ""
    return replace(decision, verdict="certification", due_on=due, warnings=prediction.warnings)


def _is_already_decided(before: Decision, decision: Decision) -> bool:
    """Whether this was already sent to, or found in, the LMS, in which case the decision is final.

    An expired achievement is reconsidered if ESR corrects its expiry.
    """
    if (before.certification, before.achieved_on) != (decision.certification, decision.achieved_on):
        return False
    run_out = before.why in ("run_out", "window_open") and before.expires_on == decision.expires_on
    return run_out or before.verdict in ("certification", "mirror")


def _matching_day(day: date, days: Iterable[date], context: PersonContext) -> date | None:
    """Return the date of a completion close enough to ``day`` to be the same training, or None."""
    tolerance = timedelta(days=context.catalogue.mapping_set.dates.same_within_days)
    return max((other for other in days if abs(other - day) <= tolerance), default=None)


def _choose_verdict(
    achieved: Achievement, status: CertificationStatus, newest_in_esr: date | None, context: PersonContext
) -> tuple[Verdict, str, str]:
    """Return the verdict, code and reason, before checking for expiry."""
    dates = context.catalogue.mapping_set.dates
    if dates.when_they_differ == "lms" and status.certified:
        return "older", "kept_by_lms", "the person is certified in the LMS, and the LMS date takes precedence"
    newest_in_lms = max(filter(context.is_plausible_date, status.days), default=date.min)
    if newest_in_lms > achieved.day:
        return "older", "newer_in_lms", f"the LMS has a newer completion on {newest_in_lms}"
    if newest_in_esr is not None and newest_in_esr > achieved.day:
        return "older", "newer_in_esr", f"ESR has a newer achievement on {newest_in_esr}"
    return "certification", "", ""
