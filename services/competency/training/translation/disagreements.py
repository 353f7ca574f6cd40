"""Finds the certifications for which ESR and the LMS disagree about whether a person is valid today. No I/O.

Each side calculates its own expiry, so they can disagree although both have the same training.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from datetime import date, timedelta
from typing import Final

from msgspec.structs import replace

from services.competency.training.translation.achievements import Achievement
from services.competency.training.translation.certification_status import CertificationStatus
from services.competency.training.translation.decision import Decision
from services.competency.training.translation.lms_records import LmsRecords
from shared.events import ConflictCode

_ESRS_RECORD: Final = "ESR's record"
_OWN_PERIOD: Final = "its mapping's own period"


def flag_disagreements(
    decisions: Iterable[Decision],
    achievements: Iterable[Achievement],
    lms: LmsRecords,
    statuses: Mapping[str, CertificationStatus],
    today: date,
) -> Iterator[Decision]:
    """Yield the decisions that get a conflict, or a day on which to look again.

    Someone who is not assigned is left out, because the LMS neither counts nor reminds them.
    """
    by_certification = defaultdict(list)
    for decision in decisions:
        status = statuses.get(decision.certification)
        if status and status.row and status.is_assigned:
            by_certification[decision.certification].append(decision)
    with_own_period = {row.certification for item in achievements for row in item.rows if row.has_own_period}
    for name, related in by_certification.items():
        in_esr = [decision for decision in related if _counts_in_esr(decision, today)]
        if not in_esr or any(decision.provenance.conflict for decision in related):  # that would name the cause
            continue
        last_days = {item.key: _get_last_day(item, has_own_period=name in with_own_period) for item in in_esr}
        longest = max(in_esr, key=lambda item: (last_days[item.key], item.key))
        esr_until = last_days[longest.key]
        lms_until = _find_last_day_in_lms(statuses[name], today)
        if lms_until is None or lms_until == esr_until:
            continue
        if _is_settled(in_esr, statuses[name], _list_shown_days(name, lms)):
            is_own = name in with_own_period and longest.valid_until != longest.expires_on
            yield _compare(longest, esr_until, lms_until, today, _OWN_PERIOD if is_own else _ESRS_RECORD)


def _counts_in_esr(decision: Decision, today: date) -> bool:
    if decision.source != "esr" or decision.achieved_on > today.isoformat():
        return False
    if decision.verdict in ("certification", "mirror"):
        return not decision.why
    return decision.why in ("run_out", "window_open", "newer_in_lms", "newer_in_esr")


def _get_last_day(decision: Decision, *, has_own_period: bool) -> date:
    """Return the last valid day by ESR's record. A trust that states its own period means to differ from ESR."""
    last_day = decision.valid_until if has_own_period else decision.expires_on
    return date.fromisoformat(last_day) if last_day else date.max


def _find_last_day_in_lms(status: CertificationStatus, today: date) -> date | None:
    """Return the last valid day by the LMS's record, or None if it does not say."""
    if status.certified and status.row:
        return status.row.expires_on
    # Totara expires a certification during its last day.
    return today if status.due_on == today else date.min


def _list_shown_days(certification: str, lms: LmsRecords) -> set[date]:
    completions = [row.completion for _, row in lms.rows if row.certification_idnumber == certification]
    return {completion.day for completion in completions if completion and completion.has_day}


def _is_settled(in_esr: Sequence[Decision], status: CertificationStatus, shown_days: Collection[date]) -> bool:
    """Whether the newest training has got as far as it will. What is on its way, or was lost, is tracked elsewhere."""
    if status.newest and status.newest > max(map(_get_day, in_esr)):
        return False
    written = [_get_day(decision) for decision in in_esr if decision.verdict in ("certification", "mirror")]
    return not written or (max(written) in status.days and max(written) in shown_days)


def _get_day(decision: Decision) -> date:
    return date.fromisoformat(decision.completed_at or decision.achieved_on)


def _compare(decision: Decision, esr_until: date, lms_until: date, today: date, source: str) -> Decision:
    provenance = decision.provenance
    reviews = [str(day + timedelta(days=1)) for day in (esr_until, lms_until) if today <= day < date.max]
    if provenance.review_on:
        reviews.append(provenance.review_on)
    provenance = replace(provenance, review_on=min(reviews, default=""))
    if (esr_until >= today) != (lms_until >= today):
        message = _describe(decision.achieved_on, esr_until, lms_until, source)
        provenance = replace(provenance, conflict=(ConflictCode.VALIDITY_DIFFERS, message))
    return replace(decision, provenance=provenance)


def _describe(achieved_on: str, esr_until: date, lms_until: date, source: str) -> str:
    last_day = max(esr_until, lms_until)
    period = "without an end" if last_day == date.max else f"until {last_day}"
    if esr_until > lms_until:
        difference = f"is valid {period} by {source}, but the LMS asks the person to do it again"
    else:
        difference = f"expired on {esr_until} by {source}, but the LMS shows the person as certified {period}"
    return f"The training on {achieved_on} {difference}. Correct the expiry on the side that is wrong, or accept it."
