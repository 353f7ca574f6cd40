"""The part of the oracle that checks what is on hold, and says which limit a change counts towards."""

from collections import defaultdict

from tests.service.outbound.nights.facts import list_differences, select
from tests.service.outbound.nights.limits import LOADS
from tests.service.outbound.nights.screens import list_held_topics, list_topics
from tests.service.outbound.nights.world import JOB, VALUES, Fact, Topic, to_person


class HoldChecks:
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
