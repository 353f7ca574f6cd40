"""Tells the LMS's own completions from the bridge's copies, and follows a completion through edits. No I/O."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from datetime import date
from itertools import product

from services.competency.training.translation.decision import Decision, PreviousDecisions
from services.competency.training.translation.lms_records import LmsRecord
from services.competency.training.translation.provenance import Provenance

_Day = tuple[str, str]
"""A certification or competence, and an ISO day."""


class Lineage:
    """An index of everything that was ever decided for one person, including removed decisions."""

    def __init__(self, before: PreviousDecisions) -> None:
        self.by_element: dict[str, dict[str, Decision]] = defaultdict(dict)
        self.by_identity: dict[str, dict[str, Decision]] = defaultdict(dict)
        self.counting: set[str] = set()
        """The keys of the completions that were live in the last round."""
        self._copied_days: set[_Day] = set()
        self._shared_days: set[_Day] = set()
        """The certification and day of what the person's other records have shared."""
        self._sent_days: set[_Day] = set()
        self._sent_lms_days: set[_Day] = set()
        """Sent days that came from the LMS, and not from another of the person's records."""
        self._awaited_days: set[_Day] = set()
        """Sent days whose record ESR still has to show, or may keep."""
        self._withdrawn_elements: dict[_Day, set[str]] = defaultdict(set)
        """ESR's records of what the bridge sent and then withdrew."""
        self._sent_passes: set[_Day] = set()
        """The certification and day of each completion that was sent."""
        self._doubted_passes: set[_Day] = set()
        """The same for each that was doubted, held or rejected."""
        self._by_completion: dict[str, Provenance] = {}
        self._by_day: dict[_Day, list[Provenance]] = defaultdict(list)
        sent = []
        # Where several decisions are about one completion, an active one that was sent takes precedence.
        for decision in sorted(before.values(), key=lambda item: (item.verdict == "removed", not item.was_sent)):
            provenance = decision.provenance
            if decision.source == "esr":
                element_id = decision.key.partition("|")[0]
                self.by_element[element_id][decision.key] = decision
                self._copied_days.update((copy.certification, copy.day) for copy in provenance.copies)
                if provenance.shared_from:
                    self._shared_days.add((decision.certification, decision.achieved_on))
                if decision.why == "taken_back" and provenance.is_copy:
                    self._withdrawn_elements[decision.competence_id, decision.achieved_on].add(element_id)
                continue
            if provenance.identity:
                self.by_identity[provenance.identity][decision.key] = decision
                self._by_completion.setdefault(provenance.completion, provenance)
                if decision.verdict != "removed":
                    self.counting.add(provenance.completion)
                self._note_pass(decision)
            if decision.was_sent and (provenance.identity or provenance.shared_from):
                sent.append(decision)
        for decision in sent:
            self._note_sent(decision)

    def _note_pass(self, decision: Decision) -> None:
        provenance = decision.provenance
        key = (decision.certification, provenance.day)
        self._by_day[key].append(provenance)
        if decision.was_sent:
            self._sent_passes.add(key)
        if provenance.is_doubted or provenance.hold:
            self._doubted_passes.add(key)
        self._doubted_passes.update((decision.certification, day) for day in provenance.unsent_days)

    def _note_sent(self, decision: Decision) -> None:
        provenance = decision.provenance
        days = {(decision.competence_id, day) for day in (decision.achieved_on, *provenance.earlier_days)}
        days.update(product(provenance.earlier_competences, provenance.earlier_days))
        self._sent_days |= days
        if not provenance.shared_from:
            self._sent_lms_days |= days
        was_shown = provenance.seen_in_esr or provenance.seen_before_withdrawal
        key = (decision.competence_id, decision.achieved_on)
        # ESR may show a copy only after its withdrawal.
        was_shown_late = self.count_withdrawn_copies(*key) > provenance.withdrawn_copies
        if decision.verdict != "removed" or not (was_shown or was_shown_late):
            self._awaited_days.add(key)

    def count_withdrawn_copies(self, competence_id: str, day: str) -> int:
        """Return how many records ESR has shown of what the bridge sent for a day and then withdrew."""
        return len(self._withdrawn_elements.get((competence_id, day), ()))

    def was_sent_to_esr(self, competence_id: str, day: str) -> bool:
        """Whether an ESR record with this competence and day is the bridge's copy, in any version ever sent."""
        return (competence_id, day) in self._sent_days

    def is_disputed_by_removal(self, certification: str, day: str, *, was_mirror: bool) -> bool:
        """Whether the LMS's removal of a day's completion calls ESR's record of that day into question.

        Only what was sent can echo. Otherwise the removal counts if both records had stood for the same training.
        """
        key = (certification, day)
        if key in self._sent_passes:
            return True
        return key not in self._doubted_passes and (was_mirror or key not in self._by_day)

    def was_entered_again(self, element_id: str, competence_id: str, day: str, in_esr: Collection[str]) -> bool:
        """Whether a record is someone's own entry, because the bridge's copy for that day has left ESR.

        ``in_esr`` has the IDs of the person's present records.
        """
        withdrawn = self._withdrawn_elements.get((competence_id, day))
        if not withdrawn or not withdrawn.isdisjoint(in_esr) or (competence_id, day) in self._awaited_days:
            return False
        return not any(decision.provenance.is_copy for decision in self.by_element.get(element_id, {}).values())

    def was_esrs_own(self, element_id: str, competence_id: str, day: str) -> bool:
        """Whether a record counted as ESR's own before another of the person's records shared training of its day."""
        if (competence_id, day) in self._sent_lms_days:
            return False
        earlier = [decision.provenance for decision in self.by_element.get(element_id, {}).values()]
        return any(provenance.copies and not provenance.is_copy for provenance in earlier)

    def was_copied_to(self, certification: str) -> bool:
        """Whether any achievement was ever published for this certification."""
        return any(name == certification for name, _ in self._copied_days)

    def is_known(self, completion_key: str) -> bool:
        """Whether the completion has ever been decided on."""
        return completion_key in self._by_completion

    def is_copy(self, record: LmsRecord) -> bool:
        """Whether the bridge wrote a completion as a copy of an ESR achievement, in any version ever written."""
        certification, day = record.certification_day
        same_day = self._by_day.get((certification, day.isoformat()), ())
        if self._has_replaced_removed(record):
            same_day = [known for known in same_day if known.is_copy]
        edited = self._list_known(certification, record.earlier_days)
        # The bridge also writes the LMS's own completions, after a restore. The steps of an edit arrive in any order,
        # so one that seemed to be a copy can turn out to descend from such a completion.
        if any(not known.is_copy for known in (*same_day, *edited)):
            return False
        if edited or any(known.completion == record.completion.key for known in same_day):
            return True
        if record.origin:
            return record.origin == "bridge"
        if any((certification, earlier.isoformat()) in self._copied_days for earlier in record.earlier_days):
            return True
        # The bridge writes only a day, which the LMS stores as midnight in some time zone.
        time = record.completion.completed_at
        return (certification, day.isoformat()) in self._copied_days and not (time.minute or time.second)

    def _has_replaced_removed(self, record: LmsRecord) -> bool:
        """Whether the LMS removed the completions of this day, and the bridge then wrote other training to it.

        That is ESR's own record if they were never sent, or what another of the person's records shares.
        """
        key = (record.completion.certification_idnumber, record.day.isoformat())
        is_esrs_own = key in self._copied_days and key not in self._sent_passes
        if not (is_esrs_own or self._is_shared_copy(record)):
            return False
        return all(known.is_copy or known.completion not in self.counting for known in self._by_day.get(key, ()))

    def _is_shared_copy(self, record: LmsRecord) -> bool:
        key = (record.completion.certification_idnumber, record.day.isoformat())
        return record.origin == "bridge" and key in self._shared_days

    def is_removed_copy(self, record: LmsRecord) -> bool:
        """Whether a day that the LMS has removed held only a copy."""
        key = (record.completion.certification_idnumber, record.day.isoformat())
        same_day = self._by_day.get(key)
        if same_day:
            return all(known.is_copy for known in same_day)
        if self._had_day(*key):
            return False
        if record.origin:
            return record.origin == "bridge"
        return key in self._copied_days

    def find_basis(self, record: LmsRecord) -> str:
        """Return a completion's basis. It outlasts a plugin that no longer knows it, as after a reinstallation."""
        if record.basis:
            return record.basis
        for known in self._list_known(record.completion.certification_idnumber, (record.day, *record.earlier_days)):
            if known.completion_basis:
                return known.completion_basis
        return ""

    def assign_identities(self, records: Sequence[LmsRecord]) -> Mapping[str, str]:
        """Return the identity of each live completion by its key. An edited one keeps the identity it had."""
        identities: dict[str, str] = {}
        for record in records:
            known = self._by_completion.get(record.completion.key)
            if known is not None and known.identity not in identities.values():
                identities[record.completion.key] = known.identity
        for record in sorted(records, key=lambda item: item.completion.key):
            key = record.completion.key
            if key not in identities:
                taken = set(identities.values())
                inherited = (identity for identity in self._earlier_identities(record) if identity not in taken)
                identities[key] = next(inherited, "") or self._new_identity(key)
        return identities

    def _had_day(self, certification: str, day: str) -> bool:
        return any(
            decision.certification == certification and day in decision.provenance.earlier_days
            for decisions in self.by_identity.values()
            for decision in decisions.values()
        )

    def _earlier_identities(self, record: LmsRecord) -> Iterable[str]:
        if self._is_shared_copy(record) and self._has_replaced_removed(record):
            return ()
        days = (*record.earlier_days, record.day)  # the same day again: it was removed, and then put back
        return [known.identity for known in self._list_known(record.completion.certification_idnumber, days)]

    def _list_known(self, certification: str, days: Iterable[date]) -> list[Provenance]:
        """Return the provenance of the completions that were decided on for these days."""
        known: list[Provenance] = []
        for day in days:
            known += self._by_day.get((certification, day.isoformat()), ())
        return known

    def _new_identity(self, key: str) -> str:
        """Return the key, marked if a completion that has since been re-dated first had the same time."""
        while key in self.by_identity:
            key += "+"
        return key
