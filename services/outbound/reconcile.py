"""Brings every trust's LMS to its desired state concurrently, so that a slow one delays no other.

Each LMS is leased to one process for as long as that process renews the lease. Its drivers' caches therefore stay
valid, and slow reads are not repeated.
"""

import asyncio
import secrets
from collections.abc import Collection, Mapping, Sequence
from time import monotonic
from typing import Final

from services.outbound.accounts import due
from services.outbound.lms import standing
from services.outbound.lms.standing import Standing
from services.outbound.locks import TrustLocks
from services.outbound.trust import TrustReconciler
from shared.db.unit import Work
from shared.service.loops import PATIENCE

JOB: Final = "reconcile"

AT_ONCE: Final = 8
"""Trusts synced at the same time, including those whose LMS is unresponsive.

Each occasionally needs a database connection, and the pool of 10 also serves everything else.
"""

LOOK_SECONDS: Final = 0.5
"""How soon another trust's work starts while some are in progress."""

IDLE_SECONDS: Final = 2.0
"""How soon a trust that had nothing to do is checked again meanwhile."""

LONGEST_RUN: Final = 30.0
"""``run`` returns after this long even if tasks continue, as a liveness signal."""


class Reconciler:
    """Syncs all trusts in round robin. ``claim_seconds`` is how long an LMS lease lasts without renewal."""

    def __init__(self, work: Work, trusts: Sequence[TrustReconciler], *, claim_seconds: float = 15.0) -> None:
        self._work = work
        self.trusts = {one.trust.vpd: one for one in trusts}
        self._keeper = secrets.token_hex(8)
        self._claim_seconds = claim_seconds
        self._locks = TrustLocks(work.engine, JOB)
        self._standings: dict[str, Standing] = {}
        self._tasks: dict[str, asyncio.Task[int]] = {}
        self._turns: dict[str, float] = {}
        self._next_sign = 0.0

    @property
    def waiting(self) -> Mapping[str, str]:
        """The error code of each trust whose LMS sync is paused."""
        now = monotonic()
        return {vpd: one.circuit.code for vpd, one in self._standings.items() if not one.circuit.lets_through(now)}

    async def run(self) -> int:
        """Run a sync pass for every trust with work to do, and return the number of operations.

        Returns as soon as one trust has done something, even if others are running, or when there is no work. Raises
        failures that are not an LMS's; the other trusts continue.
        """
        began = monotonic()
        idle: dict[str, float] = {}
        while monotonic() - began < LONGEST_RUN:
            await self._begin(without=[vpd for vpd, since in idle.items() if monotonic() - since < IDLE_SECONDS])
            if not self._tasks:
                return 0
            await asyncio.wait(self._tasks.values(), timeout=LOOK_SECONDS, return_when=asyncio.FIRST_COMPLETED)
            done = 0
            for vpd in [vpd for vpd, task in self._tasks.items() if task.done()]:
                idle[vpd] = monotonic()
                done += self._tasks.pop(vpd).result()
            if done:
                return done
        return len(self._tasks)

    async def stop(self) -> None:
        """Stop running tasks and release the leases at once."""
        tasks = list(self._tasks.values())
        self._tasks.clear()
        if tasks:
            await asyncio.wait(tasks, timeout=PATIENCE)
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        for trust in self.trusts.values():
            await trust.leave()
        async with self._work.engine.begin() as connection:
            await standing.go_on_keeping(connection, list(self.trusts), self._keeper, 0)

    async def _begin(self, *, without: Collection[str]) -> None:
        """Start tasks up to the concurrency limit, least recently started trusts first."""
        day, now = self._work.clock.today(), self._work.clock.now()
        asked = {vpd: one.asked(day) for vpd, one in self.trusts.items()}
        async with self._work.reading() as connection:
            standings = await standing.load(connection, list(self.trusts))
            due_now = await due.trusts(connection, asked, day, now)
        self._standings = standings
        ready = [
            vpd
            for vpd, one in standings.items()
            if vpd not in self._tasks
            and vpd not in without
            and (one.keeper == self._keeper or not one.kept)
            and (vpd in due_now or self.trusts[vpd].wants_a_look(one, day))
            and await self.trusts[vpd].may_go(one)
        ]
        ready.sort(key=lambda vpd: self._turns.get(vpd, 0.0))
        places = max(0, AT_ONCE - len(self._tasks))
        for vpd in ready[:places]:
            self._turns[vpd] = monotonic()
            self._tasks[vpd] = asyncio.create_task(self._turn(vpd, due=vpd in due_now), name=f"{JOB} {vpd}")
        await self._show_life(without=ready[places:])

    async def _show_life(self, *, without: Collection[str]) -> None:
        """Renew our leases, except for trusts waiting for a slot here, which another replica may have free."""
        if monotonic() < self._next_sign:
            return
        self._next_sign = monotonic() + self._claim_seconds / 3
        ours = [vpd for vpd in self.trusts if vpd not in without]
        async with self._work.engine.begin() as connection:
            await standing.go_on_keeping(connection, ours, self._keeper, self._claim_seconds)

    async def _turn(self, vpd: str, *, due: bool) -> int:
        async with self._locks.hold(vpd) as free:
            if not free:
                return 0
            async with self._work.engine.begin() as connection:
                now = await standing.take(connection, vpd, self._keeper, self._claim_seconds)
            if now is None:
                return 0
            done = await self.trusts[vpd].run(now, self._keeper, due=due)
            async with self._work.engine.begin() as connection:
                await standing.save(connection, vpd, now)
            self._standings[vpd] = now
            return done
