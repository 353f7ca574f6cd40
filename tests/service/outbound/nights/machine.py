"""Random histories of a small trust, run through outbound's rules against an in-memory LMS and ESR.

``ESRBRIDGE_TEST_NIGHTS=100000`` runs unseeded histories until that many nights have passed. Add ``-s`` for the counts.
"""

import os
import re
from collections import Counter, defaultdict
from contextlib import suppress
from dataclasses import replace
from datetime import timedelta

import pytest
from hypothesis import HealthCheck, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, rule, run_state_machine_as_test
from tests.unit.services.outbound.nights.bridge import KINDS, LIMIT, Bridge, achieve
from tests.unit.services.outbound.nights.world import OWN, VALUES, Employee, Esr, Lms, OutageError, list_expected

from services.outbound.rules.repairs import UNDOABLE_CODES
from shared import events
from shared.errors import DecisionError
from shared.events import Job, Person, TrainingCopy
from shared.events.terms import NO_CAUSE

NIGHTS = int(os.environ.get("ESRBRIDGE_TEST_NIGHTS", "0"))
COUNTS = Counter()

PEOPLE = st.sampled_from(["1", "2", "3", "4", "12", "34", "23", "123", "1234", "5", "345"])
"""Each character is a person. Several at a time exceed the limit."""
PAIRS = ("12", "43")
CONTENTS = (*VALUES, "999-", "FIRE", "RESUS", OWN)
CERTIFICATIONS = st.sampled_from(["FIRE", "RESUS"])
DAYS = st.sampled_from(["2026-01-05", "2026-01-06", "2026-01-07"])
DETAILS = st.sampled_from(["assignment", "last_name", "email", "title"])
VARIANTS = st.sampled_from("abc")


class Nights(RuleBasedStateMachine):
    def __init__(self):
        super().__init__()
        self.lms, self.esr = Lms(), Esr()
        self.bridge = Bridge(self.lms, self.esr)
        self.completions, self.achievements, self.revision = {}, defaultdict(lambda: ("", set())), 0
        self.backup, self.shown, self.allowance = self.lms.back_up(), [], 0
        self.blocked, self.approved, self.listed = {}, set(), set()
        self.closed_by_hand, self.unverified = set(), set()
        """People whose records may have come or gone since they were compared. A plan or rollback does not look."""

    @initialize(trained=st.sampled_from(["1234", "12"]))
    def go_live(self, trained):
        self.hire("1234")
        self.train_in_esr(trained, "FIRE", "2026-01-05", "a")
        self.run_night()
        self.train_in_lms(trained, "2026-01-05")
        self.back_up()

    @rule(people=PEOPLE)
    def hire(self, people):
        for person in people:
            new = Employee("Sampleton", f"{person}@trust.example", f"{person}a")
            self._publish(person, replace(self.esr.people.get(person, new), last_day=""))

    @rule(people=PEOPLE, notice=st.sampled_from([-1, -2, 1]))
    def leave(self, people, notice):
        for person in self._known(people):
            self._publish(person, replace(self.esr.people[person], last_day=str(self.bridge.day + timedelta(notice))))

    @rule(people=PEOPLE, name=DETAILS, variant=VARIANTS)
    def correct_details(self, people, name, variant):
        for person in self._known(people):
            value = person + variant + "@trust.example" * (name == "email")
            self._publish(person, replace(self.esr.people[person], **{name: value}))

    @rule(pair=st.sampled_from(PAIRS))
    def merge_or_undo(self, pair):
        record = self.esr.people[pair[0]]
        self._publish(pair[0], replace(record, same_as="" if record.same_as else pair[1]))
        self.approved |= {(person, "account") for person in pair}
        self._unblock(pair, ("FIRE", "RESUS", OWN))  # a record's own training waits while it is merged

    @rule(people=PEOPLE, certification=CERTIFICATIONS, day=DAYS, variant=VARIANTS)
    def train_in_esr(self, people, certification, day, variant):
        for person in self._known(people):
            self.revision += 1
            if (person, certification) not in self.esr.training:
                self.achievements[person, certification] = (str(self.revision), set())
            key, versions = self.achievements[person, certification]
            expires_on, copy = f"2027-01-1{'abc'.index(variant)}", TrainingCopy(certification, day)
            self.esr.training[person, certification] = (day, expires_on)
            details = {"expires_on": expires_on, "replaces": tuple(sorted(versions - {copy}))}
            self.bridge.receive_training(achieve(person, key, self.revision, certification, day, **details))
            versions.add(copy)
            self.blocked.pop((person, certification), None)

    @rule(people=PEOPLE, certification=CERTIFICATIONS)
    def remove_in_esr(self, people, certification):
        for person in (person for person in people if self.esr.training.pop((person, certification), None)):
            self.revision += 1
            key, versions = self.achievements[person, certification]
            values = {"person_id": person, "key": key, "revision": self.revision, "copies": tuple(sorted(versions))}
            self.bridge.receive_training(events.CompetenceWithdrawn(vpd="999", cause=NO_CAUSE, withdraw=True, **values))

    @rule(people=PEOPLE, day=st.none() | DAYS)
    def train_in_lms(self, people, day):
        """Complete or correct the LMS's own certification, or without a day remove it."""
        for person in (person for person in people if person in self.lms.accounts):
            if (old := self.completions.get(person, "")) and (person, OWN, old) not in self.lms.list_facts():
                continue
            if old:
                self.lms.record(person, OWN, self.completions.pop(person), is_removed=True)
            if day:
                self.lms.record(person, OWN, day, replaces=old * (old != day))
                self.completions[person] = day
            if day or old:
                self.bridge.receive_completion(person, day or old, is_active=bool(day))

    @rule(people=PEOPLE, name=st.sampled_from(["last_name", "email", "job", "suspended", "deleted"]), variant=VARIANTS)
    def edit_account(self, people, name, variant):
        self.unverified |= set(people) if name == "deleted" or (name, variant) == ("job", "c") else set()
        for person in (person for person in people if person in self.lms.accounts):
            if name == "deleted":
                self.lms.delete(person)
            elif name == "suspended":
                self.lms.edit(person, suspended=not self.lms.accounts[person].suspended)
                self.closed_by_hand |= {person} if self.lms.accounts[person].suspended else set()
            elif name != "job":
                self.lms.edit(person, **{name: f"edited-{person}{variant}@lms.example"})
            for key in [key for key in self.lms.jobs if (key[0], name) == (person, "job")]:
                job = self.lms.jobs.pop(key)
                self.lms.jobs |= {key: replace(job, full_name=f"edited-{variant}")} if variant != "c" else {}

    @rule(people=PEOPLE, edit=st.sampled_from(["expiry", "remove", "redate"]))
    def edit_copies(self, people, edit):
        self.unverified |= set(people) if edit != "expiry" else set()
        for key, record in list(self.lms.training.items()):
            if key[0] in people and key[1] != OWN and record.origin == "bridge" and not record.is_removed:
                values = {"expires_on": "2030-01-01"} if edit == "expiry" else {"is_removed": True}
                self.lms.training[key] = replace(record, **values)
                if edit == "redate" and not record.replaces:
                    day = key[2].replace("-01-", "-02-")
                    self.lms.record(*key[:2], day, record.expires_on, "bridge", replaces=key[2])

    @rule()
    def back_up(self):
        self.backup = self.lms.back_up()

    @rule()
    def restore(self):
        self.lms.restore(self.backup)
        self.unverified |= set(self.esr.people)

    @rule()
    def recreate_deleted_accounts(self):
        for person, item in self.bridge.people.items():
            if item.row.matched == "asked" and person not in self.lms.accounts:
                self.bridge.forget(person)
                self._unblock(person)

    @rule(age=st.integers(1, 4), verdict=st.sampled_from(["approved", "rejected"]), people=st.just("") | PEOPLE)
    def decide(self, age, verdict, people):
        """Decide on a list that was shown after this night or an earlier entry."""
        for hold in self.shown[-age:][:1]:
            waiting = {as_shown(change) for change in self.bridge.show(hold.kind).changes}
            covered = [change for change in hold.changes if as_shown(change) in waiting]
            covered = [change for change in covered if change.person_id in people] or covered
            with suppress(DecisionError):
                self.bridge.decide(hold.kind, hold.checksum, verdict, {entry.person_id for entry in covered if people})
                COUNTS[f"{hold.kind} {verdict}"] += 1
                if verdict == "approved":
                    topics = {topic for change in covered for topic in list_topics(hold.kind, change)}
                    self.approved |= topics
                    self.blocked = {fact: value for fact, value in self.blocked.items() if fact[:2] not in topics}
                elif hold.kind == "esr-withdrawals":
                    kept = {entry.person_id for entry in covered} - {entry.person_id for entry in self._show(hold.kind)}
                    self.completions |= {entry.person_id: entry.before for entry in covered if entry.person_id in kept}

    @rule(is_in_esr=st.booleans(), people=PEOPLE, verdict=st.sampled_from(["approved", "rejected"]))
    def remove_training_and_decide(self, is_in_esr, people, verdict):
        """The separate steps seldom come in this order."""
        if is_in_esr:
            self.remove_in_esr("1234", "FIRE")
        else:
            self.train_in_lms("1234", None)
        self.run_night()
        self.decide(1, verdict, people)

    @rule(edit=st.sampled_from(["last_name", "email"]), news=DETAILS, variant=VARIANTS)
    def correct_edited_accounts(self, edit, news, variant):
        self.edit_account("23", edit, variant)
        self.run_night()
        self.correct_details("12", news, variant)
        self.run_night()

    @rule(others=PEOPLE, people=st.just("") | PEOPLE)
    def approve_an_outdated_list(self, others, people):
        self.leave("34", -1)
        self.run_night()
        self.leave(others, -1)
        self.run_night()
        self.decide(2, "approved", people)
        self.run_night()
        self.hire("34")

    @rule(calls=st.integers(0, 4), loses_reply=st.booleans())
    def run_night_with_outage(self, calls, loses_reply):
        self.lms.calls_left, self.lms.loses_reply = calls, loses_reply
        try:
            self.run_night()
        except OutageError:
            COUNTS["outages"] += 1
            self.unverified |= {person for person, _ in self.lms.calls[-1:]}
        self.lms.calls_left = None

    @rule(nights=st.integers(1, 2))
    def run_nights(self, nights):
        for _ in range(nights):
            self.run_night()

    @rule()
    def run_night(self):
        self.bridge.now += timedelta(days=1)
        self.allowance += LIMIT  # what was admitted before an outage is made later
        self.bridge.retry_refusals()
        self.drop_unneeded_blocks()
        COUNTS["nights"] += 1
        try:
            self._sync_as_planned()
            self.bridge.send_completions()
            self.bridge.reconcile()
        finally:
            self._check_nothing_held_was_done()
        self.lms.calls_left = None
        self.allowance = 0
        self._check_second_night()
        self._check_attention()

    @rule(people=st.just("") | PEOPLE, news=DETAILS)
    def roll_back_a_night(self, people="", news=""):
        """Write the accounts and training stages in plan mode, and take them back."""
        self.correct_details(people, news, "b")
        before, self.bridge.is_planning = self._facts(), True
        self.bridge.sync()
        self.bridge.is_planning, written = False, self._facts()
        self.bridge.roll_back()
        after = self._facts()
        COUNTS["rollbacks"] += written != before
        for fact in (fact for fact in before | after if fact[0] not in self.unverified and fact[1] != OWN):
            if (fact[0], "account", "") not in before and fact[1] in ("account", *VALUES):
                assert after[fact[0], "account", ""] == "suspended", f"rollback left a new account open: {fact}"
            elif not (fact[2] and fact in before):  # ESR's corrections to training are never taken back
                assert after.get(fact) == before.get(fact), f"rollback did not restore {fact}"
        self.run_night()

    @rule()
    def undo_repairs(self):
        self.run_night()
        values = [value.drift for value in self.bridge.earlier.pop("repair", {}).values()]
        for drift in (drift for drift in values[-1:] if drift.code in UNDOABLE_CODES):
            before = self._facts()
            self.bridge.undo(drift)
            self._unblock(drift.person_id)
            self.run_night()
            for value in drift.values:
                fact = (drift.person_id, drift.reference if drift.completed_on else value.name, drift.completed_on)
                if before.get(fact) == value.written and self._expected().get(fact) == value.written:
                    assert self._facts().get(fact) == value.in_lms, f"rollback did not restore the edit of {fact}"
                    COUNTS["undone repairs"] += 1

    @invariant()
    def drop_unneeded_blocks(self):
        """A held change may go ahead once either side has changed what it is about."""
        if self.blocked:
            facts, expected = self._facts(), self._expected()
            self.blocked = {key: old for key, old in self.blocked.items() if old == select(key, facts, expected)}

    def _sync_as_planned(self):
        planned, before = list(self.bridge.plan()), self._facts()
        self.lms.calls.clear()
        self.bridge.sync()
        facts = self._facts()
        waiting = []
        for person, _, kind, key, _ in (item for item in planned if item[1] == "over-limit"):
            if kind == "suspensions":
                waiting.append((person, "", ""))
            else:
                copies = self.bridge.people[person].deliveries[key].delivery.withdrawals
                waiting += [(person, copy.certification, copy.completed_on) for copy in copies]
        predicted = apply_plan(before, planned, waiting)
        for fact in predicted | facts:
            if fact[0] in self.lms.accounts.keys() - self.unverified:
                actual, wanted = (fact in side if fact[2] else side.get(fact) for side in (facts, predicted))
                assert actual == wanted, f"the night did not follow the plan for {fact}: {planned}"
        closed = [call for call in self.lms.calls if call[1] == "suspend" and (call[0], "account") not in self.approved]
        assert len(closed) <= self.allowance, f"a change that should be held was made: {closed}"

    def _check_nothing_held_was_done(self):
        facts = self._facts()
        for topic, (old, _) in self.blocked.items():
            assert select(topic, facts) == [old], f"a held change was made: {topic}"

    def _check_second_night(self):
        self.lms.calls.clear()
        self.esr.calls.clear()
        self.bridge.sync()
        self.bridge.send_completions()
        self.bridge.reconcile()
        assert not self.lms.calls + self.esr.calls, "a second night made changes"

    def _check_attention(self):
        holds = [hold for hold in map(self.bridge.show, KINDS) if hold.changes]
        self.shown += holds
        held = {topic for hold in holds for change in hold.changes for topic in list_topics(hold.kind, change)}
        facts, expected, self.listed = self._facts(), self._expected(), held | set(self.bridge.list_attention())
        self.blocked |= {topic: select(topic, facts, expected) for topic in held}
        closed = [person for person in self.esr.people if person not in self.lms.accounts]
        closed += [person for person in self.esr.people if expected[person, "account", ""] != "open"]
        self._unblock(closed, CONTENTS)  # a leaver's account needs no repair
        for fact in (fact for fact in facts | expected if facts.get(fact) != expected.get(fact)):
            assert fact[:2] in self.listed or not self._matters(fact, facts, expected), f"{fact} needs no attention"
        compared = {person for person in self.lms.accounts if self._is_open(person, facts, expected)}
        self.unverified -= compared - {person for person, topic in self.listed if topic not in VALUES}

    def _matters(self, fact, facts, expected):
        """Administrators may suspend anyone. Only an open account's contents count, and a leaver needs none."""
        person, topic, _ = fact
        if topic == "account":
            is_locked = facts.get(fact) == "suspended" and person in self.closed_by_hand
            return not (is_locked or (fact not in facts and expected[fact] == "suspended"))
        if topic.startswith("999-") and any(record.last_day for record in self._list_records(person)):
            return False
        if topic.startswith("999-") and fact not in expected and facts[fact][1]:
            return False  # an ended job is history
        return topic == "sent" or self._is_open(person, facts, expected)

    def _unblock(self, people, prefix=""):
        self.blocked = {
            key: old for key, old in self.blocked.items() if not (key[0] in people and key[1].startswith(prefix))
        }

    def _list_records(self, person):
        record = self.esr.people[person]
        return [record, *(self.esr.people[key] for key in record.same_as)]

    def _is_open(self, person, facts, expected):
        return facts.get((person, "account", "")) == expected[person, "account", ""] == "open"

    def _facts(self):
        return self.lms.list_facts() | self.esr.list_facts()

    def _expected(self):
        holders = {person: "holder" for person, item in self.bridge.people.items() if item.row.holder[4:] == person}
        return list_expected(self.esr, self.completions, holders, str(self.bridge.day))

    def _show(self, kind):
        return self.bridge.show(kind).changes

    def _known(self, people):
        return [person for person in people if person in self.esr.people]

    def _publish(self, person, record):
        self.esr.people[person] = record
        job = Job(record.assignment, primary=True, position_name=record.title)
        values = {name: getattr(record, name) for name in ("last_name", "email", "same_as")}
        values |= {"employee_number": f"2900000{person}", "first_name": "Fern", "termination_date": record.last_day}
        self.bridge.receive_person(Person(person, "leaver" if record.last_day else "employee", jobs=(job,), **values))


def as_shown(change):
    return change.key, change.subject, change.before, change.after, change.state


def select(topic, *sides):
    return [{fact: value for fact, value in side.items() if fact[:2] == topic} for side in sides]


def list_topics(kind, change):
    """Return what a held change is about, going by the text that an operator sees."""
    words = change.subject.replace(",", "").split()[kind == "repairs" :]
    return [(change.person_id, word) for word in words or ["account"]]


def apply_plan(facts, planned, waiting):
    """Return the facts that a plan predicts. ``waiting`` has what it says is over a limit."""
    facts = dict(facts)
    for person, kind, subject, before, after in planned:
        if kind == "new-account":
            name, username, email = after.split(", ")
            values = {"account": "open", "username": username, "last_name": name.split()[1], "email": email}
            facts |= {(person, topic, ""): value for topic, value in values.items()}
        elif kind in ("suspension", "reactivation") and not after and (person, "", "") not in waiting:
            facts[person, "account", ""] = "suspended" if kind == "suspension" else "open"
        elif kind == "value" and (person, "", "") not in waiting:
            facts[person, subject, ""] = after
        elif kind == "job":
            facts[person, subject, ""] = (
                (after.split(";")[0], "".join(re.findall(r"end (\S+)", after))) if after else None
            )
        elif kind == "certification":
            facts[person, subject, after] = ""
        elif kind == "withdrawal" and not after and (person, subject, before) in waiting:
            waiting.remove((person, subject, before))  # ESR may have had two records of that day
        elif kind == "withdrawal" and not after:
            facts.pop((person, subject, before), None)
    return facts


@pytest.mark.system
@pytest.mark.timeout(600 + NIGHTS / 10)
def test_random_histories_keep_the_promises():
    options = settings(max_examples=100, stateful_step_count=30, suppress_health_check=list(HealthCheck))
    options = settings(options, derandomize=options.derandomize and not NIGHTS, report_multiple_bugs=False)
    while True:
        run_state_machine_as_test(Nights, settings=options)
        if COUNTS["nights"] >= NIGHTS:
            break
    print(dict(sorted(COUNTS.items())))  # noqa: T201
