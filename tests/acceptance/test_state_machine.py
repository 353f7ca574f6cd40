"""After any history of changes, delays, merges and restores, ESR, the LMS and compliance all agree with an oracle."""

import tempfile
from contextlib import ExitStack
from pathlib import Path

import pytest
from hypothesis import HealthCheck, Phase, note, settings
from hypothesis import strategies as st
from hypothesis.stateful import (
    RuleBasedStateMachine,
    initialize,
    invariant,
    precondition,
    rule,
    run_state_machine_as_test,
)

from tests.acceptance.oracle import Oracle, Training
from tests.acceptance.trust import CERTIFICATIONS, FIRE, RESUSCITATION, account, open_trust

COMPETENCES = (FIRE, RESUSCITATION)
PEOPLE = 8
QUIET_NIGHTS = 5
MAX_STEPS_A_DAY = 3
EXAMPLES = max(1, settings().max_examples // 25)

# Days on which training is clearly valid or clearly expired, so that none changes from one to the other in a run.
AGES = st.one_of(st.integers(20, 250), st.integers(20, 250), st.integers(800, 1000))
PICKS = st.integers(0, 999)
# A night costs the same for many changes as for one, so each step makes several.
CHANGES = st.lists(st.tuples(PICKS, AGES), min_size=4, max_size=8)
FEW_CHANGES = st.lists(st.tuples(PICKS, AGES), min_size=1, max_size=4)


class TrainingMachine(RuleBasedStateMachine):
    def __init__(self):
        super().__init__()
        self._stack = ExitStack()
        self.folder = Path(self._stack.enter_context(tempfile.TemporaryDirectory()))
        self.folder.chmod(0o755)  # PostgreSQL does not run as root
        self.trust = self._stack.enter_context(open_trust(self.folder, simulated=True))
        self.oracle = Oracle({key: CERTIFICATIONS[key][1] for key in COMPETENCES})
        self.people = [self.trust.employ() for _ in range(PEOPLE)]
        self.subjects = [(person, competence) for person in self.people for competence in COMPETENCES]
        self.pairs = list(zip(self.people[0:6:2], self.people[1:6:2], strict=True))
        self.ever_merged = set()
        self.backup, self.restores, self.steps_today = None, 0, 0
        self.removes_copies = self.is_mapped = self.lms_is_up = True

    @initialize(on_removal=st.sampled_from(["withdraw", "withdraw", "report"]), in_esr=CHANGES, in_lms=CHANGES)
    def go_live(self, on_removal, in_esr, in_lms):
        self.removes_copies = on_removal == "withdraw"
        self.trust.settings["reconciliation"] = {"max_changes_percent": 100.0, "max_changes_always": 1000}
        self.trust.run_nights()
        self._apply_mappings()
        self.back_up_lms()
        self.add_in_esr(in_esr)
        self.complete_in_lms(in_lms)
        self.run_night("")
        self.merge_or_unmerge({0, 1})

    @rule(choices=st.sets(st.integers(0, 2), min_size=1, max_size=2))
    def merge_or_unmerge(self, choices):
        for first, second in (self.pairs[choice] for choice in sorted(choices)):
            if first in self.oracle.merged:
                self.trust.run("people undo", first, second, "--why", "a mistake")
                del self.oracle.merged[first], self.oracle.merged[second]
            else:
                self.trust.run("people same", first, second, "--why", "one person", "--confirm")
                self.oracle.merged |= {first: second, second: first}
            self.ever_merged |= {first, second}
        if self.lms_is_up:
            self.oracle.note_lms_read()

    @rule(changes=CHANGES)
    def add_in_esr(self, changes):
        for choice, age in changes:
            person, competence = pick(self.subjects, choice)
            day = self._unused_day(person, age)
            self.oracle.add(Training(person, competence, "esr", day, self.trust.esr.add(person, competence, day)))

    @rule(changes=CHANGES)
    def complete_in_lms(self, changes):
        """A first completion, a renewal, or an older one that an administrator adds to the history."""
        for choice, age in changes:
            person, competence = pick(self.subjects, choice)
            day = self._unused_day(person, age)
            self.trust.lms.complete(account(person), CERTIFICATIONS[competence][0], day)
            self.oracle.add(Training(person, competence, "lms", day))

    @precondition(lambda self: self.oracle.from_origin("esr"))
    @rule(changes=CHANGES)
    def correct_in_esr(self, changes):
        for training, day in self._choose("esr", changes):
            self.trust.esr.edit(training.element, date_from=day)
            self.oracle.correct(training, day)

    @precondition(lambda self: self.oracle.from_origin("esr"))
    @rule(changes=FEW_CHANGES)
    def remove_in_esr(self, changes):
        for training, _ in self._choose("esr", changes):
            self.trust.esr.delete(training.element)
            self.oracle.remove(training)
            if not self.removes_copies:
                self.oracle.contested.add(training.person)

    @precondition(lambda self: self.oracle.from_origin("lms"))
    @rule(changes=CHANGES)
    def correct_in_lms(self, changes):
        for training, day in self._choose("lms", changes, in_lms=True):
            self._redate(training, day)
            self.oracle.correct(training, day)

    @precondition(lambda self: self.oracle.from_origin("lms"))
    @rule(changes=FEW_CHANGES)
    def remove_in_lms(self, changes):
        for training, _ in self._choose("lms", changes, in_lms=True):
            self.trust.lms.remove(*self._in_lms(training), training.day)
            self.oracle.remove(training)

    @precondition(lambda self: self.oracle.from_origin("esr"))
    @rule(choice=PICKS, age=AGES, is_removal=st.booleans())
    def change_a_copy_in_lms(self, choice, age, is_removal):
        for training, day in self._choose("esr", [(choice, age)], in_lms=True):
            if is_removal:
                self.trust.lms.remove(*self._in_lms(training), training.day)
            else:
                self._redate(training, day)
            self.oracle.contested.add(training.person)

    @rule(delayed=st.sampled_from(["", "", "esr", "lms"]))
    def run_night(self, delayed):
        self.steps_today, self.lms_is_up = 0, delayed != "lms"
        self.trust.run_nights(esr_runs=delayed != "esr", lms_is_up=self.lms_is_up)
        if self.lms_is_up:
            self.oracle.note_lms_read()

    @invariant()
    def end_a_busy_day(self):
        """Hypothesis leaves some rules out of each history, and one without nights would show little."""
        self.steps_today += 1
        if self.steps_today > MAX_STEPS_A_DAY:
            self.run_night("")

    @rule()
    def back_up_lms(self):
        self.backup = self.trust.lms.back_up()
        self.oracle.note_backup()

    @rule()
    def restore_lms(self):
        self.trust.lms.restore(self.backup)
        self.oracle.note_restore()
        self.restores += 1

    @rule()
    def change_mapping(self):
        self.is_mapped = not self.is_mapped
        self._apply_mappings()

    def teardown(self):
        with self._stack:
            if self.oracle.used_days:
                if self.oracle.merged:  # every history has an undo, however few rules it uses
                    self.merge_or_unmerge({self.people.index(min(self.oracle.merged)) // 2})
                self._check_after_quiet_nights()

    def _check_after_quiet_nights(self):
        if not self.is_mapped:
            self.change_mapping()
        self.trust.run_nights(QUIET_NIGHTS)
        self.trust.lms.run_cron()
        compliance, entries = self.trust.compliance(), self.trust.run("reconciliation list")
        not_current = {(entry["person_id"], entry["reference"]) for entry in entries if entry["code"] == "not-current"}
        flagged = {entry["person_id"] for entry in entries if entry["code"] != "not-current"}
        today = self.trust.clock.today()
        # The same loss twice in a row looks like another writer, and is reported instead of repaired.
        contested = self.oracle.contested | {
            key for pair in self.pairs if self.oracle.contested & {*pair} for key in pair
        }
        # A restore can suspend an account that an undo had reopened, which only an operator can tell from a choice.
        is_resuspended = {entry["person_id"] for entry in entries if entry["code"] == "rehire-suspended"}
        assert flagged <= contested | (is_resuspended & self.ever_merged) or self.restores > 1
        for person in self.people:
            records = self.oracle.list_records(person)
            open_accounts = [key for key in map(account, records) if not self.trust.lms.account(key).suspended]
            is_flagged = bool(flagged.intersection(records))
            assert len(open_accounts) == 1 or is_flagged
            for competence in COMPETENCES:
                days, name = self.oracle.days(person, competence), CERTIFICATIONS[competence][0]
                newest = self.oracle.newest_valid(competence, days, today)
                in_esr = self.trust.esr.days(person, competence)
                user = open_accounts[0] if open_accounts else account(person)
                in_lms = self.trust.lms.completions(user, name)
                note(f"{person} {name}: true {sorted(days)}, in ESR {in_esr}, in the LMS {sorted(in_lms)}")
                assert len(in_esr) == len(set(in_esr))
                assert set(in_esr) <= days
                if person != records[0]:
                    continue
                assert compliance.get((person, competence)) == (newest and self.oracle.expiry(competence, newest))
                assert self.oracle.newest_valid(competence, set(in_esr), today) == newest
                if not is_flagged:
                    assert self.oracle.newest_valid(competence, in_lms, today) == newest
                    is_current = self.trust.lms.certified_on(user, name) == newest
                    assert is_current == ((user.partition("-")[2], name) not in not_current)
                    assert in_lms <= days or person in contested

    def _apply_mappings(self):
        mappings = [row for row in self.trust.settings["mappings"] if self.is_mapped or row["certification"] != "RESUS"]
        self.trust.apply_mappings(mappings=mappings, on_removal="withdraw" if self.removes_copies else "report")
        if self.lms_is_up:  # the command runs the bridge, with last night's settings
            self.oracle.note_lms_read()

    def _redate(self, training, day):
        self.trust.lms.redate(*self._in_lms(training), training.day, day)

    def _unused_day(self, person, age):
        """Two records of one day are the same training, which the oracle does not model."""
        records = next((pair for pair in self.pairs if person in pair), (person,))
        while any((record, self.trust.ago(age)) in self.oracle.used_days for record in records):
            age += 1
        day = self.trust.ago(age)
        self.oracle.used_days.add((person, day))
        return day

    def _in_lms(self, training):
        return account(training.person), CERTIFICATIONS[training.competence][0]

    def _choose(self, origin, changes, *, in_lms=False):
        """Yield records of one origin, each with a new day. With ``in_lms``, only those that the LMS shows."""
        for choice, age in changes:
            if candidates := self.oracle.from_origin(origin):
                training = pick(candidates, choice)
                if in_lms and self.oracle.looks_lost_if_changed(training):
                    continue
                if not in_lms or training.day in self.trust.lms.completions(*self._in_lms(training)):
                    yield training, self._unused_day(training.person, age)


def pick(items, number):
    return items[number % len(items)]


@pytest.mark.timeout(EXAMPLES * 300)
def test_both_sides_and_compliance_agree_with_the_oracle():
    """An example runs the bridge for about 15 nights, so there are few and they are not shrunk."""
    options = settings(
        max_examples=EXAMPLES,
        stateful_step_count=30,
        phases=[Phase.generate],
        suppress_health_check=list(HealthCheck),
    )
    run_state_machine_as_test(TrainingMachine, settings=options)
