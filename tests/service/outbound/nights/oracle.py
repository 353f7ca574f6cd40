"""The promises that every night must keep, judged by what ESR and the LMS hold and by what an operator is shown."""

from collections import defaultdict
from datetime import timedelta
from typing import NamedTuple

from tests.service.outbound.nights.allowances import Allowances
from tests.service.outbound.nights.facts import is_renamed, list_differences, select
from tests.service.outbound.nights.hold_checks import HoldChecks
from tests.service.outbound.nights.limits import LOADS, Limits
from tests.service.outbound.nights.plan_checks import PlanChecks
from tests.service.outbound.nights.screens import (
    CONTENTS,
    IN_LMS,
    list_held_topics,
    list_topics,
)
from tests.service.outbound.nights.truth import PARTNERS
from tests.service.outbound.nights.world import IN_ESR, JOB, TRAINING, VALUES, Fact, Topic, to_person


class Block(NamedTuple):
    """Why a topic must stay as it is: held, rejected or undone. It lasts until either side changes that topic."""

    state: str
    kind: str
    actual: dict
    wanted: object


class Oracle(Allowances, PlanChecks, HoldChecks):
    def __init__(self, truth, lms, clock, policy):
        self._truth, self._lms, self._clock, self._policy = truth, lms, clock, policy
        self._limits = Limits(policy)
        self.facts, self.expected = {}, {}
        self.blocks: dict[Topic, Block] = {}
        self.approved: set[Topic] = set()
        self.kept: set[Fact] = set()
        """Copies whose withdrawal was rejected."""
        self.rejected_keys = set()
        self.closed_by_hand, self.once_merged = set(), set()
        self._unverified: set[Topic] = set()
        """Where records have come or gone since they were compared. A plan or rollback does not look for that."""
        self._edited: set[Topic] = set()
        """What has changed in the LMS behind the bridge's back."""
        self._with_news = set()
        self._asked_withdrawals: set[Fact] = set()
        """The copies whose withdrawal from the LMS has been on hold."""
        self._never_managed: set[Fact] = set()
        """The manager of each job that was created without one. Until ESR names one, the LMS's value stays."""
        self._overtaken = set()
        """Who has news in a late file that the next one corrects. They were in the batch when it was judged."""
        self._waiting: set[Topic] = set()
        self._held_values = set()
        """The key and new value of each change that was on hold yesterday."""
        self._was_rolled_back = False
        self.unconfirmed: set[Topic] = set()
        """What a faulty transport has kept from ESR, or ESR's answer from the bridge."""
        self._admitted_training: set[Fact] = set()
        """Certifications that were missing and not on hold yesterday, as for an account that is suspended."""

    # By day

    def notice_changes(self):
        """Take in what people have done to either side."""
        before, expected = self.facts, self.expected
        self.look()
        self.note_edits(before)
        self._with_news |= {fact.person for fact in list_differences(expected, self.expected)}
        for topic, block in list(self.blocks.items()):
            if block != self._build_block(topic, block.state, block.kind):
                del self.blocks[topic]
                if self._is_rejected_leaver_backdated(topic, block):
                    self._waiting.add(topic)  # that waits again, whatever the limit

    def _is_rejected_leaver_backdated(self, topic, block):
        is_rejected = (block.state, block.kind) == ("rejected", "upcoming-suspensions")
        return is_rejected and self._truth.has_left(topic.person, self._clock.today() + timedelta(days=1))

    def note_edits(self, before):
        self._edited |= {fact.topic for fact in list_differences(before, self.facts)}

    def note_lost_or_regained(self):
        """Take in which records the step in hand has made appear or disappear, or has cut off."""
        facts = self._lms.list_facts()
        for fact in list_differences(self.facts, facts):
            has_come_or_gone = (fact in facts) != (fact in self.facts)
            if fact.name == "idnumber":
                self._unverified |= list_topics(fact.person, IN_LMS)
            elif has_come_or_gone and fact.name not in IN_ESR:
                self._unverified.add(fact.topic)

    def note_overtaken(self, people):
        self._overtaken = self._with_news.intersection(people)

    def note_outage(self, before):
        """Take in the writes of a night that was cut short. The bridge may not have heard that they were made."""
        changed = {fact.topic for fact in list_differences(before, self.facts)}
        self._unverified |= {topic for topic in changed if topic.name in IN_LMS}

    def look(self):
        self.facts = self._lms.list_facts() | self._truth.esr.list_facts(self.once_merged)
        self.expected = self._truth.list_facts(self._clock.today())

    def block(self, topics, state, kind):
        for topic in topics:
            if topic.name == "account" or select(topic, self.facts) != select(topic, self.expected):
                self.blocks[topic] = self._build_block(topic, state, kind)

    def unblock(self, topics):
        for topic in topics:
            self.blocks.pop(topic, None)

    def approve(self, topics):
        self.approved |= topics
        self.unblock(topics)

    def reject(self, topics, kind):
        """Only what is still as it was shown is settled: either side may have moved on since the night."""
        if kind == "upcoming-suspensions":
            self.block(topics, "rejected", kind)
        for topic in topics & self.blocks.keys():
            self.blocks[topic] = self.blocks[topic]._replace(state="rejected", kind=kind)

    def is_rejected(self, kind, change):
        block = self.blocks.get(Topic(to_person(change.person_id), "account"))
        if "suspensions" in kind and block and block.state == "rejected":
            return True
        return change.state == "rejected"

    def is_open(self, person, facts):
        account = Fact(person, "account")
        return facts.get(account) == self.expected[account] == "open" and not is_renamed(person, facts)

    # By night

    def check_writes(self, before):
        """Check what a night did, even if it was cut short."""
        last_days = {person: record.last_day for person, record in self._truth.esr.people.items()}
        self._limits.begin_night(self._clock.today(), last_days)
        for topic, block in list(self.blocks.items()):
            if select(topic, self.facts) != block.actual:
                is_other_change = block.kind.endswith(("updates", "withdrawals", LOADS)) and self._is_outstanding(block)
                is_other_change |= topic in self.unconfirmed and select(topic, self.facts) != block.wanted
                is_other_change |= self._came_with_merge(topic, before) or self._is_other_copy(topic, before)
                is_other_change |= self._follows_other_record(topic, block)
                assert is_other_change or self._came_with_job(topic, before), (
                    f"a change that was {block.state} was made: {topic}"
                )
                del self.blocks[topic]
        self._note_managers(before)
        unapproved = defaultdict(set)
        for fact in list_differences(before, self.facts):
            if fact.topic not in self.approved:
                assert self.facts.get(fact) != "mistyped", f"an implausible expiry was sent: {fact}"
                unapproved[self._find_limit(fact, before)].add(fact.person)
        unapproved.pop(None, None)
        for kind, people in unapproved.items():
            self._limits.check_made(kind, people)

    def _note_managers(self, before):
        managers = {fact for fact in self.facts if fact.name == "manager"}
        self._never_managed |= {fact for fact in managers - before.keys() if not self.facts[fact]}
        self._never_managed -= {fact for fact in managers if self.expected.get(fact)}

    def list_lost_edits(self, before):
        """Return the values that someone typed into the LMS and that the night overwrote."""
        changed = list_differences(before, self.facts)
        return {fact: before[fact] for fact in changed if fact in self.facts and "edited" in before.get(fact, "")}

    def check_morning(self, before, screens):
        """Check what an operator sees after a whole night."""
        waiting = set()
        for hold in screens.holds:
            if hold.kind != "upcoming-suspensions":
                self._check_rejections(hold, screens)
                if self._has_used_no_limit(before, screens):
                    self._check_ordinary_work_passes(hold)
                waiting |= self._block_hold(hold)
        self._check_consequences(before)
        settled = self._list_settled("repairs")
        for topics in screens.differences:
            assert not topics <= settled, f"a settled difference needs attention: {topics}"
        listed = waiting | screens.listed | screens.unconfirmed | self.blocks.keys()
        for person in self._truth.merges:  # one record stands for both
            listed |= {Topic(person, name) for name in IN_ESR if Topic(PARTNERS[person], name) in listed}
        listed |= self._list_lost_in_doubt(screens.holds)
        differences = list_differences(self.facts, self.expected)
        differences = [fact for fact in differences if not self._reaches_esr_later(fact, before)]
        for fact in differences:
            if fact.topic not in listed and self._matters(fact):
                actual, wanted = self.facts.get(fact), self.expected.get(fact)
                raise AssertionError(f"a difference needs no attention: {fact} is {actual!r}, not {wanted!r}")
        for topic, block in self.blocks.items():
            if block.state == "held" and topic not in waiting | screens.listed:
                is_needed = any(self._matters(fact) for fact in differences if fact.topic == topic)
                assert not is_needed, f"a change left its hold undecided: {topic}"
        self.unconfirmed = screens.unconfirmed
        self._held_values = {(change.key, change.after) for hold in screens.holds for change in hold.changes}
        self._was_rolled_back, self._overtaken = False, set()
        self._end_night(before, screens)
        self._start_day(waiting, listed, {fact.topic for fact in list_differences(self.facts, self.expected)})

    def _end_night(self, before, screens):
        is_held = any(hold.kind == "suspensions" for hold in screens.holds)
        is_made = any(fact.name == "account" and fact in before for fact in list_differences(before, self.facts))
        self._limits.end_night(has_leavers=is_held or is_made or self._limits.is_after_outage)
        missing = {fact for fact in self.expected.keys() - self.facts.keys() if fact.name == "FIRE"}
        held = {topic for topic, block in self.blocks.items() if block.kind == LOADS}
        self._admitted_training = {fact for fact in missing if fact.topic not in held}

    def _find_manager(self, person):
        return self._truth.get_merge(self._truth.get_record(person).manager).holder

    def _start_day(self, waiting, listed, differing):
        for person in self._truth.esr.people:
            if Fact(person, "account") not in self.facts or self.expected[Fact(person, "account")] != "open":
                self.unblock(list_topics(person, CONTENTS) - self._list_lasting(person))  # a leaver needs no repair
                if Fact(person, "account") not in self.facts and self.expected[Fact(person, "account")] != "open":
                    self.unblock(list_topics(person, ("account", "idnumber")))
            elif self._is_open(person) and not listed & list_topics(person, ("account", *JOB, *TRAINING)):
                self._unverified -= list_topics(person, IN_LMS)
            elif self._is_open(person):
                self._unverified -= list_topics(person, IN_LMS) - listed - differing
        self.approved &= differing
        self._edited &= differing
        self._with_news &= {topic.person for topic in differing - self._edited}
        self._waiting = waiting

    def _list_lasting(self, person):
        """Return the kept edits that outlast an absence. A merged record's account gives its values up."""
        if person in self.once_merged:
            return set()
        return list_topics(person, VALUES) & self._list_settled("repairs")

    def _block_hold(self, hold):
        waiting = set()
        for change in hold.changes:
            topics = list_held_topics(hold.kind, change)
            self.block(topics - self.blocks.keys(), "held", hold.kind)
            waiting |= topics
            if hold.kind == "lms-withdrawals":
                self._asked_withdrawals |= {Fact(*topic, change.before) for topic in topics}
        return waiting

    def _list_settled(self, kind):
        return {topic for topic, block in self.blocks.items() if block.state != "held" and kind in block.kind}

    def _is_open(self, person):
        return self.is_open(person, self.facts)

    def _build_block(self, topic, state, kind):
        wanted = select(topic, self.expected)
        if "suspensions" in kind:  # a new leaving date is fresh news
            wanted = self._truth.get_record(topic.person).last_day
        return Block(state, kind, select(topic, self.facts), wanted)
