"""Plays a history: the nights, and the steps by day that the ``*_steps`` modules have.

``people`` is a string with a digit for each person.
"""

from collections import Counter
from contextlib import contextmanager
from datetime import datetime, time, timedelta

from shared.common.clock import LONDON, FixedClock
from shared.common.person_numbers import refer_to
from shared.contracts.lms import accounts, plan
from shared.contracts.staff.people import SEARCH_PEOPLE
from tests.acceptance.simulated_totara import open_simulated_site
from tests.service.outbound.nights import world
from tests.service.outbound.nights.checks import NightChecks
from tests.service.outbound.nights.console import Console
from tests.service.outbound.nights.console_steps import ConsoleSteps
from tests.service.outbound.nights.esr_steps import EsrSteps
from tests.service.outbound.nights.facts import is_renamed, list_differences
from tests.service.outbound.nights.lms_steps import LmsSteps
from tests.service.outbound.nights.oracle import Oracle
from tests.service.outbound.nights.screens import (
    list_topics,
    name_training,
)
from tests.service.outbound.nights.sent_files import list_file_errors
from tests.service.outbound.nights.services import open_services
from tests.service.outbound.nights.truth import Merge, Truth
from tests.service.outbound.nights.unreliable_transport import NO_FAULTS, FaultRates
from tests.service.outbound.nights.world import DAY, EVIDENCE, FIRST_DAY, OWN, to_id, to_person
from tests.support.serving import UNTHROTTLED

BEFORE_RECONCILIATION, AFTER_RECONCILIATION = 3, 5
"""Hours of the day."""


class Nights(EsrSteps, LmsSteps, ConsoleSteps):
    def __init__(self, esr, lms, services, clock, policy):
        self.esr, self.lms, self.site, self.services, self.clock = esr, lms, lms.site, services, clock
        self.truth = Truth(esr)
        self.oracle = Oracle(self.truth, lms, clock, policy)
        self._policy = policy
        self._idnumbers, self._volunteers = {}, []
        self._console = Console(services, esr)
        self._checks = NightChecks(esr, lms, services, clock, self.oracle, self._console)
        self.counts = Counter()
        self._backup = ""
        self._unread_learners, self._has_unread_restore = set(), False

    def play(self, steps):
        for name, *arguments in steps:
            getattr(self, name)(*arguments)
            self.oracle.notice_changes()

    def go_live(self):
        self.hire("1234")
        self.train_in_esr("1234", "FIRE", DAY, "a")
        self.train_in_esr("12", EVIDENCE, DAY, "a")
        self.run_night()
        self._volunteers = self.lms.list_volunteers()
        assert len(self._volunteers) == len(world.VOLUNTEERS)
        self.train_in_lms("4", DAY)  # a trust's first file for ESR is its history, and has no limit
        self.run_night()
        self.back_up()

    def finish(self):
        self.run_night()
        while self.oracle.unconfirmed:
            self.skip_nights(3)
            self.run_night()
        assert list_file_errors(self.esr.transport.sent) == []
        assert self.lms.list_volunteers() == self._volunteers

    def run_night(self):
        self._finish_night(self._begin_night())

    def run_night_with_outage(self, writes, loses_reply):
        self.lms.fail_after(writes, loses_reply=loses_reply)
        self.run_night()

    def run_night_with_crash(self, kind, number):
        before = self._begin_night()
        self.clock.set(self.clock.now().replace(hour=AFTER_RECONCILIATION))
        has_crashed = self.services.run_until_crash(kind, number)
        if not has_crashed and self.esr.load_files():
            has_crashed = self.services.run_until_crash(kind, number)
        self.counts["crashes"] += has_crashed
        self._finish_night(before)

    def run_night_with_bad_transport(self, fault):
        """``fault`` is a field of ``FaultRates``. It hits every completion file, or every answer to one."""
        transport = self.esr.transport
        faults = len(transport.injected_faults)
        transport.fault_rates = FaultRates(**{fault: 1})
        self._checks.note_transport_fault()
        self.run_night()
        transport.fault_rates = NO_FAULTS
        self.counts["faults of the transport"] += len(transport.injected_faults) - faults

    def run_night_with_lost_file(self, leavers, untrained, name):
        """The day's changes never arrive. The full file that follows shows them only by what it omits."""
        if self.esr.has_news():
            self.run_night()
        tomorrow = self.clock.today() + timedelta(days=1)
        staff = [person for person, record in self.esr.people.items() if record.last_day is None]
        omitted = [person for person in staff if person in leavers]
        self.leave(omitted, 0)
        # By default a full file is not complete for training that has been renewed, as from a merged record.
        renewed = {fact.person for fact in self.oracle.facts if fact.name == "returned"}
        self.remove_in_esr(sorted(set(staff).intersection(untrained) - renewed - set(omitted)), name)
        self.esr.withhold_file(tomorrow)
        self.esr.write_full_file(tomorrow, omitted)
        self.counts["lost files"] += 1
        self.run_night()

    def run_night_with_late_file(self, people, name, day, variant):
        """The day's changes arrive after the next day's, which corrects some of the same records."""
        self.skip_nights(1)
        deliver = self.esr.withhold_file(self.clock.today())
        self.oracle.note_overtaken(people)
        self.correct_details(people, name, variant)
        self.train_in_esr(people, "FIRE", day, variant)
        before = self._begin_night()
        self.services.run()
        deliver()
        self.counts["late files"] += 1
        self._finish_night(before)

    def skip_nights(self, days):
        """Let days pass on which the bridge does not run."""
        self.clock.set(self.clock.now() + timedelta(days))

    def run_planned_night(self):
        before = self._begin_night()
        self.esr.load_files()  # a delayed file of an earlier night is not the plan's doing
        self.oracle.look()
        before_plan = self.oracle.facts
        with self.services.in_plan_mode():
            items = self._make_plan()
        assert self.oracle.facts == before_plan, "a plan made changes"
        evidence = self.lms.count_evidence()
        self._run()
        self.oracle.check_plan(before, evidence, items, self._console.read_holds())
        self.counts["plans"] += 1
        self.counts.update(self.oracle.count_checked())
        self._finish_night(before)

    def roll_back_a_night(self):
        """Write the accounts and training stages in plan mode, take them back, and then run the night."""
        before = self._begin_night()
        with self.services.in_plan_mode():
            for stage in ("accounts", "training"):
                for item in self._make_plan():  # what an approved plan listed is no surge
                    if item.kind in ("value", "job"):
                        self.oracle.approved |= list_topics(item.person_id, (*world.VALUES, *world.JOB))
                    if item.kind == "certification" and "waits for approval" not in item.after:
                        self.oracle.approved |= list_topics(item.person_id, [name_training(item.subject)])
                self.services.call(plan.APPROVE_STAGE, stage=stage)
                self._run()
            self.counts["rollbacks"] += self.oracle.facts != before
            self.oracle.note_stages_written(before)
            for stage in ("training", "accounts"):
                self.services.call(plan.ROLL_BACK_STAGE, stage=stage)
                self._run()
        self.oracle.check_rollback(before)
        self._finish_night(before)

    def _begin_night(self):
        self.clock.set(self.clock.now().replace(hour=BEFORE_RECONCILIATION) + timedelta(days=1))
        self.counts["nights"] += 1
        self.oracle.notice_changes()
        self.lms.writes.clear()
        self._idnumbers = self.lms.list_idnumbers()
        self.esr.write_file()
        self.services.make_feed_due()
        return self.oracle.facts

    def _finish_night(self, before):
        self.clock.set(self.clock.now().replace(hour=AFTER_RECONCILIATION))
        self._run()
        self.oracle.check_writes(before)
        if self.lms.owns_idnumbers:
            assert self._idnumbers.items() <= self.lms.list_idnumbers().items(), "an ID number was replaced"
        was_down = self.lms.is_down
        self.lms.recover()
        if was_down:
            self.counts["outages"] += 1
            self.oracle.note_outage(before)
            written_back = [fact for fact in list_differences(before, self.oracle.facts) if fact.name == OWN]
            self._has_unread_restore |= bool(written_back)  # its retry comes within minutes, before anyone's edit
            self.services.end_backoff()
            return
        self._unread_learners = {person for person in self._unread_learners if is_renamed(person, before)}
        self._has_unread_restore = False
        self._checks.check_edits_are_kept(before)
        has_written = self.lms.writes or self.oracle.facts != before
        self._checks.check_nothing_was_skipped()
        if has_written:
            self._checks.check_second_run()
        screens = self._console.read_screens(may_keep_copies=self.counts["lms-withdrawals: reject"] > 0)
        self.oracle.check_morning(before, screens)
        self._checks.check_what_counts(before, screens.holds, self.oracle.once_merged | self._unread_learners)
        self._checks.check_agreement(screens.holds)
        self._checks.check_transport_recovers()

    def _run(self):
        self.esr.transfer_files()  # those that were delayed until this hour
        self.services.run()
        while self.esr.load_files():
            self.services.run()
        for person in self.truth.merges:
            account = self.services.call(accounts.GET_ACCOUNT, refer_to(to_id(person)))
            record = self.services.call(SEARCH_PEOPLE, q=to_id(person))[0]
            holder, current = account.uses_account or person, record.same_as or record.person_id
            self.truth.merges[person] = Merge(to_person(holder), to_person(current))
        self.oracle.look()

    def _make_plan(self):
        number = self.services.call(plan.REQUEST_PLAN).number
        self._run()
        return self.services.call(plan.LIST_PLAN_ITEMS, number, reveal=True)


@contextmanager
def open_nights(folder, policy):
    """Yield a trust of four people that has had two nights."""
    clock = FixedClock(datetime.combine(FIRST_DAY, time(12), LONDON))
    with open_simulated_site(folder, clock) as site:
        esr = world.Esr(folder, clock)
        lms = world.Lms(site, owns_idnumbers=policy.idnumber_owner != "bridge")
        world.write_volunteers(folder)
        settings = policy.build_settings() | {"lms": UNTHROTTLED | site.lms_settings}
        with open_services(folder, clock, settings) as services:
            nights = Nights(esr, lms, services, clock, policy)
            nights.go_live()
            yield nights
