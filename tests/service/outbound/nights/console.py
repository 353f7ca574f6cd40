"""Reads what an operator is shown, through the services' routes."""

from collections import Counter, defaultdict

from shared.common.person_numbers import refer_to
from shared.contracts.administration.common import LIST_ISSUES
from shared.contracts.completions import confirmations
from shared.contracts.lms import accounts, approvals, reconciliation
from shared.contracts.reporting.training_record import GET_TRAINING_RECORD
from tests.service.outbound.nights import world
from tests.service.outbound.nights.screens import (
    CONTENTS,
    Screens,
    list_differing_topics,
    list_topics,
    name_training,
)
from tests.service.outbound.nights.world import to_id


class Console:
    def __init__(self, services, esr):
        self._services, self._esr = services, esr
        self.shown = []
        """Every version of a hold that has been read, oldest first. A decision may use an outdated one."""

    def read_holds(self):
        holds = self._services.call(approvals.LIST_HOLDS).holds
        return [self._services.call(approvals.GET_HOLD, hold.id, reveal=True) for hold in holds]

    def read_screens(self, *, may_keep_copies):
        call, issues, listed = self._services.call, Counter(), set()
        holds = self.read_holds()
        self.shown += holds
        for issue in call(LIST_ISSUES.on("outbound")):
            issues[issue.what] += issue.number
        differences = []
        for view in ("attention", "accepted", "repairs"):
            for entry in call(reconciliation.LIST_DIFFERENCES, view=view):
                assert entry.code != "copy-kept" or may_keep_copies, "removed training was not withdrawn"
                if entry.code == "earlier-certification-date":
                    continue  # the earlier day holds meanwhile, so this excuses no difference
                topics = list_differing_topics(entry.person_id, f"{entry.code} {entry.reference}")
                if view == "attention" and not entry.code.endswith("left-over"):  # nobody can have rejected those
                    differences.append(topics)
                if view != "repairs" or entry.state == "watched":  # for a day at most
                    listed |= topics
        return Screens(holds, issues, differences, listed | self._list_stuck_accounts(issues), self._list_unconfirmed())

    def list_counted_days(self, person):
        """Return the days of the training that counts for compliance, by its name."""
        days = defaultdict(set)
        for row in self._services.call(GET_TRAINING_RECORD, refer_to(to_id(person))).rows:
            days[name_training(row.title)] |= {str(training.achieved_on) for training in row.counting}
        return days

    def list_overwritten(self):
        return self._services.call(reconciliation.LIST_OVERWRITTEN, reveal=True)

    def list_refused_with_file(self):
        completions = self._services.call(confirmations.GET_LEDGER).completions
        refused = [item for item in completions if item.now.state == "rejected" and item.now.code.startswith("F")]
        return [completion.items[-1].sent for completion in refused]

    def has_refused_repair(self):
        entries = self._services.call(reconciliation.LIST_DIFFERENCES, view="attention")
        return any(entry.state == "refused" for entry in entries)

    def _list_unconfirmed(self):
        """An item that was sent again stays open, so only the last one of each reference counts."""
        items = self._services.call(confirmations.LIST_ITEMS)
        latest = {item.sent.reference: item for item in sorted(items, key=lambda item: item.sent.sent_file)}
        people = {item.sent.person_id for item in latest.values() if item.state == "open"}
        people |= {case.person_id for case in self.list_refused_with_file()}
        return {topic for person in people for topic in list_topics(person, world.IN_ESR)}

    def _list_stuck_accounts(self, issues):
        call, listed = self._services.call, set()
        if issues["matches"]:
            for question in call(accounts.LIST_MATCHES):
                listed |= list_topics(question.person_id, ("account", "idnumber", *CONTENTS))
        if issues["accounts-refused"] or issues["jobs-refused"]:
            for person in self._esr.people:
                account = call(accounts.GET_ACCOUNT, to_id(person))
                if account.refused:
                    listed |= list_topics(account.person_id, ("account", *world.VALUES))
                if account.jobs_refused:
                    listed |= list_topics(account.person_id, world.JOB)
        return listed
