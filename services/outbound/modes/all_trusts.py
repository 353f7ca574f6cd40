"""Brings every trust's LMS to its desired state concurrently, so that a slow one delays no other.

Each LMS is leased to one process for as long as that process renews the lease. Its drivers' caches therefore stay
valid, and slow reads are not repeated.
"""

import asyncio
import secrets
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from time import monotonic
from typing import Final, Self

from services.outbound.modes.night import TrustSync
from services.outbound.rules.to_lms.capacity import PassLoad, has_room
from services.outbound.store.accounts import people_store
from services.outbound.store.accounts.people_store import HAS_PENDING, HAS_PENDING_JOBS
from services.outbound.store.locks import SYNC_LOCK, TrustLocks
from services.outbound.store.to_lms import site_store
from services.outbound.store.to_lms.site_store import LmsConnectionState
from shared.config.shared_sites import identify_site
from shared.db.conditions import ALWAYS, NEVER, any_of
from shared.db.engine import autocommit, count_free_connections
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.platform.service.loops import SHUTDOWN_GRACE_SECONDS

JOB: Final = "reconcile"

POLL_INTERVAL_SECONDS: Final = 0.5
"""How soon another trust's work starts while some are in progress."""

IDLE_RECHECK_SECONDS: Final = 2.0
"""How soon a trust that had nothing to do is checked again meanwhile."""

TAKEOVER_DELAY_SECONDS: Final = 60.0
"""For how long a replica without room for all puts its own trusts before another's."""

MAX_RUN_SECONDS: Final = 30.0
"""``run`` returns after this long even if tasks continue, as a liveness signal."""


@dataclass(frozen=True, slots=True)
class QueuedPass:
    """A sync pass that is due and has not started."""

    since: float
    load: PassLoad


class SyncScheduler:
    """Syncs all trusts in round robin. ``claim_seconds`` is how long an LMS lease lasts without renewal.

    With ``checks_on_demand``, a requested reconciliation waits for ``run_checks``. The embedded mode calls that when
    all files and messages have been processed.
    """

    def __init__(
        self,
        work: UnitOfWorkFactory,
        trusts: Sequence[TrustSync],
        *,
        claim_seconds: float = 15.0,
        checks_on_demand: bool = False,
    ) -> None:
        self.checks_on_demand = checks_on_demand
        self._work = work
        self.trusts = {sync.trust.vpd: sync for sync in trusts}
        self._holder_id = secrets.token_hex(8)
        self._claim_seconds = claim_seconds
        self._locks = TrustLocks(work.engine, SYNC_LOCK)
        self._states: dict[str, LmsConnectionState] = {}
        self._tasks: dict[str, asyncio.Task[int]] = {}
        self._loads: dict[str, PassLoad] = {}
        """The load of each trust's latest pass."""
        self._queue: dict[str, QueuedPass] = {}
        self._next_renewal = 0.0

    @property
    def waiting(self) -> Mapping[str, str]:
        """The error code of each trust whose LMS sync is paused, or has failed and not succeeded since."""
        now = monotonic()
        circuits = {vpd: state.circuit for vpd, state in self._states.items()}
        return {
            vpd: circuit.code for vpd, circuit in circuits.items() if circuit.failures or not circuit.allows_calls(now)
        }

    def get_condition(self) -> str:
        """Return the SQL condition under which ``run`` may have something to do."""
        day = self._work.clock.today()
        is_poll_due = any(
            vpd not in self._states or trust.is_poll_due(self._states[vpd], day) for vpd, trust in self.trusts.items()
        )
        # A run that renews the leases also finds the checks that were requested from another replica.
        is_renewal_due = not self.checks_on_demand and monotonic() >= self._next_renewal
        if is_poll_due or is_renewal_due or self._tasks:
            return ALWAYS
        syncs_jobs = any(sync.trust.syncs_jobs for sync in self.trusts.values())
        return any_of(HAS_PENDING, HAS_PENDING_JOBS if syncs_jobs else NEVER)

    async def run(self) -> int:
        """Run a sync pass for every trust with work to do, and return the number of operations.

        Returns as soon as one trust has done something, even if others are running, or when there is no work. Raises
        failures that are not an LMS's; the other trusts continue.
        """
        started = monotonic()
        idle: dict[str, float] = {}
        while monotonic() - started < MAX_RUN_SECONDS:
            resting = [vpd for vpd, since in idle.items() if monotonic() - since < IDLE_RECHECK_SECONDS]
            if len(resting) < len(self.trusts):
                await self._start_tasks(exclude=resting)
            self._work.metrics.lms_trusts.labels("syncing").set(len(self._tasks))
            self._work.metrics.lms_trusts.labels("waiting").set(len(self._queue))
            if not self._tasks:
                return 0
            await asyncio.wait(self._tasks.values(), timeout=POLL_INTERVAL_SECONDS, return_when=asyncio.FIRST_COMPLETED)
            done = 0
            for vpd in [vpd for vpd, task in self._tasks.items() if task.done()]:
                idle[vpd] = monotonic()
                done += self._tasks.pop(vpd).result()
            if done:
                return done
        return len(self._tasks)

    async def run_checks(self, vpd: str = "", *, is_idle: bool = False) -> int:
        """Take the next step of the requested reconciliations, of one trust or all. Return the amount done.

        ``is_idle`` says that ``run`` has just found no work.
        """
        async with self._work.reading() as connection:
            states = await site_store.load_states(connection, [vpd] if vpd else list(self.trusts))
        done = 0
        for requested in [key for key, state in states.items() if state.has_open_run]:
            while (task := self._tasks.get(requested)) and not task.done():
                await asyncio.wait([task])
            task = self._tasks[requested] = asyncio.create_task(
                self._sync_trust(self.trusts[requested], due=not is_idle, may_check=True)
            )
            try:
                done += await task
            finally:
                if self._tasks.get(requested) is task:
                    del self._tasks[requested]
        return done

    def inherit(self, previous: Self) -> None:
        """Take over the sessions, leases and running passes of the trusts whose settings are unchanged."""
        self._holder_id = previous._holder_id
        self._locks = previous._locks
        self._loads = previous._loads
        for vpd, sync in self.trusts.items():
            if vpd in previous.trusts and sync.has_same_settings(previous.trusts[vpd]):
                self.trusts[vpd] = previous.trusts.pop(vpd)
                if vpd in previous._tasks:
                    self._tasks[vpd] = previous._tasks.pop(vpd)

    async def stop(self) -> None:
        """Stop running tasks and release the leases at once."""
        tasks = list(self._tasks.values())
        self._tasks.clear()
        if tasks:
            await asyncio.wait(tasks, timeout=SHUTDOWN_GRACE_SECONDS)
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        for trust in self.trusts.values():
            await trust.close_session()
        async with autocommit(self._work.engine) as connection:
            await site_store.renew_leases(connection, list(self.trusts), self._holder_id, 0)

    async def _start_tasks(self, *, exclude: Collection[str]) -> None:
        """Queue the passes that are due, and start those for which there is room."""
        async with self._work.reading() as connection:
            self._states = states = await site_store.load_states(connection, list(self.trusts))
            available = {
                vpd: self.trusts[vpd]
                for vpd, state in states.items()
                if vpd not in self._tasks
                and vpd not in exclude
                and not (state.is_leased and self._is_foreign(vpd))
                and await self.trusts[vpd].can_attempt(state)
            }
            trusts = [sync.trust for sync in available.values()]
            due_now = await people_store.find_trusts_with_work(connection, trusts, self._work.clock.now())
        day = self._work.clock.today()
        may_check = not self.checks_on_demand
        due_now |= {vpd for vpd, state in states.items() if may_check and state.has_open_run}
        ready = [vpd for vpd, sync in available.items() if vpd in due_now or sync.is_poll_due(states[vpd], day)]
        await self._update_queue(ready)
        for vpd in self._choose_trusts():
            self._loads[vpd] = self._queue.pop(vpd).load
            sync = self._sync_trust(self.trusts[vpd], due=vpd in due_now, may_check=may_check)
            self._tasks[vpd] = asyncio.create_task(sync, name=f"{JOB} {vpd}")
        await self._renew_leases()

    async def _update_queue(self, ready: Sequence[str]) -> None:
        new = [vpd for vpd in ready if vpd not in self._queue]
        sizes: Mapping[str, int] = {}
        if new and len(self.trusts) > 1:
            with_runs = [vpd for vpd in new if self._states[vpd].has_open_run]
            async with self._work.reading() as connection:
                sizes = await site_store.count_people_to_load(connection, new, with_runs)
        for vpd in new:
            is_failing = self._states[vpd].circuit.failures > 0
            load = PassLoad(identify_site(self.trusts[vpd].trust), sizes.get(vpd, 0), is_failing)
            self._queue[vpd] = QueuedPass(monotonic(), load)
        self._queue = {vpd: self._queue[vpd] for vpd in ready}

    def _choose_trusts(self) -> list[str]:
        """Return the queued trusts that may start.

        A pass needs no connection while it waits for its LMS. So if none is free, this process or the database is the
        bottleneck, and more passes would only delay messages and requests.
        """
        limit = max(count_free_connections(self._work.engine), 0 if self._tasks else 1)
        running = [load for vpd, load in self._loads.items() if vpd in self._tasks]
        chosen: list[str] = []
        for vpd in sorted(self._queue, key=self._get_rank):
            load = self._queue[vpd].load
            if len(chosen) < limit and vpd not in self._tasks and has_room(load, running):
                chosen.append(vpd)
                running.append(load)
        return chosen

    def _get_rank(self, vpd: str) -> float:
        """Return a queued trust's place: first come, first served, with two exceptions."""
        if self._is_foreign(vpd):  # busy replicas should not swap trusts, because each swap empties the caches
            return self._queue[vpd].since + TAKEOVER_DELAY_SECONDS
        if self.trusts[vpd].is_matching:  # taking turns would leave every trust's site in memory
            return 0.0
        return self._queue[vpd].since

    def _is_foreign(self, vpd: str) -> bool:
        """Whether another process was the last to hold the trust's lease."""
        return self._states[vpd].lease_holder not in ("", self._holder_id)

    async def _renew_leases(self) -> None:
        """Renew our leases, but end those of waiting trusts, for which another replica may have room."""
        if monotonic() < self._next_renewal:
            return
        self._next_renewal = monotonic() + self._claim_seconds / 3
        offered = [vpd for vpd in self._queue if not self.trusts[vpd].is_matching]
        kept = [vpd for vpd in self.trusts if vpd not in offered]
        async with self._work.reading() as connection:  # these statements need no transaction
            await site_store.renew_leases(connection, kept, self._holder_id, self._claim_seconds)
            if offered:
                await site_store.renew_leases(connection, offered, self._holder_id, 0)
        for vpd, sync in self.trusts.items():
            if self._is_foreign(vpd) and vpd not in self._tasks:
                await sync.close_session()

    async def _sync_trust(self, sync: TrustSync, *, due: bool, may_check: bool) -> int:
        vpd = sync.trust.vpd
        async with self._locks.hold(vpd) as acquired:
            if not acquired:
                return 0
            async with autocommit(self._work.engine) as connection:
                state = await site_store.acquire_lease(connection, vpd, self._holder_id, self._claim_seconds)
            if state is None:
                return 0
            done = await sync.run(state, self._holder_id, due=due, may_check=may_check)
            async with autocommit(self._work.engine) as connection:
                await site_store.save_state(connection, sync.trust, state, self._work.clock.now())
            self._states[vpd] = state
            return done
