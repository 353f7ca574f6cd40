"""What must hold for a person and their twin, judged by what the LMS, ESR and the compliance report hold."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import date, timedelta
from functools import cached_property

from tests.acceptance.trust import RESUSCITATION, Trust
from tests.acceptance.twins.learner import Learner

SAME_TRAINING = timedelta(days=14)
"""A class this soon after another is no renewal."""


class Morning:
    """The site after a night."""

    def __init__(self, trust: Trust, time: int, *, was_import_first: bool, withdraws: bool) -> None:
        self.time = time
        self.today = trust.clock.today()
        self.was_import_first = was_import_first
        self.accounts = {account.id: account for account in trust.lms.accounts()}
        self.requirements = trust.lms.requirements()
        self._trust = trust
        self._withdraws = withdraws
        self._records = {name: trust.lms.records(name) for name in ("FIRE", "RESUS")}

    @cached_property
    def entries(self) -> set[tuple[str, str]]:
        return {(entry["person_id"], entry["code"]) for entry in self._trust.run("reconciliation list")}

    def is_reported(self, learner: Learner) -> bool:
        """Whether reconciliation lists training that ESR has ended, at a trust that does not withdraw it."""
        has_ended = (
            learner.brought and learner.career.shortening <= self.time and learner.brought.expires_on < self.today
        )
        return bool(has_ended) and not self._withdraws and (learner.person, "copy-kept") in self.entries

    def record(self, learner: Learner):
        return self._records[learner.certification].get(learner.user)

    def certified_until(self, learner: Learner) -> date:
        record = self.record(learner)
        return (record and record.expires_on) or date.min

    def is_expired(self, learner: Learner) -> bool:
        record = self.record(learner)
        return bool(record) and record.state == "expired"

    def is_away(self, learner: Learner) -> bool:
        career = learner.career
        is_back = career.is_rehire_announced and learner.days[career.rehire] <= self.today
        return career.is_away(self.time) and not is_back


@dataclass
class Pair:
    bringer: Learner
    twin: Learner
    has_brought_counted: bool = False
    """Whether the brought training has been valid while its owner was assigned."""
    was_assigned: bool = False
    counted_days: set[date] = field(default_factory=set)
    """The days of own training that have certified the twin."""
    diary: list[str] = field(default_factory=list)

    @property
    def learners(self) -> tuple[Learner, Learner]:
        return self.bringer, self.twin

    def observe(self, morning: Morning) -> None:
        records = [morning.record(learner) for learner in self.learners]
        # If the bridge ran first, it found yesterday's assignment, even one that the import then removed.
        was_assigned_tonight = records[0] or (self.was_assigned and not morning.was_import_first)
        self.was_assigned = bool(records[0])
        if was_assigned_tonight and self.bringer.brought:
            was_valid = self.bringer.brought.expires_on >= morning.today - timedelta(days=1)
            self.has_brought_counted |= was_valid or morning.is_reported(self.bringer)
        if records[1] and records[1].completed_on:
            self.counted_days.add(records[1].completed_on)
        shown = [f"{record.state} {record.completed_on}" if record else "not assigned" for record in records]
        first = "HR Import" if morning.was_import_first else "bridge"
        self.diary.append(f"{morning.time:2} {morning.today}, {first} first: {shown[0]}; twin {shown[1]}")


def check_morning(pair: Pair, morning: Morning) -> Iterator[str]:
    for learner in pair.learners:
        yield from _check_account(learner, morning)
    if morning.is_away(pair.bringer):
        return  # Totara freezes a suspended account's records
    for learner in pair.learners:
        yield from _check_requirements(learner, morning)
        if _is_wrongly_certified(learner, morning) and not morning.is_reported(learner):
            yield "certified without valid training"
    if morning.certified_until(pair.bringer) < morning.certified_until(pair.twin):
        yield "certified for less long than the twin"
    if morning.is_expired(pair.bringer) and not (pair.has_brought_counted or morning.is_expired(pair.twin)):
        yield "overdue because of training that never counted"


def check_settled(pair: Pair, morning: Morning, compliance: dict[tuple[str, str], date]) -> Iterator[str]:
    """Check what takes more than one night to go round."""
    for learner in pair.learners:
        in_esr = learner.trust.esr.days(learner.person, learner.career.competence)
        if len(set(in_esr)) < len(in_esr) or not set(in_esr) <= learner.list_expiries().keys():
            yield "ESR has training twice, or training that did not happen"
        if max(in_esr, default=date.min) < max(pair.counted_days, default=date.min):
            yield "own training has not reached ESR"
        for person, code in morning.entries:
            if person == learner.person and not (code == "copy-kept" and morning.is_reported(learner)):
                yield f"reconciliation lists {code}"
        if morning.is_away(learner):
            continue
        expiries = [expiry for day, expiry in learner.list_expiries().items() if day in in_esr]
        valid_until = max((expiry for expiry in expiries if expiry >= morning.today), default=None)
        if compliance.get((learner.person, learner.career.competence)) != valid_until:
            yield "the compliance report differs from ESR"
        if morning.record(learner) and morning.certified_until(learner) < _find_earned_expiry(learner, morning.today):
            yield "valid training does not count"


def _is_wrongly_certified(learner: Learner, morning: Morning) -> bool:
    record = morning.record(learner)
    if not record or not record.completed_on:
        return False
    return learner.list_expiries().get(record.completed_on, date.min) < morning.today


def _find_earned_expiry(learner: Learner, today: date) -> date:
    """Return the least that an assigned person must be certified until. Repeated e-learning may be only practice."""
    days = learner.studied_on[:1]
    if learner.career.competence == RESUSCITATION:
        days += [day for day in learner.studied_on if day > learner.studied_on[0] + SAME_TRAINING]
    if learner.brought:
        days.append(learner.brought.completed_on)
    expiries = learner.list_expiries()
    return max((expiries[day] for day in days if expiries[day] > today), default=date.min)


def _check_account(learner: Learner, morning: Morning) -> Iterator[str]:
    account, career = morning.accounts[learner.user], learner.career
    number = learner.trust.esr.details(learner.person).get("employee_number")
    if number and account.idnumber != number:
        yield "the first account lacks the employee number"
    is_away = morning.is_away(learner)
    if account.suspended and not is_away:
        yield "suspended while employed"
    if is_away and not account.suspended and not career.is_rehire_announced:
        yield "a leaver's account is open"


def _check_requirements(learner: Learner, morning: Morning) -> Iterator[str]:
    career, time = learner.career, morning.time
    if time == career.hire and morning.was_import_first:
        return  # the account had no employee number when HR Import ran
    expected = {learner.certification} if career.assignment <= time else set()
    if career.hire <= time:
        expected |= {"FIRE", "RESUS"} if career.is_on_ward(time) else {"FIRE"}
    if morning.requirements.get(learner.user, set()) != expected:
        yield "the certifications are not those of the job"
