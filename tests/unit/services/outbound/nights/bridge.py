"""Outbound without a database: it loads, stores and executes as the service does, and leaves decisions to the rules."""

from collections import Counter, defaultdict
from dataclasses import dataclass, field, replace
from datetime import UTC, date, datetime

import msgspec

from services.outbound.model import copies
from services.outbound.model.accounts import AccountResult, AccountRow, MatchState
from services.outbound.model.changes import SiteAbilities
from services.outbound.model.completions import CompletionCase, DesiredCompletion
from services.outbound.model.drift import Difference, ExpectedTraining, PersonRecords
from services.outbound.model.drift import DifferenceCode as Code
from services.outbound.model.esr_records import CompletionContent
from services.outbound.model.esr_state import CompletionItem
from services.outbound.model.holds import WAITING_STATES, HeldChange, Hold, HoldKind
from services.outbound.model.jobs import JobReferences, JobsRow, UnverifiedJob
from services.outbound.rules import accounts, admission, completions, descriptions, groups, jobs, repairs, reversal
from services.outbound.rules import training as training_rules
from services.outbound.rules.desired_state import suspension_date
from services.outbound.rules.drift import ObservedState, add_edits, decide_drift
from services.outbound.rules.tracking import track
from shared import events
from shared.config import TrustConfig
from shared.events import LmsCompletion, Person
from shared.events.terms import NO_CAUSE
from shared.lms.linking_port import ExistingJob
from tests.unit.services.outbound.nights.world import OWN

LIMIT = 1
TRUST = TrustConfig.model_validate(
    {
        "vpd": "999",
        "lms": {
            "driver": "totara-plugin",
            "url": "https://lms.example",
            "graphql": {"client_id": "bridge", "client_secret_file": "secret"},
        },
        "accounts": {"jobs": True, "max_suspensions_always": LIMIT},
    }
)
ABILITIES, NO_REFERENCES = SiteAbilities(), JobReferences((), {})
KINDS = (HoldKind.SUSPENSIONS, HoldKind.LMS_WITHDRAWALS, HoldKind.ESR_WITHDRAWALS, HoldKind.REPAIRS)


@dataclass
class Stored:
    """A person's rows in all tables."""

    own: Person
    row: AccountRow
    is_released: bool = False
    look_on: date | None = None
    jobs: dict = field(default_factory=dict)
    are_jobs_dirty: bool = True
    jobs_refused: str = ""
    deliveries: dict = field(default_factory=dict)
    completion: CompletionCase | None = None
    completed_days: set = field(default_factory=set)

    def change(self, **values):
        self.row = replace(self.row, **values)

    def deliver(self, key, delivery):
        self.deliveries[key] = replace(self.deliveries[key], delivery=delivery)

    @property
    def own_days(self):
        is_active = self.completion and self.completion.desired.is_active
        return {self.completion.desired.content.achieved_on} if is_active else set()


class Bridge:
    def __init__(self, lms, esr):
        self.lms, self.esr, self.now = lms, esr, datetime(2026, 3, 3, 2, tzinfo=UTC)
        self.people, self.differences, self.earlier = {}, {}, defaultdict(dict)
        self.held, self.admitted, self.lists = {kind: {} for kind in KINDS}, Counter(), {}
        self.run, self.is_planning, self.has_checked = 0, False, False

    @property
    def day(self):
        return self.now.date()

    def receive_person(self, person):
        """As ``desired_store``."""
        key = person.person_id
        item = self.people.setdefault(key, Stored(person, AccountRow(key, 0, person, None)))
        item.own, item.is_released = person, item.is_released and self._closes_on(person) == item.row.closes_on
        self._save_person(item, person)
        members = [
            groups.Member("999", other.own, other.row.holder, other.row.seen and groups.AccountUse())
            for other in self.people.values()
            if key in (other.own.person_id, other.own.same_as, other.row.person.same_as, other.row.holder[4:])
            or f"999-{other.own.person_id}" in (f"999-{person.same_as}", item.row.holder)
            or other.row.holder == item.row.holder != ""
        ]
        for name, role in groups.assign_roles(members).items():
            other = self.people[name[4:]]
            other.change(holder=role.holder, has_been_grouped=other.row.has_been_grouped or bool(role.holder))
            if role.person != other.row.person:
                borrowed = {*other.row.borrowed_emails, role.person.email} - {other.own.email}
                other.change(borrowed_emails=sorted(borrowed))
                self._save_person(other, role.person)
                other.is_released = bool(role.person.same_as or (other.is_released and other.row.closes_on))

    def receive_training(self, event):
        item = self.people[event.person_id]
        old = item.deliveries.get(event.key)
        delivery = copies.apply_event(old and old.delivery, event, may_be_written=bool(old and item.row.seen))
        content = msgspec.structs.asdict(event) if isinstance(event, events.AchievementEvent) else old.content
        needs_approval = delivery.ended == "withdrawn" and bool(delivery.written)
        row = copies.DeliveryRow(event.person_id, event.key, content | {"cause": {}}, delivery, needs_approval)
        item.deliveries[event.key] = row

    def receive_completion(self, person, day, *, is_active=True):
        item = self.people[person]
        revision, sent = (item.completion.revision + 1, item.completion.items) if item.completion else (1, ())
        desired = DesiredCompletion(CompletionContent(OWN, OWN, day), is_active)
        item.completion = CompletionCase(person, OWN, revision, {}, desired, sent, item.own, False, False, "", "")
        item.completed_days.add(day)

    def plan(self):
        """As ``modes.preview``."""
        for key, item in self.people.items():
            decision = self._decide_account(item)
            items = list(descriptions.describe_account(TRUST, decision, ABILITIES))
            if decision.account:
                for change in self._decide_jobs(item, is_closed=decision.account.suspended)[2]:
                    items += descriptions.describe_job(change, None)
                for row in item.deliveries.values():
                    is_held = f"{key}/{row.key}" in self._list_waiting(HoldKind.LMS_WITHDRAWALS)
                    for change in training_rules.decide_withdrawals("999", row, self._load_known(item)):
                        items += descriptions.describe_training(change, is_held=is_held)
                    if change := self._decide_write(item, row):
                        items += descriptions.describe_training(change, descriptions.CompletionPreview("certified"))
            yield from ((key, *planned) for planned in items)
        for kind in (HoldKind.SUSPENSIONS, HoldKind.LMS_WITHDRAWALS):
            allowance, waiting = LIMIT - self.admitted[kind, self.day], self._list_waiting(kind)
            for key, change in admission.admit(self._propose(kind), self.held[kind], allowance, self.now).items():
                if change.state == "held" and key not in waiting:
                    yield change.person_id, "over-limit", kind, change.own_key, ""

    def sync(self):
        """As ``modes.night``: jobs come before accounts, and training after both."""
        for _ in range(10):
            self.admit(HoldKind.SUSPENSIONS)
            steps = (self._sync_jobs, self._sync_account)
            if not sum(step(item) for step in steps for item in self.people.values()):
                break
        else:
            raise AssertionError("the passes never finish")
        self.admit(HoldKind.LMS_WITHDRAWALS)
        for item in self.people.values():
            self._sync_training(item)

    def send_completions(self):
        self.admit(HoldKind.ESR_WITHDRAWALS)
        for key, item in self.people.items():
            while (case := item.completion) and (step := self._decide_completion(case)).change:
                if completions.needs_approval(case, step):
                    break
                reference = step.reference or f"{key}/{len(case.items)}"
                self.esr.load(key, reference, step.change, step.content.achieved_on, step.replaces)
                sent = CompletionItem(reference, step.change, step.content, "confirmed", step.replaces, "", reference)
                item.completion = replace(case, items=(*case.items, sent))

    def reconcile(self):
        """As ``modes.reconciliation``: up to three rounds of repairs, each followed by the passes and a read."""
        self.run += 1
        for rounds in range(4):
            self.lms.check_is_up()
            drifts = [drift for item in self.people.values() for drift in self._compare(item)]
            self.differences = track(self.differences, drifts, self.now, self.run)
            if rounds == 3 or not self._repair():
                break
            self.sync()
        for kind in KINDS:
            self.show(kind)

    def roll_back(self):
        """As ``modes.reversal``: training, then jobs and accounts."""
        for (person, _, key), value in self.earlier.pop("training", {}).items():
            item = self.people[person]
            gained = item.deliveries[key].delivery.written - set(value.copies)
            for copy in sorted(gained - self._load_known(item).own[person]):
                if not self._execute(training_rules.build_withdrawal("999", person, key, copy)).is_successful:
                    gained -= {copy}
            if gained:
                item.deliver(key, copies.record_reversal(item.deliveries[key].delivery, gained))
        earlier = self.earlier.pop("accounts", {})
        for person, item in self.people.items():
            values = {key[2]: value for key, value in earlier.items() if key[:2] == (person, "job")}
            written = {key: item.jobs.pop(key) for key in values if key in item.jobs}
            changes = reversal.decide_job_reversal(person, written, list(values.values()))
            item.jobs |= {key: value.job for key, value in values.items() if value.job}
            item.are_jobs_dirty |= bool(values)
            value = reversal.find_earlier_account([value for key, value in earlier.items() if key[0] == person])
            if value and (seen := item.row.seen):
                target = reversal.AccountReversal(item.row, seen, value.account, is_unlink=False)
                current = reversal.merge_observed(seen, self.lms.accounts.get(person))
                changes += reversal.decide_reversal(TRUST, target, current)
                seen, item.is_released = value.account or replace(seen, suspended=True), False
                item.change(seen=seen, is_pending=True, refused="")
            for change in changes:
                self._execute(change)

    def admit(self, kind, *, is_refresh=False):
        """As ``TrustHolds``."""
        proposed, stored = list(self._propose(kind)), self.held[kind]
        new = {key for key, item in admission.admit(proposed, stored, None, self.now).items() if item.state == "new"}
        allowance = None if is_refresh else LIMIT - self.admitted[kind, self.day]
        changes = admission.admit(proposed, stored, allowance, self.now)
        self.admitted[kind, self.day] += sum(changes[key].state == "approved" for key in new)
        self.held[kind] = {key: item for key, item in changes.items() if key in stored or item.state in WAITING_STATES}
        for change in changes.values():
            self._mark(kind, change)

    def show(self, kind):
        self.admit(kind, is_refresh=True)
        hold = Hold(kind, list(self._list_waiting(kind).values()))
        self.lists[hold.checksum] = {change.digest for change in hold.changes}
        return hold

    def decide(self, kind, checksum, verdict, only):
        for change in admission.choose_changes(self.show(kind), self.lists[checksum], only):
            self.held[kind][change.key], item = replace(change, state=verdict), self.people[change.person_id]
            if (kind, verdict) == (HoldKind.LMS_WITHDRAWALS, "rejected"):
                item.deliver(change.own_key, copies.keep_copies(item.deliveries[change.own_key].delivery))
            elif (kind, verdict) == (HoldKind.ESR_WITHDRAWALS, "rejected"):
                case = item.completion
                item.completion = replace(case, desired=replace(case.desired, is_active=True))
                self.receive_training(achieve(case.person_id, "lms:1", case.revision, OWN, change.before))
        self.show(kind)

    def undo(self, drift):
        self.differences[drift.id] = Difference(drift, "undoing", self.now)

    def forget(self, person):
        """As ``retry_store.forget_accounts``."""
        item = self.people[person]
        closed_on = item.row.closed_on if item.row.seen and item.row.seen.suspended else None
        item.change(seen=None, is_pending=True, refused="", closed_on=closed_on, matched=MatchState.NEW)
        item.jobs, item.are_jobs_dirty, item.jobs_refused = {}, True, ""
        for key, row in item.deliveries.items():
            state = row.delivery.state
            if state in ("delivered", "refused"):
                state = "withdrawn" if row.delivery.ended else "wanted"
            item.deliver(key, msgspec.structs.replace(row.delivery, written=frozenset(), code="", state=state))

    def _closes_on(self, person):
        return suspension_date(person, TRUST.accounts)

    def _save_person(self, item, person):
        item.look_on, item.are_jobs_dirty, item.jobs_refused = self._closes_on(person), True, ""
        item.change(person=person, closes_on=item.look_on, is_pending=True, refused="", matched=MatchState.NEW)

    def _list_waiting(self, kind):
        return {key: change for key, change in sorted(self.held[kind].items()) if change.state in WAITING_STATES}

    def _awaits_admission(self, item):
        row = item.row
        return row.is_leaver(self.day) and row.seen and not row.seen.suspended and not item.is_released

    def _load(self, item):
        key, state = item.row.person_id, ""
        if self._awaits_admission(item):
            state = "held" if key in self._list_waiting(HoldKind.SUSPENSIONS) else "new"
        kept = [other.drift for other in self.differences.values() if other.state in ("held", "returned")]
        return replace(item.row, admission=state, drift=[entry for entry in kept if entry.subject == (key,)])

    def _load_known(self, item):
        own = {events.TrainingCopy(OWN, day) for day in item.own_days}
        needed = own | {row.get_copy("certification") for row in item.deliveries.values() if not row.delivery.ended}
        return copies.KnownTraining(defaultdict(lambda: own), defaultdict(lambda: needed), defaultdict(list))

    def _propose(self, kind):
        for key, item in self.people.items():
            if kind is HoldKind.SUSPENSIONS and self._awaits_admission(item):
                fingerprint = "merged" if item.row.person.same_as else item.row.person.termination_date
                yield HeldChange(key, key, fingerprint, after=str(item.row.closes_on))
            for row in item.deliveries.values() if kind is HoldKind.LMS_WITHDRAWALS else ():
                if row.needs_approval and row.delivery.state == "withdrawing" and row.delivery.written:
                    values = (row.content["certification"], row.content["achieved_on"])
                    yield HeldChange(f"{key}/{row.key}", key, str(row.delivery.revision), *values)
            case = item.completion if kind is HoldKind.ESR_WITHDRAWALS else None
            if case and completions.needs_approval(case, self._decide_completion(case)):
                yield HeldChange(f"{key}/1", key, str(case.revision), "sent", case.desired.content.achieved_on)
        for item in self.differences.values() if kind is HoldKind.REPAIRS else ():
            if item.state in ("found", "held") and not item.is_approved:
                yield item.drift.describe("held" if item.state == "held" or not self.has_checked else "new")

    def _mark(self, kind, change):
        item, is_approved = self.people[change.person_id], change.state == "approved"
        if kind is HoldKind.REPAIRS and change.state != "new":
            state = "found" if is_approved else "held"
            self.differences[change.key] = replace(self.differences[change.key], state=state, is_approved=is_approved)
        elif is_approved and kind is HoldKind.SUSPENSIONS:
            item.is_released, item.row = True, replace(item.row, is_pending=True)
        elif is_approved and kind is HoldKind.LMS_WITHDRAWALS:
            item.deliveries[change.own_key] = replace(item.deliveries[change.own_key], needs_approval=False)
        elif is_approved:
            item.completion = replace(item.completion, is_approved=True)

    def _execute(self, change):
        for cause, value in reversal.list_replaced_values(change, self.day, is_planning=self.is_planning):
            self.earlier[cause].setdefault((value.person_id, value.kind, value.key), value)
        return self.lms.execute(change.person_id, change.operation, change.after)

    def _decide_account(self, item):
        """As ``AccountReader``."""
        decision = accounts.decide_account(TRUST, self._load(item), ABILITIES, self.day)
        current = self.lms.accounts.get(item.row.person_id)
        if (
            current
            and item.row.seen
            and any(step.operation == "update_account" or self.is_planning for step in decision.steps)
        ):
            return accounts.decide_account(TRUST, add_edits(TRUST, decision, current), ABILITIES, self.day)
        return decision

    def _sync_account(self, item):
        if not (item.row.is_pending or (item.look_on and item.look_on <= self.day)):
            return False
        decision = self._decide_account(item)
        row = decision.row
        if decision.steps and decision.steps[0].operation == "suspend" and not row.admission:
            item.change(closed_on=self.day)
        if row.admission or not decision.steps:
            result = accounts.record_no_change(TRUST, decision, self.day)
        elif (answer := self._execute(step := decision.steps[0])).is_successful:
            result = accounts.record_accepted(TRUST, decision, step, answer.lms_id, ABILITIES, self.day)
        else:  # as ``recover_missing``
            is_closed = step.operation == "suspend"
            result = AccountResult(row.person_id, 0, step.written if is_closed else None)
            item.change(matched=row.matched if is_closed else MatchState.ASKED)
        seen = result.account or row.seen
        item.are_jobs_dirty |= (seen and seen.suspended) != (row.seen and row.seen.suspended)
        item.is_released &= result.released is None
        item.look_on = result.look_on if result.done else item.look_on
        is_pending, closed_on = row.is_pending and not result.done, result.closed_on or item.row.closed_on
        item.change(seen=seen, refused=result.refused, is_pending=is_pending, closed_on=closed_on)
        return True

    def _decide_jobs(self, item, *, is_closed):
        account = item.row
        row = JobsRow(account.person_id, 0, 0, account.person, is_closed, item.jobs)
        kept = [other.drift for other in self.differences.values() if other.state in ("held", "returned")]
        kept = [entry for entry in kept if (entry.person_id, entry.kind) == (account.person_id, "job")]
        existing = {key[1]: ExistingJob("", job, "") for key, job in self.lms.jobs.items() if key[0] == row.person_id}
        row = replace(row, has_been_grouped=account.has_been_grouped, drift=kept, existing=existing)
        desired = jobs.list_desired_jobs(TRUST, row)
        return row, desired, jobs.decide_jobs(row, desired, NO_REFERENCES)

    def _sync_jobs(self, item):
        if not (item.are_jobs_dirty and item.row.seen):
            return False
        row, desired, changes = self._decide_jobs(item, is_closed=item.row.seen.suspended)
        result = jobs.record_jobs(row, desired, [(change, self._execute(change)) for change in changes], ())
        item.jobs, item.jobs_refused, item.are_jobs_dirty = result.jobs, result.refused, not result.done
        return True

    def _decide_write(self, item, row):
        is_due = training_rules.is_due(replace(row, is_merged=bool(item.row.person.same_as)), self.day)
        return is_due and training_rules.decide_write("999", row, self._load_known(item))

    def _sync_training(self, item):
        waiting = self._list_waiting(HoldKind.LMS_WITHDRAWALS)
        for key, row in item.deliveries.items() if item.row.seen else ():
            if row.delivery.withdrawals and f"{row.person_id}/{key}" not in waiting:
                known = self._load_known(item)
                results = {
                    entry.before: self._execute(entry) for entry in training_rules.decide_withdrawals("999", row, known)
                }
                failed = {copy: result.code for copy, result in results.items() if not result.is_successful}
                refused, code = training_rules.find_refused_withdrawals(row, failed, known)
                cleared = row.delivery.withdrawals - refused
                item.deliver(key, copies.record_withdrawals(row.delivery, cleared, refused, code))
        for key, row in item.deliveries.items() if item.row.seen else ():
            if change := self._decide_write(item, row):
                item.deliver(key, training_rules.record_answer(row, change, self._execute(change), row.delivery))

    def _decide_completion(self, case):
        return completions.decide_next_step(case.desired, case.items, case.person_summary, TRUST.completions, self.day)

    def _compare(self, item):
        """As ``people_store.load_records``."""
        key, seen, expected = item.row.person_id, item.row.seen, []
        for row in () if item.row.person.same_as else item.deliveries.values():
            delivery, values = row.delivery, (row.content[name] for name in ("achieved_on", "expires_on"))
            status = "pending" if delivery.state in ("wanted", "refused") else "ended" if delivery.ended else "written"
            gone = sorted(delivery.retired - delivery.written - delivery.withdrawals)
            kept = sorted(delivery.written if delivery.state == "withdrawn" else ())
            certification = row.content["certification"]
            expected.append(ExpectedTraining(key, row.key, delivery.kind, certification, *values, status, gone, kept))
        own = [LmsCompletion(OWN, day, mapped=True) for day in item.own_days]
        removed = [LmsCompletion(OWN, day) for day in sorted(item.completed_days - item.own_days)]
        written_jobs = {} if item.are_jobs_dirty or item.jobs_refused else item.jobs
        existing = [ExistingJob("", job, "") for name, job in self.lms.jobs.items() if name[0] == key]
        observed = ObservedState(
            has_accounts=True,
            account=self.lms.accounts.get(key),
            training=[record for name, record in self.lms.training.items() if name[0] == key],
            has_lms_completions=True,
            is_deleted=bool(seen) and seen.lms_id in self.lms.deleted,
            jobs=existing if seen and not seen.suspended else None,
        )
        records = PersonRecords(False, written_jobs, expected, own, removed, None, [])
        return decide_drift(TRUST, self._load(item), records, observed, self.day)

    def _repair(self):
        """As ``sync.repairs``."""
        found = self.differences
        back = {
            entry.drift.person_id
            for entry in found.values()
            if (entry.drift.code, entry.run) == (Code.ACCOUNT_MISSING, self.run)
        }
        for key, item in found.items():
            if item.state == "found" and item.drift.person_id in back:
                found[key] = replace(item, is_approved=True)
        self.admit(HoldKind.REPAIRS)
        self.has_checked, started = True, 0
        for key, item in sorted(found.items(), key=lambda pair: (pair[1].drift.kind != "account", pair[0])):
            drift, stored = item.drift, self.people[item.drift.person_id]
            inputs = (stored.row.seen, self.lms.accounts.get(drift.person_id))
            if drift.code is Code.ACCOUNT_UNNEEDED and not self._list_waiting(HoldKind.REPAIRS):
                self.forget(found.pop(key).drift.person_id)
            elif drift.code is Code.ACCOUNT_DELETED:
                stored.change(matched=MatchState.ASKED)
            elif item.state == "undoing":
                del found[key]
                current = reversal.merge_observed(*inputs) if all(inputs) else None
                if undo := stored.row.seen and repairs.decide_undo(drift, stored.row.seen, current):
                    started += self._execute(undo[1]).is_successful
                    found[undo[0].id] = replace(item, drift=undo[0], state="returned", run=self.run)
            elif stored.row.seen and ((item.state, item.is_approved) == ("found", True) or item.state == "refused"):
                change = repairs.decide_repair(drift, *inputs)
                is_done = change is None or self._execute(change).is_successful
                found[key] = replace(item, state="queued" if is_done else "refused", run=self.run)
                started += is_done
                self._queue_write(stored, drift)
        return started

    def _queue_write(self, item, drift):
        if drift.values and drift.code not in repairs.EDIT_CODES:
            value = reversal.build_overwritten_value(drift, self.day)
            self.earlier["repair"].setdefault((value.person_id, value.kind, value.key), value)
        if drift.code is Code.ACCOUNT_MISSING:
            self.forget(drift.person_id)
        elif drift.code in repairs.JOB_CODES and (job := item.jobs.get(drift.reference)):
            item.jobs[job.idnumber], item.are_jobs_dirty = (
                msgspec.convert(msgspec.to_builtins(job), UnverifiedJob),
                True,
            )
        elif drift.code in repairs.COPY_CODES:
            delivery = item.deliveries[drift.source_key].delivery
            written = delivery.written - {events.TrainingCopy(drift.reference, drift.completed_on)}
            item.deliver(drift.source_key, msgspec.structs.replace(delivery, written=written, state="wanted"))

    def retry_refusals(self):
        """As ``retry_store.retry_sample``."""
        for item in self.people.values():
            item.are_jobs_dirty |= bool(item.jobs_refused)
            for key, row in item.deliveries.items():
                if row.delivery.state == "refused":
                    item.deliver(key, msgspec.structs.replace(row.delivery, state="wanted"))

    def list_attention(self):
        """Yield the person and topic of whatever ``find_issues`` counts, apart from holds."""
        for item in self.differences.values():
            if item.state in ("conflict", "returned", "refused", "watched"):  # the last for a day at most
                yield from ((item.drift.person_id, name) for name in (item.drift.reference or "account").split(", "))
        for key, item in self.people.items():
            if item.row.matched == MatchState.ASKED:
                yield from {fact[:2] for fact in self.lms.list_facts() if fact[0] == key} | {(key, "account")}
            for row in item.deliveries.values():
                if row.delivery.code or (row.delivery.state == "withdrawn" and row.delivery.written):
                    yield key, row.content["certification"]


def achieve(person, key, revision, certification, day, **details):
    names = {"competence_name": certification, "certification": certification, "achieved_on": day}
    return events.CompetenceAchieved(
        vpd="999", cause=NO_CAUSE, person_id=person, key=key, revision=revision, **names, **details
    )
