"""The promises that every night must keep, judged by what ESR and the LMS hold and by what an operator is shown."""

from collections import defaultdict
from datetime import timedelta
from typing import NamedTuple

from tests.service.outbound.nights.limits import LOADS, Limits
from tests.service.outbound.nights.screens import CONTENTS, apply_plan, count_withdrawals, list_held_topics, list_topics
from tests.service.outbound.nights.truth import PARTNERS
from tests.service.outbound.nights.world import IN_ESR, JOB, OWN, TRAINING, VALUES, Fact, Topic, to_person

_IN_LMS = ("account", "idnumber", *CONTENTS)


class Block(NamedTuple):
    """Why a topic must stay as it is: held, rejected or undone. It lasts until either side changes that topic."""

    state: str
    kind: str
    actual: dict
    wanted: object


class Oracle:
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
                self._unverified |= list_topics(fact.person, _IN_LMS)
            elif has_come_or_gone and fact.name not in IN_ESR:
                self._unverified.add(fact.topic)

    def note_overtaken(self, people):
        self._overtaken = self._with_news.intersection(people)

    def note_outage(self, before):
        """Take in the writes of a night that was cut short. The bridge may not have heard that they were made."""
        changed = {fact.topic for fact in list_differences(before, self.facts)}
        self._unverified |= {topic for topic in changed if topic.name in _IN_LMS}

    def count_checked(self):
        """Return how much of the LMS a plan answers for."""
        people = self._truth.esr.people
        return {
            "people in plans": len(people),
            "people in plans: skipped": sum(list_topics(person, _IN_LMS) <= self._unverified for person in people),
            "topics in plans": len(people) * len(_IN_LMS),
            "topics in plans: skipped": len(self._unverified),
        }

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

    def check_plan(self, before, evidence, items, holds):
        """Check a night against its plan. ``evidence`` counts the items behind each fact before the night."""
        predicted = apply_plan(before, items)
        predicted |= self._check_pooled_evidence(before, evidence, items, predicted)
        surges = set()  # approving the plan would have covered these, but this night was live
        planned = {fact.topic for fact in predicted.keys() - before.keys() if fact.name == "FIRE"}
        still_held = self.blocks.keys() - planned  # a person's other record may be on hold already
        for hold in holds:
            for change in hold.changes if hold.kind.endswith(("updates", LOADS)) else ():
                surges |= list_held_topics(hold.kind, change) - still_held
        surging = {topic.person for topic in surges}
        surges |= {topic for topic in self._edited if topic.person in surging}  # only that write would overwrite them
        for fact in list_differences(predicted, self.facts):
            if fact.topic in self._unverified or fact.name in IN_ESR or fact.topic in surges:
                continue
            if is_renamed(fact.person, before) or (
                fact.name in JOB and self._is_job_unplanned(fact, before, predicted)
            ):
                continue
            if fact.name in TRAINING and fact in predicted and fact in self.facts:
                continue  # a plan shows no expiry
            if fact.name in ("idnumber", "middle_names") and fact not in before:
                continue  # nor these values of a new account
            lines = [(item.person_id, item.kind, item.subject, item.before, item.after) for item in items]
            raise AssertionError(f"the night did not follow the plan: {fact} is {self.facts.get(fact)!r}. {lines}")

    def _check_pooled_evidence(self, before, evidence, items, predicted):
        """Return the facts that outlast a withdrawal, because merged records each had evidence of that day."""
        left = evidence - count_withdrawals(items)
        pooled = {fact: before[fact] for fact in left if fact not in predicted}
        actual = self._lms.count_evidence()
        for fact in pooled:
            assert actual[fact] == left[fact] or fact.topic in self._unverified, f"a planned withdrawal is left: {fact}"
        return pooled

    def _is_job_unplanned(self, fact, before, predicted):
        manager = fact._replace(name="manager")
        managers = {predicted.get(manager), before.get(manager)}
        if fact == manager and not before.get(fact) and self._has_left_with_open_account(self.facts.get(fact)):
            return True  # a plan shows a job as it will be once the manager's suspension is approved
        if any(Topic(person, "title") in self._unverified or is_renamed(person, before) for person in managers):
            return True
        has_ended = fact not in self.expected or self._truth.has_left(fact.person, self._clock.today())
        if fact == manager and has_ended:
            return True  # a job that has ended in ESR does not follow its manager to another job
        # The job is written without its manager until they are back, which overwrites an edit.
        account = Fact(before.get(manager), "account")
        return fact.topic in self._edited and before.get(account) != self.facts.get(account)

    def _has_left_with_open_account(self, person):
        is_open = self.facts.get(Fact(person, "account")) == "open"
        return is_open and self._truth.has_left(person, self._clock.today())

    def note_stages_written(self, before):
        """What a stage wrote still counts towards the day's limits after its rollback."""
        self._was_rolled_back = self.facts != before

    def check_rollback(self, before):
        for fact in list_differences(before, self.facts):
            account = Fact(fact.person, "account")
            if fact.topic in self._unverified or fact.name == OWN:
                continue
            if fact.topic in self.unconfirmed:
                continue  # a delayed file from an earlier night may reach ESR meanwhile
            if fact.name == "manager" and self.facts.get(fact) == "" and self._is_job_at_rest(fact.person, before):
                continue  # a limit that go-live.md states
            if account not in before and fact.name in ("account", "idnumber", *VALUES):
                assert self.facts[account] == "suspended", f"a rollback left a new account open: {fact}"
            else:
                is_correction = fact.name in TRAINING and fact in before  # ESR's are never taken back
                assert is_correction, f"a rollback did not restore a value: {fact}"

    def _is_job_at_rest(self, person, before):
        return not self.is_open(person, before) or Topic(person, "manager") in self.blocks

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

    def _list_lost_in_doubt(self, holds):
        """Return the LMS's own completions that it has lost while they are held or rejected. They await an approval."""
        changes = [change for hold in holds if hold.kind == "esr-completions" for change in hold.changes]
        people = {person for change in changes for person in self._truth.list_records(to_person(change.person_id))}
        lost = self.expected.keys() - self.facts.keys()
        return {fact.topic for fact in lost if fact.name == OWN and fact.person in people}

    def _end_night(self, before, screens):
        is_held = any(hold.kind == "suspensions" for hold in screens.holds)
        is_made = any(fact.name == "account" and fact in before for fact in list_differences(before, self.facts))
        self._limits.end_night(has_leavers=is_held or is_made or self._limits.is_after_outage)
        missing = {fact for fact in self.expected.keys() - self.facts.keys() if fact.name == "FIRE"}
        held = {topic for topic, block in self.blocks.items() if block.kind == LOADS}
        self._admitted_training = {fact for fact in missing if fact.topic not in held}

    def _is_outstanding(self, block):
        """An edit may be repaired, or another record written, while the change still waits."""
        unwanted = [fact for fact, value in block.actual.items() if value != self.expected.get(fact)]
        return any(self.facts.get(fact) != self.expected.get(fact) for fact in unwanted)

    def _came_with_job(self, topic, before):
        """News about a job or its manager writes the whole job. Only an edited title or date can be repeated."""
        if topic.name not in JOB or self.blocks[topic].kind != "repairs":
            return False
        was_missing = select(topic, before).keys() != select(topic, self.facts).keys()
        manager = self._find_manager(topic.person)
        changed = {fact.person for fact in list_differences(before, self.facts)}
        is_approved = self.approved & list_topics(topic.person, JOB)  # news that had waited
        has_news = self._with_news & {topic.person, manager} or manager in changed or is_approved
        return has_news and (was_missing or topic.name == "manager")

    def _is_other_copy(self, topic, before):
        """Whether only an outdated copy has gone, which a restore had put in the place of the one that waits."""
        changed = set(list_differences(select(topic, before), select(topic, self.facts)))
        is_unwanted = changed.isdisjoint(self.facts.keys() | self.expected.keys() | self._asked_withdrawals)
        return self.blocks[topic].kind == "lms-withdrawals" and topic in self._edited and bool(changed) and is_unwanted

    def _follows_other_record(self, topic, block):
        """Which of two merged records is current shows only after the night. Another one is news from ESR."""
        wanted = self._build_block(topic, block.state, block.kind).wanted
        return topic.person in self._truth.merges and wanted != block.wanted

    def _came_with_merge(self, topic, before):
        """Whether the only change is a completion that this side already had under the person's other record."""
        if topic.name not in ("sent", OWN) or topic.person not in self._truth.merges:
            return False
        changed = list_differences(select(topic, before), select(topic, self.facts))
        return bool(changed) and all(fact._replace(person=PARTNERS[topic.person]) in before for fact in changed)

    def _find_manager(self, person):
        return self._truth.get_merge(self._truth.get_record(person).manager).holder

    def _reaches_esr_later(self, fact, before):
        """The LMS reports completions by ID number, and ESR would refuse one until a newer one has been withdrawn."""
        if fact.name not in IN_ESR:
            return False
        people = self._truth.list_records(fact.person)
        if any(is_renamed(person, before) for person in people):
            return True
        withdrawn = [other for other in before.keys() - self.facts.keys() if other.name == fact.name]
        is_after_withdrawal = any(it.person in people and it.detail >= fact.detail for it in withdrawn)
        is_after_late_answer = fact.topic in self.unconfirmed and not select(fact.topic, self.facts)
        return fact not in self.facts and (is_after_withdrawal or is_after_late_answer)

    def _start_day(self, waiting, listed, differing):
        for person in self._truth.esr.people:
            if Fact(person, "account") not in self.facts or self.expected[Fact(person, "account")] != "open":
                self.unblock(list_topics(person, CONTENTS) - self._list_lasting(person))  # a leaver needs no repair
                if Fact(person, "account") not in self.facts and self.expected[Fact(person, "account")] != "open":
                    self.unblock(list_topics(person, ("account", "idnumber")))
            elif self._is_open(person) and not listed & list_topics(person, ("account", *JOB, *TRAINING)):
                self._unverified -= list_topics(person, _IN_LMS)
            elif self._is_open(person):
                self._unverified -= list_topics(person, _IN_LMS) - listed - differing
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

    def _check_rejections(self, hold, screens):
        """A rejection settles: it needs no attention, and is not asked about again."""
        held = [change for change in hold.changes if change.state == "held"]
        number = screens.issues.get(hold.kind, 0)
        assert number <= len(held), f"rejected changes need attention: {hold.kind}"
        assert number == len(held), f"held changes need no attention: {hold.kind}"
        settled = self._list_settled(hold.kind)
        differing = {fact.topic for fact in list_differences(self.facts, self.expected)}
        for change in held:
            asked = list_held_topics(hold.kind, change) & differing
            is_other_job = change.subject == "job replaced" and change.key not in self.rejected_keys
            assert not asked or asked - settled or is_other_job, f"a settled change waits again: {asked}"
            is_closed = self.facts.get(Fact(to_person(change.person_id), "account")) == "suspended"
            if is_closed and self._truth.has_left(to_person(change.person_id), self._clock.today()):
                assert hold.kind != "job-updates", f"a suspended leaver's job waits: {change.key}"

    def _check_ordinary_work_passes(self, hold):
        """Rejected changes hold no others back. Nor do earlier days' batches."""
        held = [change for change in hold.changes if change.state == "held"]
        new = [change for change in held if self._is_first_held_tonight(hold.kind, change)]
        counted = [change for change in held if self._is_from_today(change) or self._is_altered(change)]
        people = [to_person(change.person_id) for change in new]
        records = [record for person in people for record in self._truth.list_records(person)]
        is_doubtful = hold.kind == "esr-completions" and self._truth.mistyped.intersection(records)
        if len(new) < len(counted) or is_doubtful:
            return
        groups = defaultdict(list)
        for person in people:
            group = self._limits.classify_leaver(person) if hold.kind == "suspensions" else hold.kind
            groups[group].append(person)
        for group, waiting in groups.items():
            self._limits.check_held(group, [*waiting, *self._overtaken.difference(waiting)])

    def _has_used_no_limit(self, before, screens):
        is_in_transit = self.unconfirmed or screens.unconfirmed
        return before == self.facts and not (self._limits.is_after_outage or is_in_transit or self._was_rolled_back)

    def _is_first_held_tonight(self, kind, change):
        is_known = list_held_topics(kind, change) & (self._waiting | self.blocks.keys())
        return self._is_from_today(change) and not is_known

    def _is_from_today(self, change):
        return change.since is not None and str(change.since).startswith(str(self._clock.today()))

    def _is_altered(self, change):
        return (change.key, change.after) not in self._held_values

    def _list_settled(self, kind):
        return {topic for topic, block in self.blocks.items() if block.state != "held" and kind in block.kind}

    def _check_consequences(self, before):
        """While a suspension waits, the leaver keeps their job, and their team keeps its manager."""
        for fact in list_differences(before, self.facts):
            if fact not in before or fact.topic in self._edited:
                continue
            is_reopened = self.facts.get(fact) == ""
            if fact.name == "end" and not is_reopened and self._awaits_suspension(fact.person):
                raise AssertionError(f"a job ended although the suspension waits: {fact}")
            if fact.name == "manager" and self.facts.get(fact) == "" and self._awaits_suspension(before[fact]):
                is_same = self._truth.get_record(fact.person).manager == before[fact] and self._is_open(fact.person)
                assert not is_same, f"a team lost its manager although the suspension waits: {fact}"

    def _awaits_suspension(self, person):
        block = self.blocks.get(Topic(person, "account"))
        return bool(block) and "suspensions" in block.kind and self._truth.has_left(person, self._clock.today())

    def _find_limit(self, fact, before):
        """Return the kind of hold whose limit a change counts towards, if any."""
        if fact.name == "idnumber" and fact in before:
            return "repairs"
        if fact.name == "account" and self.facts[fact] == "suspended" and fact.topic not in self._edited:
            return self._limits.classify_leaver(fact.person)
        account = Fact(fact.person, "account")
        if fact.person in self.once_merged or not before.get(account) == self.facts.get(account) == "open":
            return None
        if fact.name in JOB and fact not in before and self.approved & list_topics(fact.person, JOB):
            return None  # an approved update writes the whole job, even one that has been removed since
        if fact.topic in self._edited:
            concerned = {fact.person, self._find_manager(fact.person)} if fact.name in JOB else {fact.person}
            is_repair = fact.name != "manager" and concerned.isdisjoint(self._with_news)
            return "repairs" if is_repair else None
        return self._find_limit_of_untouched(fact, before)

    def _find_limit_of_untouched(self, fact, before):
        if fact.topic in self.unconfirmed:
            return None  # it was judged on the night on which it was first sent
        if fact not in self.facts and select(fact.topic, self.expected):
            return None  # half of a correction
        if fact.name == "FIRE" and fact not in before:
            return None if fact in self._admitted_training else LOADS
        return _find_limit_of_news(fact, before, self.facts)

    def _matters(self, fact):
        if (fact in self.kept and fact in self.facts) or self._is_shared(fact):
            return False
        if fact.name == OWN and self._truth.is_recalled(fact._replace(name="sent")):
            return False  # a false completion is the administrator's to remove, and is never written back
        if fact.name in IN_ESR:
            is_right_already = fact in self.facts and self.expected.get(fact) == "mistyped"
            return not is_right_already
        return self._matters_in_lms(fact)

    def _matters_in_lms(self, fact):
        """Administrators may suspend anyone. Only an open account's contents count, and a leaver needs none."""
        if fact.name == "idnumber":
            return self.facts.get(Fact(fact.person, "account")) == "open"
        if fact.name == "account":
            is_locked = self.facts.get(fact) == "suspended" and fact.person in self.closed_by_hand
            is_unneeded = fact not in self.facts and self.expected[fact] == "suspended"
            return not (is_locked or is_unneeded or is_renamed(fact.person, self.facts))
        if fact.name in JOB and not self._is_job_specified(fact):
            return False
        is_compared = fact.name != "middle_names" or self.expected.get(fact) or fact.topic not in self._edited
        return is_compared and self._is_open(fact.person)

    def _is_job_specified(self, fact):
        record = self._truth.get_record(fact.person)
        if fact not in self.expected:
            return not self.facts[fact._replace(name="end")]  # an ended job is history
        if fact.name == "manager" and not self.expected[fact] and self._awaits_suspension(self.facts.get(fact)):
            return False
        if fact.name != "manager" or not record.manager:
            return fact not in self._never_managed
        manager = self._truth.get_merge(record.manager).holder
        if self.expected[fact] and self._truth.get_merge(record.manager).current != record.manager:
            last_day = self._truth.esr.people[record.manager].last_day
            if last_day and last_day < self._clock.today():
                return False  # the post that ESR names has ended, although its holder stays under another record
        if self.expected[fact]:
            title = Topic(manager, "title")
            return self._is_open(manager) and select(title, self.facts).keys() == select(title, self.expected).keys()
        return self.facts.get(Fact(manager, "account")) != "open"

    def _is_shared(self, fact):
        """Merged records pool their training: either's may be copied, and only the newest is needed."""
        if fact.person not in self._truth.merges or fact.name not in (*IN_ESR, *TRAINING):
            return False
        partner = fact._replace(person=PARTNERS[fact.person])
        if fact.name == "returned":
            partner = partner._replace(name="FIRE")
        if fact in self.facts:
            return partner in self.expected
        if self._truth.is_recalled(partner):
            return True
        held = select(fact.topic, self.facts)
        if fact.name == "sent":
            held |= select(partner.topic, self.facts)
        return any(other.detail >= fact.detail for other in held)

    def _is_open(self, person):
        return self.is_open(person, self.facts)

    def _build_block(self, topic, state, kind):
        wanted = select(topic, self.expected)
        if "suspensions" in kind:  # a new leaving date is fresh news
            wanted = self._truth.get_record(topic.person).last_day
        return Block(state, kind, select(topic, self.facts), wanted)


def _find_limit_of_news(fact, before, after):
    if fact.name in VALUES:
        if not before[fact]:
            return None  # filling a field destroys nothing
        return f"updates of {fact.name}" if after[fact] else f"emptyings of {fact.name}"
    if fact.name == "title" and fact in before and fact in after:
        return "job-updates"
    if fact.name == "sent" and not select(fact.topic, before):
        return "esr-completions"
    if fact.name in JOB or select(fact.topic, after):
        return None
    return "esr-withdrawals" if fact.name == "sent" else "lms-withdrawals"


def is_renamed(person, facts):
    """Nothing can be written to an account until it has its ID number back."""
    return "edited" in facts.get(Fact(person, "idnumber"), "")


def select(topic, facts):
    return {fact: value for fact, value in facts.items() if fact.topic == topic}


def list_differences(one, other):
    return sorted(fact for fact in one | other if one.get(fact) != other.get(fact))
