"""Finds how the training in an account differs from what it should be."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import date
from functools import cached_property

from services.outbound.model.drift import DifferenceCode as Code
from services.outbound.model.drift import Drift, EditedValue, ExpectedTraining, PersonRecords, TrainingKey
from shared.lms.writer_port import ObservedTraining


class TrainingComparison:
    """Compares a person's training with what their account was seen to hold."""

    def __init__(self, person_id: str, records: PersonRecords, observed: Sequence[ObservedTraining]) -> None:
        self._person_id, self._records = person_id, records
        self._present = {(it.kind, it.reference, it.completed_on): it for it in observed if not it.is_removed}
        self._markers = {(it.kind, it.reference, it.completed_on): it for it in observed if it.is_removed}
        self._has_moves = any(record.replaces for record in observed)

    def is_comparable(self, drift: Drift) -> bool:
        """Whether the LMS still has the certification. Its deletion is one change, and no news of each learner."""
        return drift.kind != "certification" or drift.reference not in self._records.coverage.deleted

    def list_pending(self) -> Iterator[Drift]:
        """Yield the copies that have not been written yet."""
        pending = (delivery for delivery in self._records.deliveries if delivery.status == "pending")
        return (self._build_drift(Code.COPY_PENDING, delivery.copy, delivery) for delivery in pending)

    def compare_copies(self) -> Iterator[Drift]:
        """Yield the differences in the training that came from ESR."""
        for delivery in self._records.deliveries:
            drift = delivery.status == "written" and self._compare_copy(delivery)
            if drift:
                yield drift
            for key in map(delivery.get_key, delivery.unwanted or ()):
                if key not in self._present:
                    yield self._build_drift(Code.COPY_GONE, key, delivery)
            for key in map(delivery.get_key, delivery.withdrawn or ()):
                if self._is_back(key):
                    yield replace(self._build_drift(Code.COPY_RETIRED, key, delivery), expires_on="")
            if self._has_moves:
                yield from self._find_left_overs(delivery)
        yield from self._find_moved_copies()

    def find_forgotten_copies(self, day: date) -> Iterator[Drift]:
        """Yield the copies that certify someone on ``day``, although ESR no longer has them and no delivery wrote them.

        A restored database has forgotten what was written since its backup.
        """
        today = day.isoformat()
        for copy in self._records.left_over:
            key: TrainingKey = ("certification", copy.certification, copy.completed_on)
            if key not in self._unexplained or self._is_after_deliveries(key):
                continue
            if today <= (copy.expires_on or today) and self._is_latest(key):
                yield Drift(self._person_id, Code.COPY_LEFT_OVER, *key)

    def compare_completions(self) -> Iterator[Drift]:
        """Yield the differences in the LMS's own completions."""
        newest = {own.certification: own for own in sorted(self._records.completions) if own.mapped}
        lost = set()
        for own in newest.values():
            key: TrainingKey = ("certification", own.certification, own.completed_on)
            if key in self._present:
                continue
            code = Code.COMPLETION_REMOVED if key in self._markers else Code.COMPLETION_MISSING
            if self._is_purged(key):
                code = Code.COMPLETION_PURGED
            elif code is Code.COMPLETION_MISSING:
                lost.add(own.certification)
            yield Drift(self._person_id, code, *key, expires_on=own.expires_on)
        for own in self._records.removed:
            key = ("certification", own.certification, own.completed_on)
            record = self._present.get(key)
            if record and key not in self._needed:
                # Adding the day again leaves the same row as a restore. Only a restore also loses a row.
                is_restored = own.certification in lost and not record.replaces
                yield Drift(self._person_id, Code.COMPLETION_RESTORED if is_restored else Code.COMPLETION_BACK, *key)

    def find_rejected_waivers(self, day: date) -> Iterator[Drift]:
        """Yield the rejected prior learning that certifies someone on ``day``."""
        today = day.isoformat()
        for own in self._records.completions:
            key: TrainingKey = ("certification", own.certification, own.completed_on)
            if own.is_rejected_waiver and key in self._present and today <= (own.expires_on or today):
                yield Drift(self._person_id, Code.WAIVER_REJECTED, *key)

    @cached_property
    def _needed(self) -> set[TrainingKey]:
        """The records that must not be withdrawn, because a live achievement or completion has the same key."""
        deliveries = self._records.deliveries
        needed = {delivery.copy for delivery in deliveries if delivery.status != "ended"}
        needed |= {delivery.get_key(copy) for delivery in deliveries for copy in delivery.outdated or ()}
        return needed | {("certification", own.certification, own.completed_on) for own in self._records.completions}

    def _compare_copy(self, delivery: ExpectedTraining) -> Drift | None:
        key = delivery.copy
        record = self._present.get(key)
        if record:
            if record.origin != "bridge" or not delivery.expires_on or record.agrees_with(delivery.expires_on):
                return None
            # ESR may have two records of that day, and the one written last has set the expiry.
            valid = (other for other in self._records.deliveries if other.status != "ended" or other.outdated)
            if any(other.copy == key and record.agrees_with(other.expires_on) for other in valid):
                return None
            edit = EditedValue("expires_on", record.shown_expiry, delivery.expires_on)
            return replace(self._build_drift(Code.EXPIRY_CHANGED, key, delivery), values=(edit,))
        if key not in self._markers:
            return self._build_drift(Code.COPY_PURGED if self._is_purged(key) else Code.COPY_MISSING, key, delivery)
        new_day = self._find_new_day(key)
        if new_day and (*key[:2], new_day) not in self._needed:
            drift = self._build_drift(Code.COPY_REDATED, key, delivery)
            return replace(drift, lms_completed_on=new_day, values=(EditedValue("completed_on", new_day, key[2]),))
        return self._build_drift(Code.COPY_REMOVED, key, delivery)

    def _is_back(self, key: TrainingKey) -> bool:
        """Whether a withdrawn copy is there again, and was not entered by hand."""
        record = self._present.get(key)
        if record is None or record.origin == "lms" or record.replaces:
            return False
        # Evidence is withdrawn by its reference alone, which would also remove the current version.
        return not any(other == key or (key[0] == "evidence" and other[:2] == key[:2]) for other in self._needed)

    def _find_left_overs(self, delivery: ExpectedTraining) -> Iterator[Drift]:
        """Yield the outdated copies that a withdrawal or a rewrite misses, because a person has changed their day."""
        rewritten = [delivery.copy] if delivery.copy in self._present else []
        for key in (*rewritten, *map(delivery.get_key, (*(delivery.withdrawn or ()), *(delivery.unwanted or ())))):
            moved = (*key[:2], self._find_new_day(key))
            if moved in self._present and self._present[moved].origin != "lms" and moved not in self._needed:
                yield replace(self._build_drift(Code.COPY_LEFT_OVER, moved, delivery), expires_on="")

    @cached_property
    def _unexplained(self) -> list[TrainingKey]:
        """The bridge's copies that match no delivery. Empty after a merger, which brings another trust's copies."""
        if self._records.is_handed_over:
            return []
        deliveries = self._records.deliveries
        known = {delivery.copy for delivery in deliveries}
        unknown = []
        for key, record in self._present.items():
            if key not in known and record.origin == "bridge" and not record.replaces:
                unknown.append(key)
        if not unknown:
            return []
        known |= self._needed
        known |= {("certification", own.certification, own.completed_on) for own in self._records.removed}
        for delivery in deliveries:
            known.update(map(delivery.get_key, (*(delivery.withdrawn or ()), *(delivery.unwanted or ()))))
        return [key for key in unknown if key not in known]

    def _find_moved_copies(self) -> Iterator[Drift]:
        """Yield the copies on a later day than the bridge wrote.

        Totara's plugin forgets that a person moved a copy once the original day is written again.
        """
        for key in filter(self._is_after_deliveries, self._unexplained):
            yield replace(self._build_drift(Code.COPY_LEFT_OVER, key, self._list_related(key)[0]), expires_on="")

    def _is_after_deliveries(self, key: TrainingKey) -> bool:
        """Whether its certification has deliveries, and all of them have an earlier day.

        A copy on an earlier day may be a renewed record's history, and certifies nobody for longer.
        """
        related = self._list_related(key)
        return bool(related) and all(delivery.completed_on < key[2] for delivery in related)

    def _list_related(self, key: TrainingKey) -> list[ExpectedTraining]:
        return [item for item in self._records.deliveries if ("certification", item.certification) == key[:2]]

    def _is_latest(self, key: TrainingKey) -> bool:
        """Whether the LMS has no later record of that certification, and is not about to get another."""
        if any(delivery.status == "pending" for delivery in self._list_related(key)):
            return False
        return not any(other[:2] == key[:2] and other[2] > key[2] for other in self._present)

    def _is_purged(self, key: TrainingKey) -> bool:
        """Whether a purge explains a missing record: it has no marker of its own, and its certification has one."""
        return key not in self._markers and (*key[:2], "") in self._markers

    def _find_new_day(self, key: TrainingKey) -> str:
        """Return the day to which a person moved a record, following repeated edits; empty if there is none."""
        records = (*self._markers.items(), *self._present.items())
        moves = {item.replaces: other[2] for other, item in records if item.replaces and other[:2] == key[:2]}
        day = key[2]
        while day in moves:
            day = moves.pop(day)
            if (*key[:2], day) in self._present:
                return day
        return ""

    def _build_drift(self, code: Code, key: TrainingKey, item: ExpectedTraining) -> Drift:
        return Drift(self._person_id, code, *key, item.expires_on, source_person_id=item.person_id, source_key=item.key)
