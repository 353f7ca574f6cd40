"""Retries operations that an LMS refused: a sample each day, and all once the cause appears fixed.

LMS administrators may free an e-mail address or create a missing certification without the bridge knowing. So a sample
of each refusal code is retried daily. If one succeeds, or an operator requests it, the rest follow. The last refusal
code stays in place meanwhile, so an issue never looks resolved when it is not.
"""

from collections.abc import Iterable, Mapping
from datetime import date
from typing import Final, Literal

from sqlalchemy import TextClause, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.lms.drivers import LmsDrivers
from services.outbound.schema import REFUSED_LEARNING
from shared import events
from shared.db.conditions import any_of, has_rows
from shared.db.unit_of_work import UnitOfWork
from shared.events.terms import NO_CAUSE
from shared.lms.writer_port import SupportsDeferredResults

SyncPart = Literal["accounts", "jobs", "learning"]

DAILY_SAMPLE_SIZE: Final = 100
"""Refusals retried per code each day. A trust may have thousands that nobody intends to fix."""


async def retry_sample(connection: AsyncConnection, vpd: str, site: LmsDrivers) -> None:
    """Retry a sample of the refusals for each code.

    Drivers with deferred results are skipped, because a retry would look successful every day until the import ran.
    They wait for an operator's retry.
    """
    if not await connection.scalar(_HAS_REFUSALS, {"vpd": vpd}):
        return
    drivers: dict[SyncPart, object] = {"accounts": site.accounts, "jobs": site.jobs, "learning": site.learning}
    for part, driver in drivers.items():
        if not isinstance(driver, SupportsDeferredResults):
            await _requeue(connection, vpd, part, sample_size=DAILY_SAMPLE_SIZE)


async def retry_all(connection: AsyncConnection, vpd: str) -> None:
    """Retry everything that was refused."""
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


def publish_refusal(uow: UnitOfWork, vpd: str, subject: str, revision: int, code: str, previous_code: str = "") -> None:
    """Publish a refusal, unless it has the same code as the previous one."""
    if code != previous_code:
        event = events.DeliveryFailed(vpd=vpd, cause=NO_CAUSE, subject=subject, code=code)
        uow.emit(event, subject, revision, *([code] if previous_code else []))


async def _requeue(
    connection: AsyncConnection,
    vpd: str,
    part: SyncPart,
    *,
    sample_size: int | None = None,
    codes: list[str] | None = None,
) -> None:
    await connection.execute(_REQUEUE[part], {"vpd": vpd, "some": sample_size, "codes": codes})
    if part == "jobs":
        await connection.execute(_REQUEUE_ITEMS, {"vpd": vpd})


def _build_requeue(table: str, key: str, code: str, where: str, change: str) -> TextClause:
    """Return the SQL that requeues refused rows. They are locked in key order, as everywhere."""
    return text(f"""
WITH refused AS (
    SELECT {key}, row_number() OVER (PARTITION BY {code} ORDER BY random()) AS place FROM outbound.{table}
    WHERE vpd = :vpd AND {where} AND {code} = ANY(COALESCE(CAST(:codes AS text[]), ARRAY[{code}]))
), chosen AS MATERIALIZED (
    SELECT {key} FROM refused WHERE place <= COALESCE(CAST(:some AS bigint), place)
), held AS MATERIALIZED (
    SELECT {key} FROM outbound.{table} WHERE vpd = :vpd AND {where} AND ({key}) IN (SELECT {key} FROM chosen)
    ORDER BY {key} FOR UPDATE
)
UPDATE outbound.{table} SET {change} WHERE vpd = :vpd AND ({key}) IN (SELECT {key} FROM held)
""")  # noqa: S608 - made of constants


_REQUEUE: Final[Mapping[SyncPart, TextClause]] = {
    "accounts": _build_requeue("accounts", "person_id", "refused", "refused <> ''", "dirty = true"),
    "jobs": _build_requeue("accounts", "person_id", "jobs_refused", "jobs_refused <> ''", "jobs_dirty = true"),
    "learning": _build_requeue(
        "deliveries", "person_id, key", "code", f"state = 'refused' AND {REFUSED_LEARNING}", "state = 'wanted'"
    ),
}

_REQUEUE_ITEMS: Final = text("UPDATE outbound.hierarchy SET dirty = true WHERE vpd = :vpd AND refused <> ''")
"""Requeues all refused organisations and positions: there are few, and others depend on them."""

_HAS_REFUSALS: Final = text(
    "SELECT "
    + any_of(
        has_rows("outbound.accounts", "vpd = :vpd AND (refused <> '' OR jobs_refused <> '')"),
        has_rows("outbound.hierarchy", "vpd = :vpd AND refused <> ''"),
        has_rows("outbound.deliveries", f"vpd = :vpd AND {REFUSED_LEARNING}"),
    )
)
