"""Brings every trust's LMS to its desired state concurrently, so that a slow one delays no other.

Each LMS is leased to one process for as long as that process renews the lease. Its drivers' caches therefore stay
valid, and slow reads are not repeated.
"""

import asyncio
import secrets
from collections.abc import Collection, Mapping, Sequence
from time import monotonic
from typing import Final

from services.outbound.modes.night import TrustSync
from services.outbound.store.accounts import people_store
from services.outbound.store.accounts.people_store import HAS_PENDING, HAS_PENDING_JOBS
from services.outbound.store.locks import SYNC_LOCK, TrustLocks
from services.outbound.store.to_lms import site_store
from services.outbound.store.to_lms.site_store import LmsConnectionState
from shared.db.conditions import ALWAYS, NEVER, any_of
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.platform.service.loops import SHUTDOWN_GRACE_SECONDS

JOB: Final = "reconcile"

MAX_CONCURRENT_TRUSTS: Final = 8
"""Trusts synced at the same time, including those whose LMS is unresponsive.

Each occasionally needs a database connection, and the pool of 10 also serves everything else.
"""

POLL_INTERVAL_SECONDS: Final = 0.5
"""How soon another trust's work starts while some are in progress."""

IDLE_RECHECK_SECONDS: Final = 2.0
"""How soon a trust that had nothing to do is checked again meanwhile."""

MAX_RUN_SECONDS: Final = 30.0
"""``run`` returns after this long even if tasks continue, as a liveness signal."""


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
        self._last_started: dict[str, float] = {}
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
                self._sync_trust(requested, due=not is_idle, may_check=True)
            )
            try:
                done += await task
            finally:
                if self._tasks.get(requested) is task:
                    del self._tasks[requested]
        return done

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
        async with self._work.engine.begin() as connection:
            await site_store.renew_leases(connection, list(self.trusts), self._holder_id, 0)

    async def _start_tasks(self, *, exclude: Collection[str]) -> None:
        """Start tasks up to the concurrency limit, least recently started trusts first."""
        async with self._work.reading() as connection:
            self._states = states = await site_store.load_states(connection, list(self.trusts))
            available = {
                vpd: self.trusts[vpd]
                for vpd, state in states.items()
                if vpd not in self._tasks
                and vpd not in exclude
                and (state.lease_holder == self._holder_id or not state.is_leased)
                and await self.trusts[vpd].can_attempt(state)
            }
            trusts = [sync.trust for sync in available.values()]
            due_now = await people_store.find_trusts_with_work(connection, trusts, self._work.clock.now())
        day = self._work.clock.today()
        may_check = not self.checks_on_demand
        due_now |= {vpd for vpd, state in states.items() if may_check and state.has_open_run}
        ready = [vpd for vpd, sync in available.items() if vpd in due_now or sync.is_poll_due(states[vpd], day)]
        ready.sort(key=lambda vpd: self._last_started.get(vpd, 0.0))
        free_slots = max(0, MAX_CONCURRENT_TRUSTS - len(self._tasks))
        for vpd in ready[:free_slots]:
            self._last_started[vpd] = monotonic()
            sync = self._sync_trust(vpd, due=vpd in due_now, may_check=may_check)
            self._tasks[vpd] = asyncio.create_task(sync, name=f"{JOB} {vpd}")
        await self._renew_leases(exclude=ready[free_slots:])

    async def _renew_leases(self, *, exclude: Collection[str]) -> None:
        """Renew our leases, except for trusts waiting for a slot here, which another replica may have free."""
        if monotonic() < self._next_renewal:
            return
        self._next_renewal = monotonic() + self._claim_seconds / 3
        leased = [vpd for vpd in self.trusts if vpd not in exclude]
        async with self._work.reading() as connection:  # one statement needs no transaction
            await site_store.renew_leases(connection, leased, self._holder_id, self._claim_seconds)

    async def _sync_trust(self, vpd: str, *, due: bool, may_check: bool) -> int:
        async with self._locks.hold(vpd) as acquired:
            if not acquired:
                return 0
            async with self._work.engine.begin() as connection:
                state = await site_store.acquire_lease(connection, vpd, self._holder_id, self._claim_seconds)
            if state is None:
                return 0
            done = await self.trusts[vpd].run(state, self._holder_id, due=due, may_check=may_check)
            async with self._work.engine.begin() as connection:
                await site_store.save_state(connection, self.trusts[vpd].trust, state, self._work.clock.now())
            self._states[vpd] = state
            return done
