"""Derives training, its day and its basis from what a learner did since their last training. No I/O."""

from functools import partial
from typing import Final

from sandbox.moodle.plugin.criteria import (
    ABSENT,
    ASSESSED,
    ATTENDANCE,
    REVOKED,
    SIGN_OFF,
    UNKNOWN,
    VIEW,
    Criteria,
    Result,
)
from sandbox.moodle.plugin.ledger import RESET, Ledger, Record

SAME_CLASS_DAYS: Final = 14


class RenewalRule:
    """The rule for one ledger. The plugin's ``renewal_rule.php`` gives the reasons."""

    def __init__(self, ledger: Ledger, criteria: Criteria | None = None) -> None:
        self._ledger = ledger
        self._criteria = criteria or ledger.criteria
        self._to_day = ledger.context.calendar.to_day

    def find_renewal(self) -> Result | None:
        """Return the training that is newer than any in the ledger."""
        own = self._ledger.own
        found = None
        if self._criteria.is_met and not self._ledger.has_own_work:
            found = self._find_retake(own)
        elif own:
            found = self._find_early_renewal(own, self._ledger.leading or own)
        if found and self._is_later_day(found, self._ledger.newest):
            return found
        certain = [record for record in self._ledger.present.values() if record.basis != UNKNOWN]
        if certain and own and own.basis == UNKNOWN:
            return self._find_early_renewal(certain[0], certain[0])
        return None

    def find_uncounted(self) -> Result | None:
        """Return later work that renews nothing although it may have been training."""
        ledger = self._ledger
        if not any(member.doubts for member in self._criteria.members):
            return None
        found = RenewalRule(ledger, self._criteria.with_doubts(ledger.context.installed)).find_renewal()
        if not found or found.basis == UNKNOWN or not self._is_later_day(found, ledger.newest):
            return None
        if ledger.has_expired(ledger.create_record(found.time, "lms")):
            return None

        def is_new_assessment(result: Result) -> bool:
            return result.basis in ASSESSED and self._is_new(ledger.newest, result)

        uncertain = [member for member in self._criteria.members if not member.find_result(is_new_assessment)]
        doubts = [doubt for member in uncertain for doubt in member.doubts if is_new_assessment(doubt)]
        return Result(found.time, max(doubts, default=found).basis)

    def describe_first(self, time: int) -> Result | None:
        """Return what a first completion stands for. A register gives its day, or contradicts it."""
        found = self._criteria.find_result(lambda result: self._to_day(result.time) <= self._to_day(time))
        is_history = time < self._ledger.context.installed
        if not found:
            return Result(time, "") if is_history or self._criteria.bases.isdisjoint(ABSENT) else None
        if not is_history and ATTENDANCE in self._criteria.bases:
            time = found.time
        return Result(time, "" if found.basis == UNKNOWN else found.basis)

    def find_basis(self, record: Record) -> str:
        """Return the basis of a record that is unchecked."""
        reset = [other for other in self._ledger.present.values() if other.origin != "bridge" and other.state == RESET]
        is_archived = any(other.completed >= record.completed and self._ledger.is_due(other) for other in reset)
        if record.origin == "bridge" or not record.is_earned or is_archived:
            return ""
        previous = self._get_previous(record)
        if not previous or record.completed < self._ledger.context.installed:
            first = self.describe_first(record.completed)
            return first.basis if first else UNKNOWN
        found = self._criteria.find_result(partial(self._belongs_to, record))
        if not found or (found.time < previous.halfway and self._end_class(found.time) < record.completed):
            return UNKNOWN
        return found.basis

    def is_revoked(self, record: Record) -> bool:
        """Whether a record rested on a register that has since been corrected."""
        if not record.is_earned or record.state == RESET or record.basis not in ASSESSED:
            return False
        belongs = partial(self._belongs_to, record)
        for criterion in self._criteria.members:
            is_corrected = any(result.basis == REVOKED and belongs(result) for result in criterion.results)
            if is_corrected and not criterion.find_result(belongs):
                return not self._criteria.find_result(belongs)
        return False

    def list_stale_names(self) -> list[str]:
        """Return what Moodle counts as done, although the learner has not done it since their last training."""
        is_new = partial(self._is_new, self._ledger.newest)
        counted = [member for member in self._criteria.members if member.is_met and not member.is_optional]
        return [member.name for member in counted if not member.find_result(is_new)]

    def _find_retake(self, own: Record | None) -> Result | None:
        opening = _get_opening(own, own) if own and (own.cleared or self._ledger.is_due(own)) else 0

        def counts(result: Result) -> bool:
            is_shown = self._to_day(result.time) == self._to_day(self._ledger.shown)
            return (is_shown or not _is_practice(result, opening)) and self._is_new(own, result)

        found = self._criteria.find_result(counts)
        if found and found.basis == VIEW and own and self._is_too_little(found, own):
            return Result(found.time, UNKNOWN)
        if found and found.basis == UNKNOWN and not self._ledger.has_own_record:
            return Result(found.time, "")
        return found

    def _find_early_renewal(self, last: Record, leading: Record) -> Result | None:
        opening = _get_opening(last, leading)

        def counts(result: Result) -> bool:
            is_enough = result.basis in ASSESSED or (result.basis == VIEW and not self._is_too_little(result, last))
            return is_enough and not _is_practice(result, opening) and self._is_new(last, result)

        # People open a leaflet to look something up, so an early look counts only beside other new work.
        results = (result for member in self._criteria.members for result in member.results)
        has_work = any(counts(result) and not result.is_look for result in results)
        looks_from = self._ledger.get_reset_time(leading)
        first = 0 if has_work else min(looks_from, last.cleared or looks_from)
        found = self._criteria.find_result(lambda result: counts(result) and result.time >= first) if opening else None
        if not found or self._ledger.has_own_work:
            return found
        reset = self._ledger.get_reset_time(last)
        pages = [member for member in self._criteria.members if member.is_optional and not member.is_neutral]
        is_after_reset = found.time >= min(reset, last.cleared or reset)
        return None if is_after_reset and not all(page.is_met for page in pages) else found

    def _is_too_little(self, view: Result, record: Record) -> bool:
        has_assessment = any(not (member.is_optional or member.is_overridden) for member in self._criteria.members)
        skips_assessment = view.is_look and record.basis == SIGN_OFF and has_assessment
        return skips_assessment or self._took_pass(record)

    def _took_pass(self, record: Record) -> bool:
        """Whether a record rests on a pass. A sign-off says who recorded the training, and not what it took."""
        previous = self._get_previous(record) if record.basis == UNKNOWN else None
        if previous:
            return self._took_pass(previous)
        if record.is_earned and record.basis not in ("", SIGN_OFF):
            return record.basis != VIEW
        return bool(self._criteria.bases - {VIEW, SIGN_OFF})

    def _is_new(self, last: Record | None, result: Result) -> bool:
        if not self._is_later_day(result, last):
            return False
        if result.basis == ATTENDANCE and last and result.time < self._end_class(last.completed):
            return False
        return not any(self._has_used(record, result) for record in self._ledger.records.values())

    def _has_used(self, record: Record, result: Result) -> bool:
        if record.origin == "bridge":
            return record.is_present and self._to_day(result.time) == self._to_day(record.completed)
        if record.is_present or not record.is_earned or record.basis == REVOKED:
            return False
        if record.basis == UNKNOWN and result.basis in ASSESSED:
            return False
        return result.time <= record.completed

    def _belongs_to(self, record: Record, result: Result) -> bool:
        return self._is_later_day(result, self._get_previous(record)) and not self._is_later_day(result, record)

    def _get_previous(self, record: Record) -> Record | None:
        own = (other for other in self._ledger.present.values() if other.origin != "bridge")
        return next((other for other in own if other.completed < record.completed), None)

    def _end_class(self, time: int) -> int:
        return self._ledger.context.add_period(time, days=SAME_CLASS_DAYS)

    def _is_later_day(self, result: Result, record: Record | None) -> bool:
        return not record or self._to_day(result.time) > self._to_day(record.completed)


def _get_opening(last: Record, leading: Record) -> int:
    """Return from when work renews a record, or 0 for never."""
    return min(filter(None, (leading.halfway, last.cleared)), default=0)


def _is_practice(result: Result, opening: int) -> bool:
    return result.time < opening and result.basis != ATTENDANCE
