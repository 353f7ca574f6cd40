"""The steps of a history: what happens by day in ESR, in the LMS and at the console, and the nights between.

``people`` is a string with a digit for each person.
"""

from collections import Counter
from contextlib import contextmanager
from dataclasses import replace
from datetime import date, datetime, time, timedelta

from sandbox.esr.unreliable_transport import NO_FAULTS, FaultRates
from shared.common.clock import LONDON, FixedClock
from shared.common.person_numbers import refer_to
from shared.contracts.lms import accounts, approvals, plan, reconciliation
from shared.contracts.staff.people import DECIDE_DUPLICATE, SEARCH_PEOPLE
from shared.contracts.training import recalls
from shared.network.service_client import RefusedError
from tests.acceptance.simulated_totara import open_simulated_site
from tests.service.outbound.nights import world
from tests.service.outbound.nights.checks import NightChecks
from tests.service.outbound.nights.console import Console
from tests.service.outbound.nights.oracle import Oracle, is_renamed, list_differences, select
from tests.service.outbound.nights.screens import (
    CONTENTS,
    list_differing_topics,
    list_held_topics,
    list_topics,
    name_training,
)
from tests.service.outbound.nights.sent_files import list_file_errors
from tests.service.outbound.nights.services import open_services
from tests.service.outbound.nights.truth import PARTNERS, Merge, Truth
from tests.service.outbound.nights.world import EVIDENCE, OWN, Employee, Fact, Topic, to_id, to_person
from tests.support.serving import UNTHROTTLED

FIRST_DAY = date(2026, 3, 3)
DAY = "2026-01-05"
MANAGERS = {"1": "3", "2": "4", "5": "1"}
BEFORE_RECONCILIATION, AFTER_RECONCILIATION = 3, 5
"""Hours of the day."""
_SHOWN_NAMES = {"title": "full_name"}
DECISIONS = {"approve": approvals.APPROVE_HOLD, "reject": approvals.REJECT_HOLD}
RECALL_DECISIONS = {"approve": recalls.APPROVE_HOLD, "reject": recalls.REJECT_HOLD}


class Nights:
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

    # In ESR

    def hire(self, people):
        for person in people:
            manager = MANAGERS.get(person, "")
            new = Employee(f"2900000{person}", "Sampleton", f"{person}@trust.example", f"80{person}", manager)
            self.esr.save(person, replace(self.esr.people.get(person, new), last_day=None))

    def leave(self, people, notice_days):
        last_day = self.clock.today() + timedelta(notice_days)
        for person in self._list_known(people):
            self.esr.save(person, replace(self.esr.people[person], last_day=last_day))

    def correct_details(self, people, name, variant):
        number = "abc".index(variant)
        for person in self._list_known(people):
            if name == "assignment" and person in self.esr.reassigned:
                continue  # going back would put an assignment and its deletion into one file, which ESR never does
            values = {
                "assignment": f"8{number}{person}",
                "email": f"{person}{variant}@trust.example",
                "manager": ("3", "4", "")[number] if person in MANAGERS else "",
                "middle_names": ("Ivy", "Rose", "")[number],
            }
            value = values.get(name, f"New{variant}")
            self.esr.save(person, replace(self.esr.people[person], **{name: value}))

    def train_in_esr(self, people, name, day, variant):
        for person in self._list_known(people):
            self.esr.train(Topic(person, name), day, f"2027-12-1{'abc'.index(variant)}")
            self.oracle.unblock(Topic(record, name) for record in self.truth.list_records(person))

    def contradict_dates(self, people, day):
        for topic in {Topic(person, "FIRE") for person in people} & self.esr.training.keys():
            self.esr.contradict(topic, day)

    def remove_in_esr(self, people, name):
        for person in people:
            if Topic(person, name) in self.esr.training:
                self.esr.delete(self.esr.training.pop(Topic(person, name)).element)
            for copies in self.truth.recalls.values():  # entering it again makes another record
                copies -= {fact for fact in copies if fact.topic == (person, name)}

    # In the LMS

    def train_in_lms(self, people, day):
        """Complete or correct the LMS's own certification, or without a day remove it."""
        for person, account in self._list_learners(people).items():
            old = self.truth.completions.pop(person, None)
            if old and day:
                self.site.redate(account.id, OWN, date.fromisoformat(old), date.fromisoformat(day))
            elif old:
                self.site.remove(account.id, OWN, date.fromisoformat(old))
            elif day:
                self.site.complete(account.id, OWN, date.fromisoformat(day))
            if day:
                self.truth.completions[person] = day
            self.truth.mistyped.discard(person)
            if day != old:
                self.oracle.unblock(Topic(other, "sent") for other in self.truth.list_records(person)[1:])

    def mistype_expiry(self, people):
        for person, account in self._list_learners(people).items():
            if person not in self.truth.completions:
                self.train_in_lms(person, DAY)
            self.site.assign(account.id, OWN)  # a completion that was written back assigns nobody
            self.site.edit_expiry(account.id, OWN, world.MISTYPED_EXPIRY)
            self.truth.mistyped.add(person)

    def edit_account(self, people, name, variant):
        for person, account in self._list_accounts(people).items():
            domain = "@lms.example" if name == "email" else ""
            self.site.edit_account(account.id, **{name: f"edited-{variant}{person}{domain}"})
        self.oracle.note_lost_or_regained()

    def toggle_suspension(self, people):
        for person, account in self._list_accounts(people).items():
            self.site.edit_account(account.id, suspended=not account.suspended)
            if not account.suspended:
                self.oracle.closed_by_hand.add(person)

    def delete_account(self, people):
        if not self._let_training_be_read():
            return
        for account in self._list_accounts(people).values():
            self.remove_jobs(to_person(account.idnumber))
            self.site.delete_account(account.id)
        self.oracle.note_lost_or_regained()

    def edit_jobs(self, people, variant):
        for account in self._list_accounts(people).values():
            for job in self.site.jobs(account.id):
                self.site.edit_job(account.id, job.idnumber, name=f"edited-{variant}")

    def remove_jobs(self, people):
        for account in self._list_accounts(people).values():
            for job in self.site.jobs(account.id):
                self.site.remove_job(account.id, job.idnumber)
        self.oracle.note_lost_or_regained()

    def edit_copies(self, people, edit):
        """Remove or redate the certification that came from ESR."""
        for account in self._list_accounts(people).values():
            for day in sorted(self.site.completions(account.id, "FIRE")):
                if edit == "remove":
                    self.site.remove(account.id, "FIRE", day)
                else:
                    self.site.redate(account.id, "FIRE", day, day.replace(month=2, day=min(day.day, 28)))
        self.oracle.note_lost_or_regained()

    def edit_expiry(self, people):
        users = {account.id for account in self._list_accounts(people).values()}
        for row in self.site.totara.evidence():
            if row["userid"] in users:
                self.site.edit_evidence_expiry(row["userid"], row["idnumber"].removeprefix("ESR-"), date(2030, 1, 1))

    def back_up(self):
        self._backup = self.site.back_up()

    def restore(self):
        if not self._let_training_be_read():
            return
        self.site.restore(self._backup)
        self.oracle.note_lost_or_regained()
        self._has_unread_restore = True
        self.oracle.unblock(Topic(person, "sent") for person in self.truth.mistyped)  # it may undo the mistake

    # At the console

    def merge_or_undo(self, pair):
        is_merged = pair[0] in self.truth.merges
        decision = "undo" if is_merged else "same"
        self.services.call(DECIDE_DUPLICATE, *map(to_id, pair), decision=decision, confirmed=not is_merged)
        for person in pair:
            if is_merged:
                del self.truth.merges[person]
            else:
                self.truth.merges[person] = Merge(pair[0], pair[0])
            self.oracle.once_merged.add(person)
            self.oracle.approve(list_topics(person, ("account", *CONTENTS)))
            self.oracle.unblock(list_topics(person, world.IN_ESR))

    def recreate_deleted_accounts(self):
        for question in self.services.call(accounts.LIST_MATCHES):
            if not self._list_accounts(to_person(question.person_id)):
                self.services.call(accounts.DECIDE_MATCH, question.person_id, decision="new")
                self.oracle.approve(list_topics(question.person_id, ("account", "idnumber", *CONTENTS)))

    def decide(self, kind, verdict, people="", age=1):
        """Decide on the last list that was shown of a kind, or of any. A greater ``age`` takes an earlier one."""
        lists = [hold for hold in self._console.shown if kind in ("", hold.kind)]
        if not lists:
            return
        hold = lists[-age:][0]
        try:
            current = self.services.call(approvals.GET_HOLD, hold.id, reveal=True)
            unchanged = [_as_shown(hold.kind, change) for change in current.changes]
            covered = [change for change in hold.changes if _as_shown(hold.kind, change) in unchanged]
            named = [change for change in covered if to_person(change.person_id) in people]
            only = [change.key for change in named]
            if (hold.kind, verdict) == ("esr-withdrawals", "reject") and self._has_trained_again(named or covered):
                return  # the old completion would be written back, and the truth has only one for each person
            self.services.call(DECISIONS[verdict], hold.id, checksum=hold.checksum, only=only)
        except RefusedError:
            self.counts["outdated decisions refused"] += 1
            return
        self.counts[f"{hold.kind}: {verdict}"] += 1
        for change in named or covered:
            self._follow_decision(hold.kind, verdict, change, is_named=bool(named))
        if hold.kind == "upcoming-suspensions":  # what is left out is held on its day
            for change in current.changes:
                topics = list_held_topics(hold.kind, change) - self.oracle.approved - self.oracle.blocks.keys()
                self.oracle.block(topics, "held", hold.kind)
        self._console.shown.append(self.services.call(approvals.GET_HOLD, hold.id, reveal=True))

    def approve_everything(self):
        for kind in sorted({hold.kind for hold in self.services.call(approvals.LIST_HOLDS).holds}):
            self.decide(kind, "approve", "12345")

    def undo_repair(self):
        self.run_night()
        repairs = [entry for entry in self._console.list_overwritten() if entry.can_undo]
        if not repairs:
            return
        repair, before = repairs[-1], self.oracle.facts
        topics = list_differing_topics(repair.person_id, repair.subject)
        self.services.call(reconciliation.UNDO_REPAIRS, only=repair.key)
        self.services.run()
        self.oracle.look()
        self.oracle.unblock(topics)
        # Of a job that has been edited again, only an edit of its title or dates can be put back.
        is_edited_again = any(fact.topic in topics for fact in list_differences(before, self.oracle.expected))
        is_refused = is_edited_again and "manager" in repair.before
        for fact, value in before.items():
            is_as_repaired = fact.topic in topics and value and f": {value};" in f"{repair.after};"
            is_current = fact.detail in repair.subject and value == self.oracle.expected.get(fact)
            if is_as_repaired and is_current and not is_refused and self.oracle.is_open(fact.person, before):
                assert f": {self.oracle.facts.get(fact)};" in f"{repair.before};", f"an undo did not restore: {fact}"
            is_unlisted = fact.name in world.JOB and _SHOWN_NAMES.get(fact.name, fact.name) not in repair.before
            if is_unlisted and value == self.oracle.expected.get(fact):
                assert self.oracle.facts.get(fact) == value, f"an undo changed another value: {fact}"
        restored = topics & {fact.topic for fact in list_differences(before, self.oracle.facts) if fact in before}
        self.oracle.block(restored, "undone", "repairs")
        self.counts["undone repairs"] += bool(restored)
        self.oracle.note_edits(before)

    def recall(self, origin, verdict, people=""):
        """Recall all training that began on one side. Nothing may change until that is approved."""
        self.run_night()
        names = ("sent",) if origin == "lms" else ("FIRE", EVIDENCE)
        copies = {fact for fact in self.oracle.expected if fact.name in names}
        copies = {fact for fact in copies if not self.truth.is_recalled_for_human(fact)}
        if not copies or self._unread_learners or self.oracle.unconfirmed:
            return
        recall = self.services.call(recalls.OPEN_RECALL, origin=origin, since=FIRST_DAY)
        self._checks.check_second_run()
        hold = self.services.call(recalls.GET_HOLD, recall.hold_id)
        unlisted = {fact.person for fact in copies} - {to_person(change.person_id) for change in hold.changes}
        assert not unlisted, f"a recall left people out: {unlisted}"
        named = {fact for fact in copies if fact.person in people}
        only = sorted({to_id(fact.person) for fact in named})
        self.services.call(RECALL_DECISIONS[verdict], hold.id, checksum=hold.checksum, only=only)
        self.counts[f"recalls: {verdict}"] += 1
        if verdict == "approve":
            self.truth.recalls[recall.number] = named or copies
            for person in only or self.esr.people:
                self.oracle.approve(list_topics(person, names))
                if origin == "lms":  # a repair that would have put the recalled completion back is a new change
                    self.oracle.unblock(list_topics(person, [OWN]))
            self._check_one_approval_is_enough(named or copies)

    def undo_recall(self):
        if self.truth.recalls:
            number, copies = self.truth.recalls.popitem()
            self.services.call(recalls.UNDO_RECALL, number)
            self.oracle.approve({fact.topic for fact in copies})
            self.counts["undone recalls"] += 1

    # Nights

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

    def _check_one_approval_is_enough(self, copies):
        self.run_night()
        for fact in copies & self.oracle.facts.keys():
            is_reachable = fact.name == "sent" or self.oracle.is_open(fact.person, self.oracle.facts)
            assert not is_reachable or fact.person in self.oracle.once_merged, f"a recalled copy remains: {fact}"

    def _follow_decision(self, kind, verdict, change, *, is_named):
        topics = list_held_topics(kind, change)
        if verdict == "approve":
            if is_named or not self.oracle.is_rejected(kind, change):
                self.oracle.approve(topics)
        elif kind == "esr-withdrawals" and Topic(to_person(change.person_id), "sent") in topics:
            learner = to_person(change.person_id)
            if "/shared-" in change.key and learner in self.truth.merges:
                learner = PARTNERS[learner]
                self.oracle.unblock([Topic(learner, "sent")])
            self.truth.completions.setdefault(learner, change.before)  # the completion counts again
            self.oracle.approve(list_topics(learner, [OWN]) | list_topics(change.person_id, [OWN]))
        else:
            self.oracle.reject(topics, kind)
            self.oracle.rejected_keys.add(change.key)
        if verdict == "reject" and kind.endswith("withdrawals"):
            self.oracle.kept |= {Fact(*topic, change.before) for topic in topics}

    def _has_trained_again(self, withdrawals):
        days = self.truth.completions
        return any(days.get(to_person(change.person_id), change.before) != change.before for change in withdrawals)

    def _list_known(self, people):
        return [person for person in people if person in self.esr.people]

    def _list_accounts(self, people):
        return {person: account for person, account in self.lms.list_accounts().items() if person in people}

    def _let_training_be_read(self):
        """Return whether the bridge knows of all completions. Nobody could bring back one that was lost unread."""
        if self._unread_learners:
            self.run_night()
        return not self._unread_learners

    def _list_learners(self, people):
        """Return the accounts that show their owner's completion, and no other."""
        if self._has_unread_restore:  # as the manual asks
            self.run_night()
        self._unread_learners.update(people)
        learners = {}
        for person, account in self._list_accounts(people).items():
            topic = Topic(person, OWN)
            if select(topic, self.oracle.facts) == select(topic, self.oracle.expected):
                learners[person] = account
        return learners


def _as_shown(kind, change):
    """A decision on training is about what would be written, whatever the other side has by then."""
    before = "" if kind.endswith("-completions") else change.before
    return change.key, change.subject, before, change.after, change.state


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
