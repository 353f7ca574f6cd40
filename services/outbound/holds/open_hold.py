"""One hold within one transaction: brings it up to date, applies its limits and stores the result."""

from collections.abc import Iterable, Mapping
from datetime import datetime
from operator import attrgetter
from typing import Final, Self

from services.outbound.holds import copy_statuses
from services.outbound.holds.corrections import announce_corrected
from services.outbound.holds.kinds.assignments import AssignmentRemovals
from services.outbound.holds.kinds.base import HoldSource
from services.outbound.holds.kinds.certifications import LmsCompletions
from services.outbound.holds.kinds.leavers import Erasures, Suspensions
from services.outbound.holds.kinds.repairs import PurgedTraining, Repairs
from services.outbound.holds.kinds.training import EsrCompletions, EsrWithdrawals, LmsWithdrawals
from services.outbound.holds.kinds.updates import AccountUpdates, JobUpdates
from services.outbound.model.holds import WAITING_STATES, HeldChange, HoldKind, HoldState
from services.outbound.rules.holds.admission import apply_decisions
from services.outbound.store.holds import hold_store
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWork

SOURCES: Final[Mapping[HoldKind, type[HoldSource]]] = {
    HoldKind.SUSPENSIONS: Suspensions,
    HoldKind.ACCOUNT_UPDATES: AccountUpdates,
    HoldKind.JOB_UPDATES: JobUpdates,
    HoldKind.ESR_COMPLETIONS: EsrCompletions,
    HoldKind.LMS_COMPLETIONS: LmsCompletions,
    HoldKind.LMS_WITHDRAWALS: LmsWithdrawals,
    HoldKind.ESR_WITHDRAWALS: EsrWithdrawals,
    HoldKind.REPAIRS: Repairs,
    HoldKind.PURGED_TRAINING: PurgedTraining,
    HoldKind.RESETS: HoldSource,
    HoldKind.ASSIGNMENT_REMOVALS: AssignmentRemovals,
    HoldKind.ERASURES: Erasures,
}


class OpenHold:
    """The changes of one kind that are still needed, each with its state, by key."""

    def __init__(self, source: HoldSource, stored: Mapping[str, HeldChange]) -> None:
        self.source = source
        self.changes: dict[str, HeldChange] = {}
        self._stored = stored
        self._proposed_states: dict[str, HoldState] = {}
        self._within_limits: list[HeldChange] = []

    @classmethod
    async def load(
        cls,
        uow: UnitOfWork,
        trust: TrustConfig,
        kind: HoldKind,
        now: datetime,
        proposed: Iterable[HeldChange] | None = None,
    ) -> Self:
        """Lock a hold until the transaction ends. By default, its kind finds the changes."""
        stored = await hold_store.lock_changes(uow.connection, trust.vpd, kind)
        hold = cls(SOURCES[kind](kind, uow, trust, now), stored)
        if proposed is None:
            proposed = await hold.source.propose(stored)
        hold.add(proposed)
        return hold

    def add(self, proposed: Iterable[HeldChange]) -> None:
        """Add changes, with what has been decided about them."""
        proposed = list(proposed)
        self._proposed_states |= {change.key: change.state for change in proposed}
        self.changes |= apply_decisions(proposed, self._stored, self.source.now)

    def list_changes(self, *states: HoldState) -> list[HeldChange]:
        """Return the changes in these states that are due, in order of key."""
        due = [change for change in self.changes.values() if self._proposed_states[change.key] != "upcoming"]
        return sorted((change for change in due if change.state in states), key=attrgetter("key"))

    async def apply_limits(self, limit: int | None = None) -> None:
        """Approve or hold the new changes. By default, the kind sets the limits."""
        if not self.list_changes("new"):
            return
        for change in await self.source.judge(self.list_changes("new", "held"), limit):
            self.changes[change.key] = change
            if change.state == "approved":
                self._within_limits.append(change)

    async def save(self) -> None:
        """Release or park the changes, and store the hold."""
        source = self.source
        await source.add_admitted(self._within_limits)
        await self._release_and_park()
        kept = {key: change for key, change in self.changes.items() if self._is_kept(change)}
        updated = [change for key, change in kept.items() if change != self._stored.get(key)]
        gone = self._stored.keys() - kept.keys()
        await hold_store.save_changes(source.connection, source.vpd, source.kind, updated, gone)
        if gone:
            await source.forget([self._stored[key] for key in gone])
        if updated or gone:
            changed = [*updated, *(self._stored[key] for key in gone)]
            await copy_statuses.publish_hold(source.uow, source.vpd, source.kind, changed)
            announce_corrected(source.uow, source.vpd, source.kind, self._list_outdated(), source.now.isoformat())

    async def announce(self) -> None:
        """Report the changes that need a decision."""
        undecided = self.list_changes("held")
        if undecided:
            await self.source.announce(len(undecided))

    def _list_outdated(self) -> list[HeldChange]:
        """Return the stored changes that are no longer asked for, or only with other values."""
        current = {(key, change.fingerprint) for key, change in self.changes.items()}
        return [change for key, change in self._stored.items() if (key, change.fingerprint) not in current]

    async def _release_and_park(self) -> None:
        released, parked = [], []
        for key, change in self.changes.items():
            proposed_state = self._proposed_states[key]
            if proposed_state not in ("new", "held"):
                continue
            is_parked = proposed_state == "held" and key in self._stored
            if change.state == "approved":
                released.append(change)
            elif change.state in WAITING_STATES and not is_parked:
                parked.append(change)
        if released:
            await self.source.release(released)
        if parked:
            await self.source.park(parked)

    def _is_kept(self, change: HeldChange) -> bool:
        """What the limit has let through is the kind's to store."""
        return change.state in WAITING_STATES or (change.key in self._stored and change.state != "new")
