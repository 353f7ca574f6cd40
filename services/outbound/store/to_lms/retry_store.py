"""Makes work pending again when the LMS has refused or lost it, or when its driver or account has changed.

LMS administrators may free an e-mail address or create a missing certification without the bridge knowing. So a sample
of each refusal code is retried daily. If one succeeds, or an operator requests it, the rest follow. The last refusal
code stays in place meanwhile, so an issue never looks resolved when it is not.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from datetime import date, timedelta
from functools import partial
from typing import Final, Literal

from msgspec.structs import replace
from sqlalchemy import TextClause, text
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from services.outbound.lms.drivers import LmsDrivers
from services.outbound.model.copies import Delivery, make_copy, record_driver_change
from services.outbound.model.drift import Drift
from services.outbound.store.accounts import account_store, handover_store
from services.outbound.store.accounts.account_store import RETRY_ACCOUNTS, RETRY_JOBS, Transition
from services.outbound.store.accounts.people_store import HAS_REFUSALS
from services.outbound.store.conditions import IS_LIVE, build_retry
from services.outbound.store.schema import REFUSED_LEARNING
from services.outbound.store.to_lms import delivery_store
from services.outbound.store.to_lms.delivery_store import DeliveryKey, DeliveryUpdate
from shared import events
from shared.db.unit_of_work import UnitOfWork
from shared.events.terms import NO_CAUSE
from shared.lms.writer_port import DeferredResult, SupportsDeferredResults

SyncPart = Literal["accounts", "jobs", "learning"]

DAILY_SAMPLE_SIZE: Final = 100
"""Refusals retried per code each day. A trust may have thousands that nobody intends to fix."""


async def retry_sample(connection: AsyncConnection, vpd: str, site: LmsDrivers) -> None:
    """Retry a sample of the refusals for each code.

    Drivers with deferred results are skipped, because a retry would look successful every day until the import ran.
    They wait for an operator's retry.
    """
    if not await connection.scalar(HAS_REFUSALS, {"vpd": vpd}):
        return
    drivers: dict[SyncPart, object] = {"accounts": site.accounts, "jobs": site.jobs, "learning": site.learning}
    for part, driver in drivers.items():
        if not isinstance(driver, SupportsDeferredResults):
            await _requeue(connection, vpd, part, some=DAILY_SAMPLE_SIZE)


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
    connection: AsyncConnection, vpd: str, part: SyncPart, *, some: int | None = None, codes: list[str] | None = None
) -> None:
    """``some`` limits the number retried for each code."""
    await connection.execute(_REQUEUE[part], {"vpd": vpd, "some": some, "codes": codes})
    if part == "jobs":
        await connection.execute(_REQUEUE_ITEMS, {"vpd": vpd})


async def record_refusal(connection: AsyncConnection, vpd: str, result: DeferredResult, day: date) -> list[int]:
    """Take back what was recorded as accepted, and return the revisions of the rows concerned."""
    key, code = result.key.removeprefix(f"{vpd}-"), result.result.code or "refused"
    if result.kind == "account":
        params = {"code": code, "exists": result.result.account_exists, "tomorrow": day + timedelta(days=1)}
        return await account_store.apply(connection, vpd, Transition.REFUSE_LATER, [key], **params)
    if result.kind == "job":
        return await account_store.refuse_job_later(connection, vpd, result.key, code)
    statement, key = (_REFUSE_ITEM, key) if result.kind == "hierarchy" else (_REFUSE_DELIVERY, result.key)
    return list(await connection.scalars(statement, {"vpd": vpd, "key": key, "code": code}))


async def forget_accounts(connection: AsyncConnection, vpd: str, people: Sequence[str]) -> None:
    """Record that these accounts are gone with all that they held, and queue them."""
    await account_store.apply(connection, vpd, Transition.LOSE, people)
    for statement in (_FORGET_MATCHES, _FORGET_COPIES):
        await connection.execute(statement, {"vpd": vpd, "people": sorted(people)})


async def requeue_copies(connection: AsyncConnection, vpd: str, changes: Sequence[Drift]) -> None:
    """Queue these deliveries to be written again."""
    updates = {(vpd, item.source_person_id, item.source_key): partial(_requeue_copy, item) for item in changes}
    await delivery_store.change_deliveries(connection, updates)


def _requeue_copy(change: Drift, delivery: Delivery) -> Delivery:
    written = delivery.written - {make_copy(change.kind, change.reference, change.completed_on)}
    if delivery.state != "delivered" or delivery.ended:  # an event has changed it since the comparison
        return replace(delivery, written=written)
    return replace(delivery, written=written, state="wanted", code="")


async def requeue_skipped(connection: AsyncConnection, vpd: str, people: Collection[str]) -> None:
    """Make the skipped training pending again, because the next account of these people will not have it."""
    inherited = await handover_store.load_inherited(connection, vpd, people)
    changes: dict[DeliveryKey, DeliveryUpdate] = {
        (vpd, row.person_id, row.key): partial(replace, state="wanted", ended="")
        for row in await connection.execute(_SUPERSEDED, {"vpd": vpd, "people": sorted(people)})
        if any(copy.is_copy_of(row.content) for copy in inherited[row.person_id])
    }
    await delivery_store.change_deliveries(connection, changes)


async def has_written_training(engine: AsyncEngine, vpd: str) -> bool:
    """Whether any of a trust's training has reached its LMS."""
    async with engine.connect() as connection:
        return bool(await connection.scalar(_HAS_WRITTEN, {"vpd": vpd}))


async def requeue_for_new_driver(engine: AsyncEngine, vpd: str) -> None:
    """Requeue in one transaction, so that an interrupted change is made again in full."""
    async with engine.begin() as connection:
        await connection.execute(_FORGET_APPROVALS, {"vpd": vpd})
        keys = [(vpd, row.person_id, row.key) for row in await connection.execute(_SETTLED, {"vpd": vpd})]
        for first in range(0, len(keys), PAGE_SIZE):
            page = keys[first : first + PAGE_SIZE]
            await delivery_store.change_deliveries(connection, dict.fromkeys(page, record_driver_change))


_REQUEUE: Final[Mapping[SyncPart, TextClause]] = {
    "accounts": RETRY_ACCOUNTS,
    "jobs": RETRY_JOBS,
    "learning": build_retry(
        "outbound.deliveries", "person_id, key", "code", f"state = 'refused' AND {REFUSED_LEARNING}", "state = 'wanted'"
    ),
}

_REQUEUE_ITEMS: Final = text("UPDATE outbound.hierarchy SET dirty = true WHERE vpd = :vpd AND refused <> ''")
"""Requeues all refused organisations and positions: there are few, and others depend on them."""

_REFUSE_ITEM: Final = text(
    "UPDATE outbound.hierarchy SET refused = :code, seen = NULL WHERE vpd = :vpd AND key = :key AND refused = '' "
    "RETURNING revision"
)
_REFUSE_DELIVERY: Final = text(
    "UPDATE outbound.deliveries SET state = 'refused', code = :code "
    "WHERE vpd = :vpd AND key = :key AND state = 'delivered' RETURNING revision"
)

_FORGET_MATCHES: Final = text("""
UPDATE outbound.matches SET state = 'new', reason = 'account-gone', lms_id = '', candidates = '[]'
WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[]))
""")
_FORGET_COPIES: Final = text(f"""
WITH locked AS MATERIALIZED (
    SELECT d.vpd, d.person_id, d.key FROM outbound.deliveries d
    WHERE d.vpd = :vpd AND (d.there OR d.state IN ('delivered', 'refused'))
        AND d.person_id = ANY(CAST(:people AS text[]))
    ORDER BY 2, 3 FOR UPDATE
)
UPDATE outbound.deliveries d SET there = false, written = '[]', code = '',
    state = CASE WHEN {IS_LIVE.format(row="d")} THEN 'wanted'
        WHEN d.state = 'delivered' THEN 'withdrawn' ELSE d.state END
FROM locked WHERE (d.vpd, d.person_id, d.key) = (locked.vpd, locked.person_id, locked.key)
""")

_SUPERSEDED: Final = text(
    "SELECT person_id, key, content FROM outbound.deliveries "
    "WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[])) AND state = 'superseded'"
)

PAGE_SIZE: Final = 5_000

_HAS_WRITTEN: Final = text(
    "SELECT EXISTS (SELECT FROM outbound.deliveries WHERE vpd = :vpd AND (there OR state = 'delivered'))"
)

_SETTLED: Final = text(
    "SELECT person_id, key FROM outbound.deliveries WHERE vpd = :vpd AND content <> '{}' "
    "AND state IN ('delivered', 'refused', 'wanted') ORDER BY 1, 2"
)

_FORGET_APPROVALS: Final = text("""
WITH stage AS (DELETE FROM outbound.stages
    WHERE vpd = :vpd AND stage IN ('training', 'completions') AND state = 'approved' RETURNING stage)
DELETE FROM outbound.earlier_values WHERE vpd = :vpd AND cause IN (SELECT stage FROM stage)
""")
"""An earlier go-live's approvals do not cover this change, and a rollback of it must not undo that go-live."""
