"""Publishes an LMS's refusals, and records those that it reports after accepting a batch."""

from datetime import date, timedelta
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.store.accounts import account_store
from services.outbound.store.accounts.account_store import Transition
from shared import events
from shared.db.unit_of_work import UnitOfWork
from shared.events.terms import NO_CAUSE
from shared.lms.writer_port import DeferredResult


def publish_refusal(uow: UnitOfWork, vpd: str, subject: str, revision: int, code: str, previous_code: str = "") -> None:
    """Publish a refusal, unless it has the same code as the previous one."""
    if code != previous_code:
        event = events.DeliveryFailed(vpd=vpd, cause=NO_CAUSE, subject=subject, code=code)
        uow.emit(event, subject, revision, *([code] if previous_code else []))


async def record_refusal(connection: AsyncConnection, vpd: str, result: DeferredResult, day: date) -> list[int]:
    """Take back what was recorded as accepted, and return the revisions of the rows concerned."""
    key = result.key.removeprefix(f"{vpd}-")
    code = result.result.code or "refused"
    if result.kind == "account":
        params = {"code": code, "exists": result.result.account_exists, "tomorrow": day + timedelta(days=1)}
        return await account_store.apply(connection, vpd, Transition.REFUSE_LATER, [key], **params)
    if result.kind == "job":
        return await account_store.refuse_job_later(connection, vpd, result.key, code)
    statement = _REFUSE_ITEM
    if result.kind != "hierarchy":
        statement = _REFUSE_DELIVERY
        key = result.key
    return list(await connection.scalars(statement, {"vpd": vpd, "key": key, "code": code}))


_REFUSE_ITEM: Final = text(
    "UPDATE outbound.hierarchy SET refused = :code, seen = NULL WHERE vpd = :vpd AND key = :key AND refused = '' "
    "RETURNING revision"
)
_REFUSE_DELIVERY: Final = text(
    "UPDATE outbound.deliveries SET state = 'refused', code = :code "
    "WHERE vpd = :vpd AND key = :key AND state = 'delivered' AND ended = '' RETURNING revision"
)
