"""Whether the LMS shows an employee as valid for as long as ESR's training says."""

from collections import Counter
from collections.abc import Iterator, Mapping
from datetime import date, timedelta
from typing import Final, NamedTuple

from msgspec.structs import replace

from services.outbound.model.drift import ExpectedTraining, PersonRecords
from services.outbound.model.outcomes import Miss, PersonFacts, SiteFacts, UnlinkedAccounts, Verdict
from services.outbound.rules.outcomes.fates import count_achievements
from shared.contracts.attention.fates import Fate
from shared.contracts.attention.issues import IssueKind
from shared.contracts.attention.outcomes import ON_ITS_WAY, MissReason, Outcome
from shared.events import ConflictCode, LmsCompletion
from shared.events.fates import FateRule, TrainingGap
from shared.lms.writer_port import ObservedTraining

_VALIDITY_CONFLICTS: Final = (ConflictCode.VALIDITY_DIFFERS, ConflictCode.NOT_CURRENT)

_NEVER: Final = date.max.isoformat()

_RETURN_TIME: Final = timedelta(days=5)
"""A pass has been sent to ESR and has come back within this time, even over a weekend."""

_Training = ExpectedTraining | LmsCompletion


class _Fault(NamedTuple):
    reason: MissReason
    certification: str
    completed_on: str


def judge_esr_training(facts: PersonFacts, site: SiteFacts) -> Verdict | None:
    """Judge an employee who has valid training, or whom the LMS wrongly shows as valid."""
    if facts.row.person.state != "employee":
        return None
    if facts.unlinked and not facts.records.observed_account:
        return _judge_unlinked(facts, facts.unlinked, site)
    records = facts.records
    valid = _list_valid(records, site)
    shown = find_newest_shown(records)
    faults = list(_compare_valid(valid, shown))
    faults += _find_removed(records, valid, shown, site.iso_day)
    rejected = list(_find_rejected(records, valid, shown, site.iso_day))
    faults += rejected
    repaired = {repair.reference for repair in facts.repairs}
    for conflict in records.conflicts:
        if conflict.code in _VALIDITY_CONFLICTS and conflict.certification not in repaired:
            faults.append(_Fault(MissReason.WRONG_VALIDITY, conflict.certification, conflict.achieved_on))
    waived = {own.certification for own in records.completions if own.is_rejected_waiver}  # a repair takes those out
    misses: dict[str, Miss] = {}
    for fault in faults:
        is_unneeded = fault.reason is MissReason.NOT_IN_LMS and fault.certification in records.coverage.parallel
        if is_unneeded or fault.certification in records.coverage.deleted:
            continue
        due = date.fromisoformat(fault.completed_on or site.iso_day)
        miss = Miss(facts.row.person_id, Outcome.ESR_TRAINING_COUNTS, fault.reason, due, site.now, fault.certification)
        if fault in rejected and fault.certification not in waived:
            miss = replace(miss, cause=IssueKind.REJECTION_UNCORRECTED, is_ordinary=True)
        misses.setdefault(fault.certification, miss)
    misses = _find_repeats(facts, site) | misses
    fates = count_achievements(facts, site, misses)
    is_verified = FateRule.UNKNOWN not in fates or not records.coverage.deleted
    is_verified &= FateRule.PARKED not in fates
    is_verified &= not any(gap.is_doubtful for gap in _list_gaps(facts, site))
    is_judged = bool(valid or misses) or not is_verified
    if not (is_judged or fates):
        return None
    return Verdict(Outcome.ESR_TRAINING_COUNTS, None, list(misses.values()), is_verified, is_judged, fates)


def _judge_unlinked(facts: PersonFacts, unlinked: UnlinkedAccounts, site: SiteFacts) -> Verdict | None:
    """Training is a miss only if no offered account can have it, in any course. The rest is not verified."""
    records = replace(facts.records, observed_training=list(unlinked.training))
    facts = facts._replace(records=records, unlinked=None)
    verdict = judge_esr_training(facts, site)
    if verdict is None:
        return None
    # A successor's passes are not listed while it has no ID number.
    is_unread = unlinked.has_unread_training or (unlinked.is_in_use and site.has_catalogue_misses)
    misses = [] if is_unread else [miss for miss in verdict.misses if not _may_have_other_course(miss, records)]
    fates = count_achievements(facts, site, {miss.subject for miss in misses})
    fates += Counter({FateRule.UNKNOWN: fates.pop(Fate.COUNTS, 0)})
    return replace(verdict, misses=misses, is_verified=False, fates=fates)


def _may_have_other_course(miss: Miss, records: PersonRecords) -> bool:
    """Whether the account has a pass since then that may be in the same subject. Its assignments are not known."""
    elements = {item.key.partition("|")[0] for item in records.deliveries if item.certification == miss.subject}
    same_subject = {item.certification for item in records.deliveries if item.key.partition("|")[0] in elements}
    other_subjects = {item.certification for item in records.deliveries} - same_subject
    passed = {
        name for name, record in find_newest_shown(records).items() if record.completed_on >= miss.due.isoformat()
    }
    return bool(passed - other_subjects - {miss.subject})


def judge_unread_training(facts: PersonFacts, site: SiteFacts) -> Verdict | None:
    """Judge an employee whose training cannot be read. The LMS's reports may still show that they would repeat some."""
    misses = list(_find_repeats(facts, site).values()) if facts.row.person.state == "employee" else []
    return Verdict(Outcome.ESR_TRAINING_COUNTS, misses=misses) if misses else None


def _find_repeats(facts: PersonFacts, site: SiteFacts) -> dict[str, Miss]:
    certain = [gap for gap in _list_gaps(facts, site) if not gap.is_doubtful]
    return {gap.certification: _describe_gap(gap, facts, site) for gap in certain}


def _list_gaps(facts: PersonFacts, site: SiteFacts) -> list[TrainingGap]:
    gaps = [gap for gap in facts.records.coverage.gaps if not gap.is_for_esr]
    return [gap for gap in gaps if gap.day <= site.iso_day and site.is_valid(gap.until)]


def _describe_gap(gap: TrainingGap, facts: PersonFacts, site: SiteFacts) -> Miss:
    due = date.fromisoformat(gap.day)
    miss = Miss(
        facts.row.person_id, Outcome.ESR_TRAINING_COUNTS, MissReason.NOT_IN_LMS, due, site.now, gap.certification
    )
    if gap.entry:
        return replace(miss, cause=IssueKind.CATALOGUE_CHANGED, is_ordinary=True)
    since = min((earlier.since for earlier in facts.earlier_misses if earlier.key == miss.key), default=site.now)
    cause = ON_ITS_WAY if site.now - since < _RETURN_TIME else ""
    return replace(miss, reason=MissReason.NOT_CARRIED_OVER, cause=cause, is_ordinary=True)


def find_newest_shown(records: PersonRecords) -> dict[str, ObservedTraining]:
    """Return the latest completion that the LMS has of each certification."""
    newest: dict[str, ObservedTraining] = {}
    for record in records.observed_training:
        if record.kind == "certification" and not record.is_removed:
            other = newest.get(record.reference)
            if other is None or other.completed_on < record.completed_on:
                newest[record.reference] = record
    return newest


def _list_valid(records: PersonRecords, site: SiteFacts) -> list[_Training]:
    """Training that began in the LMS has no copy, so the completion itself stands for ESR's record."""
    training: list[_Training] = [
        item for item in records.deliveries if item.kind == "certification" and item.status != "ended"
    ]
    if site.has_own_completions:
        training += [own for own in records.completions if own.mapped]
    today = site.iso_day
    training = [item for item in training if item.certification not in records.coverage.deleted]
    return [item for item in training if item.completed_on <= today <= (item.expires_on or today)]


def _compare_valid(valid: list[_Training], shown: Mapping[str, ObservedTraining]) -> Iterator[_Fault]:
    for item in valid:
        record = shown.get(item.certification)
        if record is None or record.completed_on < item.completed_on:
            yield _Fault(MissReason.NOT_IN_LMS, item.certification, item.completed_on)
        elif record.origin == "bridge" and _has_other_dates(record, item, valid):
            yield _Fault(MissReason.WRONG_VALIDITY, item.certification, item.completed_on)


def _has_other_dates(record: ObservedTraining, item: _Training, valid: list[_Training]) -> bool:
    """Whether someone has moved the copy to a later day, or changed its expiry."""
    is_moved = record.replaces == item.completed_on
    has_other_expiry = record.completed_on == item.completed_on and not _is_same_training(record, item)
    if not (is_moved or has_other_expiry):
        return False
    return not any(_is_same_training(record, other) for other in valid)


def _is_same_training(record: ObservedTraining, item: _Training) -> bool:
    if record.reference != item.certification or record.completed_on != item.completed_on:
        return False
    return not item.expires_on or record.agrees_with(item.expires_on)


def _find_removed(
    records: PersonRecords, valid: list[_Training], shown: Mapping[str, ObservedTraining], today: str
) -> Iterator[_Fault]:
    for copy in records.left_over:
        record = shown.get(copy.certification)
        if record is None or record.completed_on != copy.completed_on or (copy.expires_on or today) < today:
            continue
        if not any(_is_same_training(record, item) for item in valid):
            yield _Fault(MissReason.STILL_VALID, copy.certification, copy.completed_on)


def _find_rejected(
    records: PersonRecords, valid: list[_Training], shown: Mapping[str, ObservedTraining], today: str
) -> Iterator[_Fault]:
    """Yield the rejected completions by which the LMS shows the person as valid for longer than they should be."""
    for own in records.completions:
        record = shown.get(own.certification)
        if own.hold != "rejected" or record is None or record.completed_on != own.completed_on:
            continue
        until = own.expires_on or _NEVER
        others = [item.expires_on or _NEVER for item in valid if item.certification == own.certification]
        if today <= until and max(others, default="") < until:
            yield _Fault(MissReason.STILL_VALID, own.certification, own.completed_on)
