"""The part of the oracle that says which differences and changes are no fault. A change here needs fresh seeds."""

from tests.service.outbound.nights.facts import is_renamed, list_differences, select
from tests.service.outbound.nights.screens import list_topics
from tests.service.outbound.nights.truth import PARTNERS
from tests.service.outbound.nights.world import IN_ESR, JOB, OWN, TRAINING, Fact, Topic, to_person


class Allowances:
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

    def _list_lost_in_doubt(self, holds):
        """Return the LMS's own completions that it has lost while they are held or rejected. They await an approval."""
        changes = [change for hold in holds if hold.kind == "esr-completions" for change in hold.changes]
        people = {person for change in changes for person in self._truth.list_records(to_person(change.person_id))}
        lost = self.expected.keys() - self.facts.keys()
        return {fact.topic for fact in lost if fact.name == OWN and fact.person in people}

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
