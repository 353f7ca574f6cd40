"""Retries what an LMS has refused.

LMS administrators may free an e-mail address or create a missing certification without the bridge knowing. So a sample
of each refusal code is retried daily. If one succeeds, or an operator requests it, the rest follow. The last refusal
code stays in place meanwhile, so an issue never looks resolved when it is not.
"""

from collections.abc import Iterable, Mapping
from datetime import date
from typing import Final, Literal

from sqlalchemy import TextClause, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.lms.drivers import LmsReaders
from services.outbound.store.accounts.account_store import RETRY_ACCOUNTS, RETRY_JOBS
from services.outbound.store.accounts.people_store import HAS_REFUSALS
from services.outbound.store.conditions import build_retry
from services.outbound.store.schema import REFUSED_LEARNING, UNWANTED_IN_LMS
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.lms.writer_port import SupportsDeferredResults

SyncPart = Literal["accounts", "jobs", "learning"]

DAILY_SAMPLE_SIZE: Final = 100
"""Refusals retried per code each day. A trust may have thousands that nobody intends to fix."""


async def retry_sample(work: UnitOfWorkFactory, vpd: str, site: LmsReaders) -> None:
    """Retry a sample of the refusals for each code.

    Drivers with deferred results are skipped, because a retry would look successful every day until the import ran.
    They wait for an operator's retry.
    """
    async with work.reading() as connection:
        if not await connection.scalar(HAS_REFUSALS, {"vpd": vpd}):
            return
    drivers: dict[SyncPart, object] = {"accounts": site.accounts, "jobs": site.jobs, "learning": site.learning}
    async with work.engine.begin() as connection:
        for part, driver in drivers.items():
            if not isinstance(driver, SupportsDeferredResults):
                await _requeue(connection, vpd, part, some=DAILY_SAMPLE_SIZE)


async def retry_all(connection: AsyncConnection, vpd: str) -> None:
    """Retry everything that was refused. Only this retries withdrawals, which someone may have dealt with."""
    await connection.execute(_REQUEUE_WITHDRAWALS, {"vpd": vpd, "some": None, "codes": None})
    for part in _REQUEUE:
        await _requeue(connection, vpd, part)


class RefusalRetrier:
    """Retries all refusals with a code as soon as the LMS accepts one of them.

    Each code is retried at most once a day, or items still refused would be retried after every success.
    """

    def __init__(self, vpd: str, part: SyncPart, driver: object) -> None:
        self._vpd = vpd
        self._part: SyncPart = part
        self._has_deferred_results = isinstance(driver, SupportsDeferredResults)
        self._retried_on: dict[str, date] = {}

    async def retry_resolved(self, connection: AsyncConnection, previous_codes: Iterable[str], day: date) -> None:
        """Retry by code. ``previous_codes`` holds the earlier refusal code, if any, of each item just accepted."""
        codes = sorted({code for code in previous_codes if code and self._retried_on.get(code) != day})
        if codes and not self._has_deferred_results:
            self._retried_on |= dict.fromkeys(codes, day)
            await _requeue(connection, self._vpd, self._part, codes=codes)


async def _requeue(
    connection: AsyncConnection, vpd: str, part: SyncPart, *, some: int | None = None, codes: list[str] | None = None
) -> None:
    """``some`` limits the number retried for each code."""
    await connection.execute(_REQUEUE[part], {"vpd": vpd, "some": some, "codes": codes})
    if part == "jobs":
        await connection.execute(_REQUEUE_ITEMS, {"vpd": vpd})


_REQUEUE: Final[Mapping[SyncPart, TextClause]] = {
    "accounts": RETRY_ACCOUNTS,
    "jobs": RETRY_JOBS,
    "learning": build_retry(
        "outbound.deliveries", "person_id, key", "code", f"state = 'refused' AND {REFUSED_LEARNING}", "state = 'wanted'"
    ),
}

_REQUEUE_WITHDRAWALS: Final = build_retry(
    "outbound.deliveries",
    "person_id, key",
    "code",
    f"{UNWANTED_IN_LMS} AND ended IN ('withdrawn', 'superseded') AND state <> 'withdrawn' "
    "AND code <> 'cannot-withdraw' AND EXISTS (SELECT FROM jsonb_array_elements(retired) c "
    "WHERE written @> jsonb_build_array(c))",
    "state = 'withdrawing', code = '', withdrawals = (SELECT jsonb_agg(c) FROM jsonb_array_elements(retired) c "
    "WHERE written @> jsonb_build_array(c))",
)

_REQUEUE_ITEMS: Final = text("UPDATE outbound.hierarchy SET dirty = true WHERE vpd = :vpd AND refused <> ''")
"""Requeues all refused organisations and positions: there are few, and others depend on them."""
