"""The steps of a history in which an operator decides something."""

from shared.contracts.lms import accounts, approvals, reconciliation
from shared.contracts.staff.people import DECIDE_DUPLICATE
from shared.contracts.training import recalls
from shared.network.service_client import RefusedError
from tests.service.outbound.nights import world
from tests.service.outbound.nights.facts import list_differences
from tests.service.outbound.nights.screens import (
    CONTENTS,
    list_differing_topics,
    list_held_topics,
    list_topics,
)
from tests.service.outbound.nights.truth import PARTNERS, Merge
from tests.service.outbound.nights.world import EVIDENCE, FIRST_DAY, OWN, Fact, Topic, to_id, to_person

_SHOWN_NAMES = {"title": "full_name"}
DECISIONS = {"approve": approvals.APPROVE_HOLD, "reject": approvals.REJECT_HOLD}
RECALL_DECISIONS = {"approve": approvals.APPROVE_RECALL, "reject": approvals.REJECT_RECALL}


class ConsoleSteps:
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
        hold = self.services.call(approvals.GET_RECALL, recall.number)
        unlisted = {fact.person for fact in copies} - {to_person(change.person_id) for change in hold.changes}
        assert not unlisted, f"a recall left people out: {unlisted}"
        named = {fact for fact in copies if fact.person in people}
        only = sorted({to_id(fact.person) for fact in named})
        self.services.call(RECALL_DECISIONS[verdict], recall.number, checksum=hold.checksum, only=only)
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


def _as_shown(kind, change):
    """A decision on training is about what would be written, whatever the other side has by then."""
    before = "" if kind.endswith("-completions") else change.before
    return change.key, change.subject, before, change.after, change.state
