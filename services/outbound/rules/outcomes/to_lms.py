"""Whether the LMS shows an employee as valid for as long as ESR's training says."""

from collections.abc import Iterator, Mapping
from datetime import date
from typing import Final, NamedTuple

from services.outbound.model.drift import ExpectedTraining, PersonRecords
from services.outbound.model.outcomes import Miss, PersonFacts, SiteFacts, Verdict
from shared.contracts.attention.outcomes import MissReason, Outcome
from shared.events import ConflictCode, LmsCompletion
from shared.lms.writer_port import ObservedTraining

_VALIDITY_CONFLICTS: Final = (ConflictCode.VALIDITY_DIFFERS, ConflictCode.NOT_CURRENT)

_Training = ExpectedTraining | LmsCompletion


class _Fault(NamedTuple):
    reason: MissReason
    certification: str
    completed_on: str


def judge_esr_training(facts: PersonFacts, site: SiteFacts) -> Verdict | None:
    """Judge an employee who has valid training, or whom the LMS wrongly shows as valid."""
    if facts.row.person.state != "employee":
        return None
    records = facts.records
    valid = _list_valid(records, site)
    shown = find_newest_shown(records)
    faults = list(_compare_valid(valid, shown))
    faults += _find_removed(records, valid, shown, site.iso_day)
    for conflict in records.conflicts:
        if conflict.code in _VALIDITY_CONFLICTS:
            faults.append(_Fault(MissReason.WRONG_VALIDITY, conflict.certification, conflict.achieved_on))
    if not (valid or faults):
        return None
    misses: dict[str, Miss] = {}
    for fault in faults:
        due = date.fromisoformat(fault.completed_on or site.iso_day)
        miss = Miss(facts.row.person_id, Outcome.ESR_TRAINING_COUNTS, fault.reason, due, site.now, fault.certification)
        misses.setdefault(fault.certification, miss)
    return Verdict(Outcome.ESR_TRAINING_COUNTS, misses=list(misses.values()))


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
    return not record.expires_on or item.expires_on in ("", record.expires_on)


def _find_removed(
    records: PersonRecords, valid: list[_Training], shown: Mapping[str, ObservedTraining], today: str
) -> Iterator[_Fault]:
    for copy in records.left_over:
        record = shown.get(copy.certification)
        if record is None or record.completed_on != copy.completed_on or (copy.expires_on or today) < today:
            continue
        if not any(_is_same_training(record, item) for item in valid):
            yield _Fault(MissReason.STILL_VALID, copy.certification, copy.completed_on)
