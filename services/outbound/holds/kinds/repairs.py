"""The holds for what others have changed or removed in the LMS."""

from collections.abc import Iterable, Mapping, Sequence

from services.outbound.holds.kinds.base import HoldSource
from services.outbound.model.holds import ALL_GROUPS, HeldChange, HoldState, Limits, Verdict
from services.outbound.store.reconciliation import difference_store, run_store


class Repairs(HoldSource):
    """Repairs of the LMS. Whoever finds the differences applies the limit, and a reconciliation makes approved ones."""

    async def propose(self, stored: Mapping[str, HeldChange]) -> Iterable[HeldChange]:
        differences = await difference_store.load_unapproved(self.connection, self.vpd)
        return [item.drift.describe("held" if item.state == "held" else "new") for item in differences]

    async def find_unreleased(self, changes: Sequence[HeldChange]) -> Mapping[str, HoldState]:
        people = sorted({change.person_id for change in changes})
        differences = await difference_store.lock_for_people(self.connection, self.vpd, people)
        approved = {key for key, difference in differences.items() if difference.is_approved}
        return {change.key: "held" for change in changes if change.key not in approved}

    async def compute_limits(self, wanted: Mapping[str, int]) -> Limits:
        run = await run_store.get_latest(self.connection, self.vpd)
        records = run.result.records if run else 0
        return {ALL_GROUPS: self.trust.reconciliation.get_daily_limit(records)}

    async def release(self, changes: Sequence[HeldChange]) -> None:
        await difference_store.order_repairs(self.connection, self.vpd, [change.key for change in changes])

    async def park(self, changes: Sequence[HeldChange]) -> None:
        await difference_store.hold_repairs(self.connection, self.vpd, [change.key for change in changes])

    async def follow_decision(self, verdict: Verdict, changes: Sequence[HeldChange]) -> None:
        if verdict == "approve":
            await run_store.request(self.connection, self.vpd, self.now)


class PurgedTraining(Repairs):
    """Training that a data protection purge removed from the LMS. It is never written again without approval."""

    async def propose(self, stored: Mapping[str, HeldChange]) -> Iterable[HeldChange]:
        return [item.drift.describe("held") for item in await difference_store.load_purged(self.connection, self.vpd)]

    async def follow_decision(self, verdict: Verdict, changes: Sequence[HeldChange]) -> None:
        await super().follow_decision(verdict, changes)
        if verdict == "reject":
            keys = {change.key for change in changes}
            purged = [item.drift for item in await difference_store.load_purged(self.connection, self.vpd)]
            entries = [(drift.person_id, drift.id, drift.facts) for drift in purged if drift.id in keys]
            await difference_store.accept(self.connection, self.vpd, entries)
