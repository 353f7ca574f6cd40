"""The holds for training that is sent to ESR, or withdrawn from either side."""

from collections.abc import AsyncIterator, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Final

from services.outbound.holds.kinds.base import HoldSource
from services.outbound.model.completions import CompletionKey, EsrChange
from services.outbound.model.copies import RESTORE_KEY_PREFIX, Delivery, keep_copies
from services.outbound.model.esr_interface import describe_interface
from services.outbound.model.holds import ALL_GROUPS, HeldChange, HoldState, Limits, Verdict
from services.outbound.rules.holds.batches import Allowance
from services.outbound.rules.holds.dependencies import find_esr_hold
from services.outbound.rules.holds.surges import (
    compute_completion_allowances,
    describe_completion,
    lower_policy,
)
from services.outbound.rules.to_esr.completions import decide_case
from services.outbound.store.accounts import people_store
from services.outbound.store.holds import month_store, surge_store, withdrawal_store
from services.outbound.store.to_esr import completion_store
from services.outbound.store.to_lms import delivery_store
from shared import events
from shared.common.json_types import Json
from shared.esr.profile import load_profile
from shared.events.terms import NO_CAUSE

PAGE_SIZE: Final = 1_000
_RESTORED_VALUES: Final = ("competence_name", "certification", "achieved_on", "expires_on")


class EsrCompletions(HoldSource):
    """New and corrected completions for ESR, where a false one would follow its person to every later employer."""

    async def propose(self, stored: Mapping[str, HeldChange]) -> Iterable[HeldChange]:
        is_sendable = await surge_store.list_unadmitted(self.connection, self.trust, self.today)
        rejected = {(item.person_id, item.fingerprint) for item in stored.values() if item.state == "rejected"}
        proposed = []
        async for change in _decide_completions(self, list(is_sendable)):
            proposal = describe_completion(change.case, self.today)
            if (proposal.person_id, proposal.fingerprint) in rejected:  # perhaps from another course or record
                proposal = replace(proposal, state="rejected")
            if not is_sendable[change.key]:
                proposed.append(replace(proposal, state="unsettled"))
            elif find_esr_hold(change) is self.kind and not change.case.is_kept_back:
                proposed.append(proposal)
            else:  # it is not due, but a rejection must still stand if the completion comes back
                proposed.append(replace(proposal, state="upcoming"))
        return proposed

    async def compute_allowances(self, wanted: Mapping[str, int], limit: int | None) -> Mapping[str, Allowance]:
        if wanted.get(ALL_GROUPS, 0) <= lower_policy(self.trust.surges).max_completions_always:
            return {}  # the history is slow to count
        history = await surge_store.load_history(self.connection, self.vpd, self.today)
        return compute_completion_allowances(self.trust.surges, wanted, history, self.today)

    async def release(self, changes: Sequence[HeldChange]) -> None:
        await surge_store.requeue_completions(self.connection, self.vpd, changes, is_approved=True)

    async def follow_decision(self, verdict: Verdict, changes: Sequence[HeldChange]) -> None:
        await surge_store.requeue_completions(self.connection, self.vpd, changes, is_approved=verdict == "approve")


class Withdrawals(HoldSource):
    """Withdrawals from one side of what the other has removed."""

    async def compute_limits(self, wanted: Mapping[str, int]) -> Limits:
        records = await withdrawal_store.count_records(self.connection, self.vpd, self.kind)
        return {ALL_GROUPS: self.trust.reconciliation.get_daily_limit(records)}

    async def release(self, changes: Sequence[HeldChange]) -> None:
        await withdrawal_store.set_state(self.connection, self.vpd, self.kind, "approved", changes)

    async def park(self, changes: Sequence[HeldChange]) -> None:
        await withdrawal_store.set_state(self.connection, self.vpd, self.kind, "held", changes)


class LmsWithdrawals(Withdrawals):
    """Withdrawals from the LMS of what ESR removed."""

    async def propose(self, stored: Mapping[str, HeldChange]) -> Iterable[HeldChange]:
        return await withdrawal_store.load_lms_withdrawals(self.connection, self.vpd)

    async def find_unreleased(self, changes: Sequence[HeldChange]) -> Mapping[str, HoldState]:
        return await withdrawal_store.find_unreleased(self.connection, self.vpd, changes)

    async def follow_decision(self, verdict: Verdict, changes: Sequence[HeldChange]) -> None:
        if verdict == "reject":  # as with ``on_removal: report``
            keys = [(self.vpd, item.person_id, item.own_key) for item in changes]
            await delivery_store.change_deliveries(self.connection, dict.fromkeys(keys, _keep_held_copies))
            await month_store.mark_kept(self.connection, self.vpd, changes)


class EsrWithdrawals(Withdrawals):
    """Withdrawals from ESR of what the LMS removed. An LMS that has lost data can look like that."""

    async def propose(self, stored: Mapping[str, HeldChange]) -> Iterable[HeldChange]:
        proposed = await withdrawal_store.load_esr_withdrawals(self.connection, self.trust, self.today)
        new_keys = [key for key, proposal in proposed.items() if proposal.state == "new"]
        async for change in _decide_completions(self, new_keys):
            if find_esr_hold(change) is not self.kind:
                del proposed[change.key]
        return proposed.values()

    async def follow_decision(self, verdict: Verdict, changes: Sequence[HeldChange]) -> None:
        """A rejection keeps the completions in ESR, has them counted again, and writes them back to the LMS."""
        if verdict == "approve":
            return
        rows = await withdrawal_store.set_state(self.connection, self.vpd, self.kind, "rejected", changes)
        holders = await people_store.find_holders(self.connection, self.vpd, {row.person_id for row in rows})
        held_on = {change.key: str(change.held_on or self.today) for change in changes}
        restored = []
        for person_id, key, revision, content in rows:
            values: Json = {"vpd": self.vpd, "cause": NO_CAUSE, "revision": revision}
            day = held_on[f"{person_id}/{key}"]
            rejection = events.WithdrawalRejected(person_id=person_id, key=key, held_on=day, **values)
            self.uow.emit(rejection, person_id, key, revision)
            values |= {name: content.get(name, "") for name in _RESTORED_VALUES}
            values |= {"person_id": holders.get(person_id, person_id), "key": f"{RESTORE_KEY_PREFIX}{key}"}
            restored.append(events.CompetenceAchieved(**values))
        if self.trust.lms.learning_driver is not None:
            await delivery_store.upsert_achievements(self.connection, restored)


async def _decide_completions(source: HoldSource, keys: Sequence[CompletionKey]) -> AsyncIterator[EsrChange]:
    if not keys:
        return
    trust = source.trust
    esr = describe_interface(load_profile(trust.profile))
    for first in range(0, len(keys), PAGE_SIZE):
        page = keys[first : first + PAGE_SIZE]
        for case in await completion_store.load_cases(source.connection, trust, source.today, page, esr):
            yield EsrChange(case, decide_case(case, trust.completions, source.today, esr))


def _keep_held_copies(delivery: Delivery) -> Delivery:
    return keep_copies(delivery) if delivery.state == "held" else delivery
