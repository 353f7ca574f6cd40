"""Collects a trust's verdicts as its people are read, and carries ages over from the last judgement."""

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from typing import NamedTuple, TypeVar

from msgspec.structs import replace

from services.outbound.model.accounts import AccountRow
from services.outbound.model.drift import DifferenceCode, PersonRecords, RunResult
from services.outbound.model.outcomes import (
    CompletionProgress,
    Figures,
    KeptBack,
    Memory,
    Miss,
    Obstacles,
    PersonFacts,
    Repair,
    SiteFacts,
    StoredInputs,
    UnlinkedAccounts,
    Verdict,
)
from services.outbound.rules.outcomes.accounts import has_started
from services.outbound.rules.outcomes.causes import explain
from services.outbound.rules.outcomes.doubts import list_source_doubts
from services.outbound.rules.outcomes.failed_records import add_doubts, list_unknown_starters
from services.outbound.rules.outcomes.figures import count_verdicts
from services.outbound.rules.outcomes.judge import judge_person
from services.outbound.rules.outcomes.weeks import add_week
from shared.common.clock import LONDON
from shared.config import TrustConfig
from shared.contracts.attention.issues import IssueKind
from shared.contracts.attention.outcomes import Outcome
from shared.lms.product import Capability

_Item = TypeVar("_Item", CompletionProgress, KeptBack, Miss, Repair)


class Judgement(NamedTuple):
    """A trust's result."""

    figures: Sequence[Figures]
    misses: Sequence[Miss]
    memory: Memory


class OutcomeTally:
    """One judgement of a trust. ``read`` says which parts of the LMS could not be read."""

    def __init__(
        self, trust: TrustConfig, stored: StoredInputs, read: RunResult, now: datetime, *, has_own_completions: bool
    ) -> None:
        self._site = _describe_site(trust, stored, read, now, has_own_completions=has_own_completions)
        self._read = read
        self._memory = stored.memory
        self._sources = stored.sources
        self._unlinked: Mapping[str, UnlinkedAccounts] = {}
        self._completions = _group_by_person(stored.completions)
        self._earlier = _group_by_person(stored.misses)
        self._kept_back = _group_by_person(stored.kept_back)
        self._repairs = _group_by_person(stored.repairs)
        self._verdicts: dict[str, list[Verdict]] = {}
        self._open_accounts: set[str] = set()

    def note_unlinked(self, unlinked: Mapping[str, UnlinkedAccounts]) -> None:
        """Take the accounts that open questions offer, by person ID. Call it before ``add``."""
        self._unlinked = unlinked

    def add(self, row: AccountRow, records: PersonRecords) -> list[Verdict]:
        """Judge a person, in place of any earlier verdicts."""
        person_id = row.person_id
        facts = PersonFacts(
            row,
            records,
            self._completions.get(person_id, ()),
            self._earlier.get(person_id, ()),
            self._kept_back.get(person_id, ()),
            self._unlinked.get(person_id),
            self._repairs.get(person_id, ()),
        )
        verdicts = judge_person(facts, self._site)
        self._verdicts[person_id] = add_doubts(verdicts, row.person, self._sources.failed, self._site.day)
        account = records.observed_account
        if account and not account.suspended and has_started(row.person, self._site.day):
            self._open_accounts.add(account.lms_id)
        return self._verdicts[person_id]

    def list_people_with_misses(self) -> list[str]:
        """Return those whose obstacles ``conclude`` needs."""
        return [key for key, verdicts in self._verdicts.items() if any(verdict.misses for verdict in verdicts)]

    def conclude(self, obstacles: Mapping[str, Obstacles], *, uses_import: bool) -> Judgement:
        """Explain the misses, and count everyone."""
        by_outcome: dict[Outcome, list[Verdict]] = {outcome: [] for outcome in Outcome}
        by_outcome[Outcome.STARTERS_READY] += list_unknown_starters(
            self._sources.failed, self._verdicts, self._site.day
        )
        misses: list[Miss] = []
        for person_id, verdicts in self._verdicts.items():
            account_miss = None
            for verdict in verdicts:
                if not verdict.misses:
                    by_outcome[verdict.outcome].append(verdict)
                    continue
                known = obstacles.get(person_id, Obstacles())
                aged = map(self._keep_age, verdict.misses)
                explained = [
                    explain(miss, known, account_miss, self._site.now, uses_import=uses_import) for miss in aged
                ]
                if verdict.outcome is Outcome.STARTERS_READY:
                    account_miss = explained[0]
                by_outcome[verdict.outcome].append(replace(verdict, misses=explained))
                misses += explained
        memory = self._build_memory()
        figures = [self._count(outcome, verdicts, memory) for outcome, verdicts in by_outcome.items()]
        weeks = add_week(self._memory.weeks, filter(self._is_verified, figures), self._site.day)
        return Judgement(figures, misses, replace(memory, weeks=weeks))

    def _is_verified(self, figures: Figures) -> bool:
        return not (figures.unreadable or any(list_source_doubts(figures.outcome, self._sources, self._site.now)))

    def _keep_age(self, miss: Miss) -> Miss:
        for earlier in self._earlier.get(miss.person_id, ()):
            if earlier.key != miss.key:
                continue
            # Without a day of its own, a miss is due when it is found.
            is_undated = miss.due == self._site.day and not earlier.is_upcoming
            return replace(miss, since=earlier.since, due=earlier.due if is_undated else miss.due)
        return miss

    def _count(self, outcome: Outcome, verdicts: Sequence[Verdict], memory: Memory) -> Figures:
        unreadable = {
            Outcome.STARTERS_READY: self._read.accounts_reason,
            Outcome.LEAVERS_CLOSED: self._read.accounts_reason,
            Outcome.ESR_TRAINING_COUNTS: self._read.training_reason,
        }
        if unreadable.get(outcome):
            return Figures(outcome, unreadable=unreadable[outcome])
        judged = [verdict for verdict in verdicts if verdict.is_judged]
        figures = count_verdicts(outcome, judged, self._site.day, memory.baseline_on)
        if not outcome.is_about_training:
            return figures
        fates: Counter[str] = Counter()
        for verdict in verdicts:
            fates.update(verdict.fates)
        return replace(figures, fates=dict(fates))

    def _build_memory(self) -> Memory:
        site = self._site
        is_checked = {
            "accounts": site.has_accounts and self._open_accounts,
            "training": site.has_training and self._verdicts,
            "assignments": site.assigns_training and site.settled,
        }
        checks = self._memory.checks | {name for name in is_checked if is_checked[name]}
        is_first = checks != self._memory.checks or self._memory == Memory()
        return Memory(
            judged_on=site.day,
            baseline_on=site.day if is_first else self._memory.baseline_on,
            checks=checks,
            settled=frozenset(self._open_accounts.intersection(site.settled)),
            opened=frozenset(self._open_accounts.difference(site.settled)),
        )


def _group_by_person(items: Sequence[_Item]) -> Mapping[str, Sequence[_Item]]:
    groups: dict[str, list[_Item]] = defaultdict(list)
    for item in items:
        groups[item.person_id].append(item)
    return groups


def _describe_site(
    trust: TrustConfig, stored: StoredInputs, read: RunResult, now: datetime, *, has_own_completions: bool
) -> SiteFacts:
    day = now.astimezone(LONDON).date()
    settled = stored.memory.settled
    assigned = None
    if stored.assigned_on and stored.assigned_on >= day - timedelta(days=1):
        assigned = frozenset(map(str, stored.assigned))
        if stored.memory.judged_on < stored.assigned_on:
            settled |= stored.memory.opened
    configured = {mapping.certification for mapping in trust.mappings if mapping.direction != "to-lms"}
    # An LMS that has stopped assigning anything is failing, and must not pass as one that never did.
    is_known_to_assign = trust.compliance.uses_lms or "assignments" in stored.memory.checks
    assigns_training = is_known_to_assign or _assigns_to_most(assigned, settled)
    if assigned is None and Capability.NO_REQUIREMENTS in trust.lms.learning_capabilities:
        assigned = frozenset()
        assigns_training = False
    return SiteFacts(
        trust.vpd,
        now,
        day,
        has_accounts=not read.accounts_reason,
        has_training=not read.training_reason,
        has_own_completions=has_own_completions,
        assigns_training=assigns_training,
        assigned=assigned,
        blocked=stored.blocked,
        settled=settled,
        for_esr=stored.for_esr | configured,
        withholds_leavers=trust.completions.leavers == "withhold",
        has_catalogue_misses=any(miss.cause == IssueKind.CATALOGUE_CHANGED for miss in stored.misses),
        has_lost_accounts=any(repair.code == DifferenceCode.ACCOUNT_MISSING for repair in stored.repairs),
    )


def _assigns_to_most(assigned: frozenset[str] | None, settled: frozenset[str]) -> bool | None:
    """On a site where learners enrol themselves, only some have anything."""
    if assigned is None or not settled:
        return None
    return 2 * len(assigned & settled) >= len(settled)
