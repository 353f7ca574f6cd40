"""The part of the oracle that compares a night with its plan, and a rollback with what was there before."""

from tests.service.outbound.nights.facts import is_renamed, list_differences
from tests.service.outbound.nights.limits import LOADS
from tests.service.outbound.nights.screens import IN_LMS, apply_plan, count_withdrawals, list_held_topics, list_topics
from tests.service.outbound.nights.world import IN_ESR, JOB, OWN, TRAINING, VALUES, Fact, Topic


class PlanChecks:
    def count_checked(self):
        """Return how much of the LMS a plan answers for."""
        people = self._truth.esr.people
        return {
            "people in plans": len(people),
            "people in plans: skipped": sum(list_topics(person, IN_LMS) <= self._unverified for person in people),
            "topics in plans": len(people) * len(IN_LMS),
            "topics in plans: skipped": len(self._unverified),
        }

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
