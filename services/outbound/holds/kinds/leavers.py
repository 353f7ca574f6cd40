"""The holds for people who have left."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Final

from services.outbound.holds.kinds.base import HoldSource
from services.outbound.model.holds import SUSPENDED, HeldChange, HoldState, Verdict
from services.outbound.rules.holds.admission import ALL_PERCENT, compute_suspension_limit
from services.outbound.rules.holds.announced_leavers import ANNOUNCED, UNANNOUNCED, compute_leaver_allowances
from services.outbound.rules.holds.batches import Allowance
from services.outbound.store import counter_store
from services.outbound.store.accounts import account_store, job_store
from services.outbound.store.accounts.account_store import Transition
from services.outbound.store.decision_store import AuditedDecision, record_decision
from services.outbound.store.holds import suspension_store
from shared import events
from shared.events.terms import NO_CAUSE

_ANNOUNCED_ON: Final = "held suspensions announced on"
"""The counter that limits ``SuspensionsHeld`` to one a day."""


class Suspensions(HoldSource):
    """Suspensions of leavers. A sync pass parks the held ones itself, until the next day."""

    async def propose(self, stored: Mapping[str, HeldChange]) -> Iterable[HeldChange]:
        return await suspension_store.load_due(self.connection, self.trust, self.today)

    async def find_unreleased(self, changes: Sequence[HeldChange]) -> Mapping[str, HoldState]:
        people = {change.person_id for change in changes}
        unreleased = await suspension_store.load_unreleased(self.connection, self.trust, self.today, people)
        states = {person_id: change.state for person_id, change in unreleased.items()}
        closing = [change.person_id for change in changes if change.after == SUSPENDED]
        for person_id in await suspension_store.list_staying(self.connection, self.vpd, closing):
            states[person_id] = "held"  # ESR has taken the termination back since the change was decided
        return states

    async def judge(self, undecided: Sequence[HeldChange], limit: int | None) -> list[HeldChange]:
        people = [change.person_id for change in undecided]
        announced = await suspension_store.list_announced(self.connection, self.vpd, self.today, people)
        grouped = []
        for change in undecided:
            group = ANNOUNCED if change.person_id in announced else UNANNOUNCED
            grouped.append(replace(change, group=group))
        return await super().judge(grouped, limit)

    async def compute_allowances(self, wanted: Mapping[str, int], limit: int | None) -> Mapping[str, Allowance]:
        if self.trust.accounts.max_suspensions_percent >= ALL_PERCENT:
            return {}  # an account that is suspended twice in a day counts twice
        accounts = await suspension_store.count_active(self.connection, self.vpd, closed_on=self.today)
        if limit is None:
            limit = compute_suspension_limit(self.trust.accounts, accounts)
        return compute_leaver_allowances(limit, accounts)

    async def add_admitted(self, changes: Sequence[HeldChange]) -> None:
        await super().add_admitted(changes)
        announced = sum(change.group == ANNOUNCED for change in changes)
        if announced > self.trust.accounts.max_suspensions_always:
            why = "announced in good time, and nobody objected"
            decision = AuditedDecision(
                self.kind.value,
                "release",
                "rule",
                why,
                {"suspensions": announced},
                action="approvals: approve",
                about=self.kind.value,
            )
            await record_decision(self.connection, self.vpd, decision, self.now)

    async def release(self, changes: Sequence[HeldChange]) -> None:
        people = [change.person_id for change in changes]
        await account_store.apply(self.connection, self.vpd, Transition.RELEASE_SUSPENSION, people, day=self.today)

    async def forget(self, changes: Sequence[HeldChange]) -> None:
        await self._requeue_jobs(changes)

    async def announce(self, waiting: int) -> None:
        day = self.today.toordinal()
        if await counter_store.get_counter(self.connection, self.vpd, _ANNOUNCED_ON) != day:
            await counter_store.set_counter(self.connection, self.vpd, _ANNOUNCED_ON, day)
            accounts = await suspension_store.count_active(self.connection, self.vpd)
            event = events.SuspensionsHeld(vpd=self.vpd, cause=NO_CAUSE, suspensions=waiting, accounts=accounts)
            self.uow.emit(event, self.kind.value, self.today.isoformat())

    async def follow_decision(self, verdict: Verdict, changes: Sequence[HeldChange]) -> None:
        await self._requeue_jobs(changes)

    async def _requeue_jobs(self, changes: Sequence[HeldChange]) -> None:
        if self.trust.syncs_jobs:
            await job_store.requeue_with_teams(self.connection, self.vpd, [change.person_id for change in changes])


class Erasures(HoldSource):
    """People past a retention period, as the console's retention step last proposed them."""

    async def propose(self, stored: Mapping[str, HeldChange]) -> Iterable[HeldChange]:
        retention = self.trust.retention
        if retention.leavers_days or retention.withdrawn_applicants_days:
            return stored.values()
        return ()
