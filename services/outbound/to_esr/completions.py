"""Collects each trust's completions into files for ESR, which are stored in the database and then delivered.

A file's bytes, number and records are committed together before delivery. Numbers therefore have no gaps, and after a
crash the same bytes are delivered.
"""

import zlib
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from services.outbound.holds.trust_holds import TrustHolds
from services.outbound.model.holds import HoldKind
from services.outbound.store import completion_store, counter_store
from services.outbound.store.completion_store import WITHHELD_CODE
from services.outbound.store.locks import WRITE_LOCK, trust_lock
from services.outbound.to_esr.delivery import CompletionFileDelivery
from services.outbound.to_esr.file_builder import COMPLETION_FILE_KIND, CompletionFileBuilder
from services.outbound.to_esr.sequence_guard import SequenceGuard
from shared.common.clock import Clock
from shared.config import TrustConfig
from shared.db.conditions import ALWAYS, NEVER, any_of, check_condition, has_rows
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.errors import DecisionError
from shared.esr.profile import Profile

_POLICY_DEPENDENT_STATES: Final = ("waiting", "withheld", "overdue")
"""States that a change to the trust's policy can affect."""


class CompletionFileService:
    """Writes and delivers the completion files of every trust."""

    def __init__(
        self,
        work: UnitOfWorkFactory,
        trusts: Sequence[TrustConfig],
        profiles: Mapping[str, Profile],
        files: Path,
        clock: Clock,
    ) -> None:
        self._work = work
        self._trusts = {trust.vpd: trust for trust in trusts}
        self._profiles = profiles
        self._delivery = CompletionFileDelivery(work, trusts, files)
        self._clock = clock
        self.numbers = SequenceGuard(work, trusts, profiles, files)

    @property
    def waiting(self) -> Mapping[str, str]:
        """The error code that blocks each trust's files, by trust."""
        return self._delivery.waiting

    def get_write_condition(self) -> str:
        """Return the SQL condition under which ``write`` may change something for any trust."""
        return any_of(NEVER, *map(_build_work_condition, self._trusts.values()))

    def get_delivery_condition(self) -> str:
        """Return the SQL condition under which ``deliver`` has something to do."""
        return self._delivery.get_condition() if self.numbers.is_checked else ALWAYS

    async def rerun_cut_off(self, vpd: str, day: int) -> int:
        """Rerun a day's (yyyymmdd) cut-off, writing only what it missed.

        Raises DecisionError if the cut-off is still in the future.
        """
        now = self._clock.now()
        today = int(now.strftime("%Y%m%d"))
        if day > today or (day == today and now.strftime("%H:%M") < self._trusts[vpd].completions.cut_off):
            raise DecisionError("the cut-off for that day has not passed yet. To write a file now, leave out the day")
        return await self.write(vpd, once_on=day)

    async def write(self, vpd: str, *, once_on: int = 0) -> int:
        """Write pending completions to as many files as the limits require. Return the number of records.

        With ``once_on``, do nothing if that day's (yyyymmdd) cut-off is done, which it is once its last file is
        written. Completions wait if the profile has no completion file, as with Generic Outbound.
        """
        if COMPLETION_FILE_KIND not in self._profiles[vpd].kinds:
            return 0
        builder = CompletionFileBuilder(self._trusts[vpd], self._profiles[vpd])
        written = 0
        async with trust_lock(self._work.engine, WRITE_LOCK, vpd) as acquired:
            if not acquired or (once_on and await self.is_cut_off_done(vpd, once_on)):
                return 0
            has_work = await self._prepare(self._trusts[vpd])
            while True:
                async with self._work.unit() as uow:
                    if once_on and await counter_store.get_counter(uow.connection, vpd, "cut_off") >= once_on:
                        return written
                    await self.numbers.catch_up(uow.connection, vpd)
                    left_over = False
                    if has_work:
                        await self._apply_policy_change(uow, vpd)
                        file = await builder.build_next(uow, self._clock.now(), once_on)
                        await completion_store.close_finished_rollback(uow.connection, vpd)
                        written, left_over = written + file.written, file.left_over
                    if once_on and not left_over:
                        await counter_store.set_counter(uow.connection, vpd, "cut_off", once_on)
                if not left_over:
                    break
        return written

    async def deliver(self, vpd: str = "") -> int:
        """Deliver the written files of one trust or all, and publish that their records were sent.

        Returns the number of steps taken.
        """
        await self.numbers.check_at_startup()
        return await self._delivery.run(vpd)

    async def is_cut_off_done(self, vpd: str, day: int) -> bool:
        """Whether the last file of a day's (yyyymmdd) cut-off has been written."""
        async with self._work.reading() as connection:
            return await counter_store.get_counter(connection, vpd, "cut_off") >= day

    async def _prepare(self, trust: TrustConfig) -> bool:
        """Settle which completions are pending, and return whether there may be anything to do.

        Each step that locks rows has its own transaction.
        """
        today, condition = self._clock.today(), _build_work_condition(trust)
        async with self._work.reading() as connection:
            if not await check_condition(connection, condition, self._clock.now()):
                return False
        async with self._work.engine.begin() as connection:
            await completion_store.fix_go_live_day(connection, trust, today)
            await completion_store.requeue_no_longer_outdated(connection, trust, today)
        await TrustHolds(self._work, trust).admit(HoldKind.ESR_WITHDRAWALS)
        return True

    async def _apply_policy_change(self, uow: UnitOfWork, vpd: str) -> None:
        """Requeue policy-dependent completions if the trust's policy has changed."""
        fingerprint = _hash_policy(self._trusts[vpd])
        if await counter_store.get_counter(uow.connection, vpd, "completion_policy") != fingerprint:
            await completion_store.requeue_by_state(uow.connection, vpd, _POLICY_DEPENDENT_STATES)
            await counter_store.set_counter(uow.connection, vpd, "completion_policy", fingerprint)


def _hash_policy(trust: TrustConfig) -> int:
    return zlib.crc32(trust.completions.model_dump_json().encode())


def _build_work_condition(trust: TrustConfig) -> str:
    """Return the SQL condition that a trust has completions to decide, or settings that are not applied yet."""
    own = f"vpd = '{trust.vpd}'"
    return any_of(
        has_rows("outbound.completions", f"{own} AND (look_on <= :today OR code = '{WITHHELD_CODE}')"),
        has_rows("outbound.stages", f"{own} AND state = 'rolling-back'"),
        "NOT " + has_rows("outbound.counters", f"{own} AND name = 'go_live'"),
        "NOT "
        + has_rows("outbound.counters", f"{own} AND (name, value) = ('completion_policy', {_hash_policy(trust)})"),
    )
