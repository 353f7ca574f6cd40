"""The nightly tasks of ``outbound``: write each trust's completion file, reconcile its LMS and purge old files."""

import asyncio
from collections.abc import Sequence
from datetime import timedelta
from pathlib import Path
from typing import Final

from services.outbound.delivery import purge_outgoing
from services.outbound.store.reconciliation import run_store
from services.outbound.store.retention_store import purge_expired
from services.outbound.to_esr.completions import CompletionFileService
from services.outbound.to_esr.cut_off_wait import CutOffWait
from shared.config import TrustConfig
from shared.db.engine import autocommit
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.platform.scheduler.schedule import compute_due_at
from shared.platform.scheduler.tasks import ScheduledTask, StepRun

POLL_INTERVAL_SECONDS: Final = 1.0
"""Time between retries while another process is writing the trust's file."""


def build_completion_task(completions: CompletionFileService, wait: CutOffWait | None) -> ScheduledTask:
    """Return the task that sends pending completions once per cut-off. A manual run also sends newer ones."""

    async def run(night: StepRun) -> dict[str, int]:
        day = int(night.day.strftime("%Y%m%d"))
        if await completions.skip_empty_cut_off(night.vpd, day):
            return {"completions": 0}
        written = await completions.write(night.vpd, once_on=day)
        # an on-demand write is running; if it never ends, this task is reported late
        while not await completions.is_cut_off_done(night.vpd, day):
            await asyncio.sleep(POLL_INTERVAL_SECONDS)
            written += await completions.write(night.vpd, once_on=day)
        if night.is_manual:
            written += await completions.write(night.vpd)
        await completions.deliver(night.vpd)
        return {"completions": written}

    return ScheduledTask(run, is_ready=wait.is_over if wait else None)


def build_reconciliation_task(work: UnitOfWorkFactory, trusts: Sequence[TrustConfig]) -> ScheduledTask:
    """Return the task that requests a reconciliation, unless an operator has done so since it was due.

    It does not wait for the result, because reading an LMS can outlast a step and another replica may hold the lease.
    """
    times = {trust.vpd: trust.reconciliation.at for trust in trusts}
    planning = {trust.vpd for trust in trusts if trust.is_planning}

    async def run(night: StepRun) -> dict[str, int]:
        if night.vpd in planning:  # the LMS is meant to differ until the plan has been applied
            return {"requested": 0}
        async with autocommit(work.engine) as connection:
            if night.is_manual:
                await run_store.request(connection, night.vpd, work.clock.now())
                return {"requested": 1}
            due_at = compute_due_at(night.day, times[night.vpd])
            is_requested = await run_store.request_unless_covered(connection, night.vpd, work.clock.now(), due_at)
        return {"requested": int(is_requested)}

    return ScheduledTask(run)


def build_purge_task(work: UnitOfWorkFactory, trusts: Sequence[TrustConfig], files: Path) -> ScheduledTask:
    """Return the task that deletes outgoing files and holds' lists whose retention has ended."""
    by_vpd = {trust.vpd: trust for trust in trusts}

    async def run(night: StepRun) -> dict[str, int]:
        trust = by_vpd[night.vpd]
        async with autocommit(work.engine) as connection:
            await purge_expired(connection, trust.vpd, work.clock.now() - timedelta(days=trust.archive_days))
        return {"files": await purge_outgoing(work, files, trust)}

    return ScheduledTask(run)
