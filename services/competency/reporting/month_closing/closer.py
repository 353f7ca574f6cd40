"""The task that opens each trust's months, and takes those that have ended towards closing."""

from collections.abc import Mapping
from datetime import date
from time import monotonic
from typing import Final, NamedTuple

import structlog

from services.competency.reporting.month_closing.store import open_months
from shared.common.clock import find_month_end
from shared.common.transient_errors import get_error_code, is_transient
from shared.config import BridgeConfig
from shared.db.conditions import ALWAYS
from shared.db.engine import autocommit
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.events import CutOffSet
from shared.events.terms import NO_CAUSE
from shared.platform.scheduler.runner import MAX_PASS_SECONDS
from shared.platform.scheduler.tasks import ScheduledTask, StepRun

JOB: Final = "close-months"


RETRY_SECONDS: Final = 300.0

log = structlog.get_logger(__name__)


class _Failure(NamedTuple):
    code: str
    retry_at: float


class MonthCloser:
    """Opens and closes months. It is built again whenever the settings change."""

    def __init__(self, work: UnitOfWorkFactory, config: BridgeConfig) -> None:
        self._work = work
        self._config = config
        self._opened_on: date | None = None
        self._failures: dict[str, _Failure] = {}
        self.scheduled_task = ScheduledTask(self._open_ended)

    def get_condition(self) -> str:
        """Return the SQL condition under which ``run`` has something to do."""
        is_new_day = self._opened_on != self._work.clock.today()
        return ALWAYS if is_new_day else open_months.HAS_ENDED

    async def run(self) -> int:
        """Return the number of steps taken."""
        today = self._work.clock.today()
        done = await self._open_current(today) if self._opened_on != today else 0
        async with autocommit(self._work.engine) as connection:
            vpds = [trust.vpd for trust in self._config.trusts]
            ended = await open_months.copy_mappings_and_list_due(connection, vpds, today)
        began = monotonic()
        self._failures = {vpd: failure for vpd, failure in self._failures.items() if failure.retry_at > began}
        for row in ended:
            if row.vpd in self._failures:
                continue
            try:
                done += await self._take_step(row.vpd, row.day)
            except Exception as error:  # a report must not stop other trusts' months, or the rest of a folder's night
                if is_transient(error):
                    raise
                log.exception("failed to close a month", vpd=row.vpd, day=str(row.day))
                self._failures[row.vpd] = _Failure(get_error_code(error), monotonic() + RETRY_SECONDS)
            if done and monotonic() - began > MAX_PASS_SECONDS:
                break
        return done

    def get_waiting(self) -> Mapping[str, str]:
        """Return the error code of each trust whose last step failed."""
        return {vpd: failure.code for vpd, failure in self._failures.items()}

    async def _open_current(self, today: date) -> int:
        async with self._work.reading() as connection:
            outdated = await open_months.list_outdated(connection, self._config.trusts, today)
        opened = 0
        for trust in outdated:
            async with self._work.unit() as uow:
                if await open_months.open_up_to(uow.connection, trust, today):
                    await publish_cut_off(uow, trust.vpd)
                    opened += 1
        self._opened_on = today
        return opened

    async def _take_step(self, vpd: str, day: date) -> bool:
        from services.competency.reporting.month_closing.steps import MonthStep  # noqa: PLC0415 - other nights need no report code

        async with self._work.unit() as uow:
            month = await open_months.lock_month(uow.connection, vpd, day, waits=False)
            if month is None or not await MonthStep(uow, self._config, month, self._work.clock.now()).run():
                return False
            if not month.is_cut_off:
                await publish_cut_off(uow, vpd)
        return True

    async def _open_ended(self, run: StepRun) -> Mapping[str, int]:
        """Open a month that has ended without being opened, as when the service did not run in it."""
        trust = self._config.trust(run.vpd)
        if trust and run.day == find_month_end(run.day):
            async with self._work.unit() as uow:
                await open_months.open_up_to(uow.connection, trust, self._work.clock.today())
                await open_months.open_month(uow.connection, run.vpd, run.day, {"is_planning": trust.is_planning})
                await publish_cut_off(uow, run.vpd)
        return {"stored": 0}


async def publish_cut_off(uow: UnitOfWork, vpd: str) -> None:
    """Tell ``ingest`` the next month end at which to pause, which also ends a pause at an earlier one."""
    day = await open_months.find_next_cut_off(uow.connection, vpd)
    if day:
        uow.emit(CutOffSet(vpd=vpd, cause=NO_CAUSE, day=day.isoformat()), day.isoformat())
