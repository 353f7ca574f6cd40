"""Collects each trust's completions into files for ESR, which are stored in the database and then delivered.

A file's bytes, number and records are committed together before delivery. Numbers therefore have no gaps, and after a
crash the same bytes are delivered.
"""

import zlib
from collections.abc import Mapping, Sequence
from itertools import starmap
from pathlib import Path
from typing import Final

import structlog

from services.outbound.model.completions import BUILT_IN_INTERFACE
from services.outbound.model.esr_interface import describe_interface
from services.outbound.model.holds import HoldKind
from services.outbound.store import counter_store
from services.outbound.store.holds import surge_store
from services.outbound.store.locks import WRITE_LOCK, trust_lock
from services.outbound.store.to_esr import completion_store
from services.outbound.store.to_esr.completion_store import WITHHELD_CODE
from services.outbound.to_esr.delivery import HAS_PENDING_FILES, CompletionFileDelivery
from services.outbound.to_esr.sequence_guard import SequenceGuard
from shared.common.transient_errors import get_error_code, is_database_error, is_transient
from shared.config import TrustConfig
from shared.db.conditions import ALWAYS, NEVER, any_of, check_condition, has_rows
from shared.db.engine import autocommit
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.errors import DecisionError
from shared.esr.profile import Profile

_POLICY_DEPENDENT_STATES: Final = ("waiting", "withheld", "overdue")
"""States that a change to the trust's policy or to ESR's abilities can affect."""
log = structlog.get_logger(__name__)


class CompletionFileService:
    """Writes and delivers the completion files of every trust."""

    def __init__(
        self, work: UnitOfWorkFactory, trusts: Sequence[TrustConfig], profiles: Mapping[str, Profile], files: Path
    ) -> None:
        self._work = work
        self._trusts = {trust.vpd: trust for trust in trusts}
        self._profiles = profiles
        self._delivery = CompletionFileDelivery(work, trusts, profiles, files)
        self._failures: dict[str, str] = {}
        self._policy_hashes = {trust.vpd: _hash_policy(trust, profiles[trust.vpd]) for trust in trusts}
        self.numbers = SequenceGuard(work, trusts, profiles, files)

    @property
    def waiting(self) -> dict[str, str]:
        """The error code that keeps each trust's files from being written or delivered."""
        return self._failures | self._delivery.waiting

    async def write_all(self) -> int:
        """Write and deliver every trust's files now. One that fails is reported, and stops no other."""
        written = 0
        self._failures.clear()
        for vpd in self._trusts:
            try:
                written += await self.write(vpd)
            except Exception as error:
                if is_database_error(error) and is_transient(error):
                    raise
                self._failures[vpd] = get_error_code(error)
                log.exception("completion file not written", vpd=vpd, code=self._failures[vpd])
        return written + await self.deliver()

    def get_write_condition(self) -> str:
        """Return the SQL condition under which ``write`` may change something for any trust."""
        return any_of(NEVER, *starmap(_build_work_condition, self._policy_hashes.items()))

    def get_delivery_condition(self) -> str:
        """Return the SQL condition under which ``deliver`` has something to do."""
        return ALWAYS if self.numbers.unchecked else HAS_PENDING_FILES

    async def skip_empty_cut_off(self, vpd: str, day: int) -> bool:
        """Mark a day's (yyyymmdd) cut-off as done if there is nothing to write or deliver. Return whether so."""
        condition = any_of(_build_work_condition(vpd, self._policy_hashes[vpd]), HAS_PENDING_FILES)
        async with self._work.reading() as connection:
            if await check_condition(connection, condition, self._work.clock.now()):
                return False
        await self.numbers.check_trust(vpd)
        async with autocommit(self._work.engine) as connection:
            await counter_store.set_counter(connection, vpd, "cut_off", day, only_up=True)
        return True

    async def rerun_cut_off(self, vpd: str, day: int) -> int:
        """Rerun a day's (yyyymmdd) cut-off, writing only what it missed.

        Raises DecisionError if the cut-off is still in the future.
        """
        now = self._work.clock.now()
        today = int(now.strftime("%Y%m%d"))
        if day > today or (day == today and now.strftime("%H:%M") < self._trusts[vpd].completions.cut_off):
            raise DecisionError("the cut-off for that day has not passed yet. To write a file now, leave out the day")
        return await self.write(vpd, once_on=day)

    async def write(self, vpd: str, *, once_on: int = 0) -> int:
        """Write pending completions to as many files as the limits require. Return the number of records.

        With ``once_on``, do nothing if that day's (yyyymmdd) cut-off is done, which it is once its last file is
        written. Completions wait if the profile has no completion file, as with Generic Outbound.
        """
        from services.outbound.to_esr.file_builder import CompletionFileBuilder  # noqa: PLC0415

        kind = self._profiles[vpd].completion_kind
        if kind is None:
            return 0
        builder = CompletionFileBuilder(self._trusts[vpd], self._profiles[vpd], kind)
        written = 0
        async with trust_lock(self._work.engine, WRITE_LOCK, vpd) as acquired:
            if not acquired or (once_on and await self.is_cut_off_done(vpd, once_on)):
                return 0
            has_work = await self._prepare(self._trusts[vpd])
            while True:
                if has_work:
                    await self._apply_limits(self._trusts[vpd])
                async with self._work.unit() as uow:
                    if once_on and await counter_store.get_counter(uow.connection, vpd, "cut_off") >= once_on:
                        return written
                    await self.numbers.catch_up(uow.connection, vpd)
                    left_over = False
                    if has_work:
                        file = await builder.build_next(uow, self._work.clock.now(), once_on)
                        await completion_store.close_finished_rollback(uow.connection, vpd)
                        written = written + file.written
                        left_over = file.left_over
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
        today = self._work.clock.today()
        condition = _build_work_condition(trust.vpd, self._policy_hashes[trust.vpd])
        async with self._work.reading() as connection:
            if not await check_condition(connection, condition, self._work.clock.now()):
                return False
        async with self._work.engine.begin() as connection:
            await completion_store.fix_go_live_day(connection, trust, today)
            await completion_store.requeue_no_longer_outdated(connection, trust, today)
        async with self._work.unit() as uow:
            await self._apply_policy_change(uow, trust.vpd)
        if not trust.is_planning:
            async with self._work.engine.begin() as connection:
                await surge_store.approve_first_load(connection, trust.vpd, today)
        return True

    async def _apply_limits(self, trust: TrustConfig) -> None:
        from services.outbound.holds.trust_holds import TrustHolds  # noqa: PLC0415

        holds = TrustHolds(self._work, trust)
        await holds.apply_limits(HoldKind.ESR_WITHDRAWALS)
        await holds.apply_limits(HoldKind.ESR_COMPLETIONS)

    async def _apply_policy_change(self, uow: UnitOfWork, vpd: str) -> None:
        """Requeue policy-dependent completions if the trust's policy has changed."""
        fingerprint = self._policy_hashes[vpd]
        if await counter_store.get_counter(uow.connection, vpd, "completion_policy") != fingerprint:
            await completion_store.requeue_by_state(uow.connection, vpd, _POLICY_DEPENDENT_STATES)
            await counter_store.set_counter(uow.connection, vpd, "completion_policy", fingerprint)


def _hash_policy(trust: TrustConfig, profile: Profile) -> int:
    """The hash is stored, and another value requeues completions. The built-in interface adds nothing to it."""
    esr = describe_interface(profile)
    limits = "" if esr == BUILT_IN_INTERFACE else repr(esr)
    return zlib.crc32((trust.completions.model_dump_json() + limits).encode())


def _build_work_condition(vpd: str, policy: int) -> str:
    """Return the SQL condition that a trust has completions to decide, or settings that are not applied yet."""
    own = f"vpd = '{vpd}'"
    return any_of(
        has_rows("outbound.completions", f"{own} AND (look_on <= :today OR code = '{WITHHELD_CODE}')"),
        has_rows("outbound.stages", f"{own} AND state = 'rolling-back'"),
        "NOT " + has_rows("outbound.counters", f"{own} AND name = 'go_live'"),
        "NOT " + has_rows("outbound.counters", f"{own} AND (name, value) = ('completion_policy', {policy})"),
    )
