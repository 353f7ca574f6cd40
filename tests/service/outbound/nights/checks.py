"""The promises that are checked by asking the services or running them again. The oracle has the others."""

from datetime import timedelta

import pytest

from shared.contracts.completions import confirmations
from shared.contracts.completions import outbound as completions
from shared.contracts.lms import reconciliation
from shared.network.service_client import RefusedError
from tests.service.outbound.nights.agreement import check_agreement
from tests.service.outbound.nights.screens import list_held_topics
from tests.service.outbound.nights.world import OWN, Topic, to_id

RECOVERY_NIGHTS, RECOVERY_PERIOD = 3, timedelta(days=8)
"""After both, a lost file or answer must have been made good."""

_NO_EARLIER_VERSION = ("not sent", "this record is not in the LMS")


class NightChecks:
    def __init__(self, esr, lms, services, clock, oracle, console):
        self._esr, self._lms, self._services, self._clock = esr, lms, services, clock
        self._oracle, self._console = oracle, console
        self._unconfirmed_nights = []

    def note_transport_fault(self):
        self._unconfirmed_nights.clear()

    def check_edits_are_kept(self, before):
        for fact, value in self._oracle.list_lost_edits(before).items():
            kept = [entry.before for entry in self._console.list_overwritten() if entry.person_id == to_id(fact.person)]
            assert value in "".join(kept), f"an overwritten value was not kept: {fact}"

    def check_what_counts(self, before, holds, unspecified):
        """Training counts if its origin has it, and it is neither held nor rejected on its way to the other side."""
        waiting = {}
        for hold in holds:
            for change in hold.changes if hold.kind.endswith("completions") else ():
                waiting |= dict.fromkeys(list_held_topics(hold.kind, change), change)
        for person in self._esr.people.keys() - unspecified:
            counted = self._console.list_counted_days(person)
            for name, training in (("FIRE", "FIRE"), ("sent", OWN)):
                topic = Topic(person, name)
                days = {fact.detail for fact in self._oracle.expected if fact.topic == topic}
                if topic not in waiting:
                    assert counted[training] == days, f"other training counts than is true: {topic}"
                elif waiting[topic].before in _NO_EARLIER_VERSION:
                    assert not counted[training], f"training counts although it is held or rejected: {topic}"
                    written = {fact.topic for fact in self._oracle.facts.keys() - before.keys()}
                    assert Topic(person, training) not in written, f"held or rejected training was written: {topic}"

    def check_agreement(self, holds):
        """Then abandon what ESR has rejected, which every surface must show and no resend may undo, and reopen it."""
        call, people = self._services.call, self._esr.people.keys() - self._oracle.once_merged
        check_agreement(call, self._oracle.facts, people, holds)
        for case in self._console.list_refused_with_file()[:1]:
            call(completions.DECIDE_COMPLETION, decision="settle", reference=case.reference)
            with pytest.raises(RefusedError, match="nothing to resend"):
                call(completions.DECIDE_COMPLETION, decision="resend", reference=case.reference)
            (abandoned,) = call(confirmations.GET_LEDGER, reference=case.reference).completions
            assert abandoned.now.text == "It was abandoned by a.nother."
            check_agreement(call, self._oracle.facts, people, holds)
            call(completions.DECIDE_COMPLETION, decision="reopen", reference=case.reference)

    def check_nothing_was_skipped(self):
        self._lms.writes.clear()
        self._services.check_nothing_was_skipped()
        assert not self._lms.writes, f"a run that skips nothing wrote to the LMS: {self._lms.writes}"

    def check_second_run(self):
        self._lms.writes.clear()
        facts = self._lms.list_facts()
        self._services.call(reconciliation.START_RUN)
        self._services.run()
        if self._lms.writes and self._console.has_refused_repair():  # each run tries that again
            assert self._lms.list_facts() == facts, "a second run changed the LMS"
        else:
            assert not self._lms.writes, f"a second run wrote to the LMS: {self._lms.writes}"
        assert not self._esr.load_files(), "a second run wrote to ESR"

    def check_transport_recovers(self):
        nights = self._unconfirmed_nights
        if not self._oracle.unconfirmed:
            nights.clear()
            return
        assert self._esr.transport.injected_faults, f"an answer that ESR sent is awaited: {self._oracle.unconfirmed}"
        nights.append(self._clock.today())
        late = [night for night in nights if night >= nights[0] + RECOVERY_PERIOD]
        assert len(late) < RECOVERY_NIGHTS, f"completions are still unconfirmed: {self._oracle.unconfirmed}"
        for case in self._console.list_refused_with_file():  # as its advice says
            self._services.call(completions.DECIDE_COMPLETION, decision="resend", reference=case.reference)
