"""What differs between the kinds of hold: where their changes come from, their limit, and what a decision sets off."""

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from sys import maxsize
from typing import Final

from services.outbound.model.copies import RESTORE_KEY_PREFIX, Delivery, keep_copies
from services.outbound.model.esr_interface import describe_interface
from services.outbound.model.holds import HeldChange, HoldKind, Verdict
from services.outbound.rules.admission import compute_suspension_limit
from services.outbound.rules.completions import decide_case, needs_approval
from services.outbound.store.accounts import account_store, people_store
from services.outbound.store.accounts.account_store import Transition
from services.outbound.store.holds import hold_store, suspension_store, withdrawal_store
from services.outbound.store.reconciliation import difference_store, run_store
from services.outbound.store.to_esr import completion_store
from services.outbound.store.to_lms import delivery_store
from shared import events
from shared.common.json_types import Json
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWork
from shared.esr.profile import load_profile
from shared.events.terms import NO_CAUSE


class HoldSource:
    """One kind of change in one transaction. By default, its proposer asks again to learn what was approved."""

    def __init__(self, kind: HoldKind, uow: UnitOfWork, trust: TrustConfig, now: datetime) -> None:
        self.kind, self.uow, self.trust, self.now = kind, uow, trust, now
        self.connection, self.vpd = uow.connection, trust.vpd

    async def propose(self, stored: Mapping[str, HeldChange]) -> Iterable[HeldChange]:
        """Return every change that is still needed and has not been released."""
        return stored.values()

    async def compute_limit(self) -> int:
        """Return how many changes a day need no approval."""
        return 0

    async def release(self, changes: Sequence[HeldChange]) -> None:
        """Let changes be executed. Storing that keeps a proposer's retry from counting them twice."""
        await hold_store.save_changes(self.connection, self.vpd, self.kind, changes)

    async def park(self, changes: Sequence[HeldChange]) -> None:
        """Take changes out of the pending work."""

    async def announce(self, waiting: int) -> None:
        """Report that changes are on hold after a night's admission."""

    async def follow_decision(self, verdict: Verdict, changes: Sequence[HeldChange]) -> None:
        """Do what else an operator's decision requires."""


class Suspensions(HoldSource):
    """Suspensions of leavers. A sync pass parks the held ones itself, until the next day."""

    async def propose(self, stored: Mapping[str, HeldChange]) -> Iterable[HeldChange]:
        return await suspension_store.load_due(self.connection, self.trust, self.now.date())

    async def compute_limit(self) -> int:
        if self.trust.accounts.max_suspensions_percent >= _ALL_PERCENT:
            return maxsize  # an account that is suspended twice in a day counts twice
        accounts = await suspension_store.count_active(self.connection, self.vpd, closed_on=self.now.date())
        return compute_suspension_limit(self.trust.accounts, accounts)

    async def release(self, changes: Sequence[HeldChange]) -> None:
        people = [change.person_id for change in changes]
        await account_store.apply(self.connection, self.vpd, Transition.RELEASE_SUSPENSION, people, day=self.now.date())

    async def announce(self, waiting: int) -> None:
        accounts = await suspension_store.count_active(self.connection, self.vpd)
        if await hold_store.record_guard_day(self.connection, self.vpd, self.now, waiting, accounts):
            event = events.SuspensionsHeld(vpd=self.vpd, cause=NO_CAUSE, suspensions=waiting, accounts=accounts)
            self.uow.emit(event, self.kind.value, self.now.date().isoformat())

    async def follow_decision(self, verdict: Verdict, changes: Sequence[HeldChange]) -> None:
        if verdict == "approve":
            await hold_store.close_guard_days(self.connection, self.vpd, self.now)


class LmsWithdrawals(HoldSource):
    """Withdrawals from the LMS of what ESR removed."""

    async def propose(self, stored: Mapping[str, HeldChange]) -> Iterable[HeldChange]:
        return await withdrawal_store.load_lms_withdrawals(self.connection, self.vpd)

    async def compute_limit(self) -> int:
        records = await withdrawal_store.count_records(self.connection, self.vpd, self.kind)
        return self.trust.reconciliation.get_daily_limit(records)

    async def release(self, changes: Sequence[HeldChange]) -> None:
        await withdrawal_store.mark_withdrawals(self.connection, self.vpd, self.kind, "approved", changes)

    async def park(self, changes: Sequence[HeldChange]) -> None:
        await withdrawal_store.mark_withdrawals(self.connection, self.vpd, self.kind, "held", changes)

    async def follow_decision(self, verdict: Verdict, changes: Sequence[HeldChange]) -> None:
        if verdict == "reject":  # as with ``on_removal: report``
            keys = [(self.vpd, item.person_id, item.own_key) for item in changes]
            await delivery_store.change_deliveries(self.connection, dict.fromkeys(keys, _keep_held_copies))


class EsrWithdrawals(LmsWithdrawals):
    """Withdrawals from ESR of what the LMS removed. An LMS that has lost data can look like that."""

    async def propose(self, stored: Mapping[str, HeldChange]) -> Iterable[HeldChange]:
        day, policy = self.now.date(), self.trust.completions
        changes = await withdrawal_store.load_esr_withdrawals(self.connection, self.trust, day)
        keys = [key for key, change in changes.items() if change.state == "new"]
        for first in range(0, len(keys), PAGE_SIZE):
            esr = describe_interface(load_profile(self.trust.profile))
            page = keys[first : first + PAGE_SIZE]
            for case in await completion_store.load_cases(self.connection, self.trust, day, page, esr):
                step = decide_case(case, policy, day, esr)
                if not needs_approval(case, step):
                    del changes[case.person_id, case.key]
        return changes.values()

    async def follow_decision(self, verdict: Verdict, changes: Sequence[HeldChange]) -> None:
        """A rejection keeps the completions in ESR, has them counted again, and writes them back to the LMS."""
        if verdict == "approve":
            return
        rows = await withdrawal_store.mark_withdrawals(self.connection, self.vpd, self.kind, "rejected", changes)
        holders = await people_store.find_holders(self.connection, self.vpd, {row.person_id for row in rows})
        restored = []
        for person_id, key, revision, content in rows:
            values: Json = {"vpd": self.vpd, "cause": NO_CAUSE, "revision": revision}
            self.uow.emit(events.WithdrawalRejected(person_id=person_id, key=key, **values), person_id, key, revision)
            values |= {name: content.get(name, "") for name in _RESTORED_VALUES}
            values |= {"person_id": holders.get(person_id, person_id), "key": f"{RESTORE_KEY_PREFIX}{key}"}
            restored.append(events.CompetenceAchieved(**values))
        if self.trust.lms.learning_driver is not None:
            await delivery_store.upsert_achievements(self.connection, restored)


class Repairs(HoldSource):
    """Repairs of the LMS. A reconciliation sets their limit, and makes the approved ones after reading again."""

    async def propose(self, stored: Mapping[str, HeldChange]) -> Iterable[HeldChange]:
        differences = await difference_store.load_unapproved(self.connection, self.vpd)
        return [item.drift.describe("held" if item.state == "held" else "new") for item in differences]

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
            purged = (item.drift for item in await difference_store.load_purged(self.connection, self.vpd))
            entries = [(drift.person_id, drift.id, drift.facts) for drift in purged if drift.id in keys]
            await difference_store.accept(self.connection, self.vpd, entries)


class Erasures(HoldSource):
    """People past a retention period, as the console's retention step last proposed them."""

    async def propose(self, stored: Mapping[str, HeldChange]) -> Iterable[HeldChange]:
        retention = self.trust.retention
        return stored.values() if retention.leavers_days or retention.withdrawn_applicants_days else ()


def _keep_held_copies(delivery: Delivery) -> Delivery:
    return keep_copies(delivery) if delivery.state == "held" else delivery


PAGE_SIZE: Final = 1_000
_ALL_PERCENT: Final = 100
_RESTORED_VALUES: Final = ("competence_name", "certification", "achieved_on", "expires_on")
SOURCES: Final[Mapping[HoldKind, type[HoldSource]]] = {
    HoldKind.SUSPENSIONS: Suspensions,
    HoldKind.LMS_WITHDRAWALS: LmsWithdrawals,
    HoldKind.ESR_WITHDRAWALS: EsrWithdrawals,
    HoldKind.REPAIRS: Repairs,
    HoldKind.PURGED_TRAINING: PurgedTraining,
    HoldKind.RESETS: HoldSource,
    HoldKind.ERASURES: Erasures,
}
