"""What a kind of hold has to provide."""

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime

from services.outbound.model.holds import ALL_GROUPS, HeldChange, HoldKind, HoldState, Limits, Verdict
from services.outbound.rules.holds.admission import apply_limits, count_by_group
from services.outbound.rules.holds.batches import Allowance, compute_limits_after, count_recently_held, list_todays
from services.outbound.store.holds import hold_store
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWork


class HoldSource:
    """One kind of change in one transaction. By default, the hold itself stores what has been released."""

    is_listed_by_lms = False
    """Whether nothing in the bridge's own tables can make a change unnecessary."""

    def __init__(self, kind: HoldKind, uow: UnitOfWork, trust: TrustConfig, now: datetime) -> None:
        self.kind = kind
        self.uow = uow
        self.connection = uow.connection
        self.trust = trust
        self.vpd = trust.vpd
        self.now = now
        self.today = now.date()

    async def propose(self, stored: Mapping[str, HeldChange]) -> Iterable[HeldChange]:
        """Return every change that is still needed and has not been released."""
        return stored.values()

    async def find_unreleased(self, changes: Sequence[HeldChange]) -> Mapping[str, HoldState]:
        """Return the state of those of these changes that may not be made, by key. No limit has judged a new one."""
        people = {change.person_id for change in changes}
        stored = await hold_store.lock_changes(self.connection, self.vpd, self.kind, people)
        states: dict[str, HoldState] = {}
        for change in changes:
            decided = stored.get(change.key)
            if decided is None or decided.fingerprint != change.fingerprint:
                states[change.key] = "new"
            elif decided.state != "approved":
                states[change.key] = decided.state
        return states

    async def judge(self, undecided: Sequence[HeldChange], limit: int | None) -> list[HeldChange]:
        """Return the new changes, each approved or held. ``limit`` takes the place of the kind's own limits."""
        admitted = await hold_store.count_by_day(self.connection, self.vpd, self.kind, self.today)
        used = admitted[self.today]
        todays = list_todays(undecided, self.today)
        allowances = await self.compute_allowances(used + count_by_group(todays), limit)
        limits = compute_limits_after(allowances, admitted, count_recently_held(undecided, self.today), self.today)
        return apply_limits(todays, limits, used)

    async def add_admitted(self, changes: Sequence[HeldChange]) -> None:
        """Count the changes that have gone ahead without approval."""
        await hold_store.add_admitted(self.connection, self.vpd, self.kind, self.today, count_by_group(changes))

    async def compute_allowances(self, wanted: Mapping[str, int], limit: int | None) -> Mapping[str, Allowance]:
        """Return each group's allowance. By default, it follows from the daily limit."""
        limits = await self.compute_limits(wanted) if limit is None else {ALL_GROUPS: limit}
        return {group: Allowance.from_limit(daily) for group, daily in limits.items()}

    async def compute_limits(self, wanted: Mapping[str, int]) -> Limits:
        """Return how many changes a day need no approval. ``wanted`` is what each group would come to today."""
        return {ALL_GROUPS: 0}

    async def release(self, changes: Sequence[HeldChange]) -> None:
        """Let changes be executed. Storing that keeps a proposer's retry from counting them twice."""
        await hold_store.save_changes(self.connection, self.vpd, self.kind, changes)

    async def park(self, changes: Sequence[HeldChange]) -> None:
        """Take changes out of the pending work."""

    async def forget(self, changes: Sequence[HeldChange]) -> None:
        """Resume what has waited with changes that have left the hold."""

    async def announce(self, waiting: int) -> None:
        """Report that changes are on hold after a night's admission."""

    async def follow_decision(self, verdict: Verdict, changes: Sequence[HeldChange]) -> None:
        """Do what else an operator's decision requires."""
