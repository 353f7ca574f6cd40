"""The resync routes, which are the same in every service that publishes events."""

from collections.abc import Sequence
from typing import Any

from fastapi import APIRouter
from sqlalchemy import Row

from shared.contracts import common
from shared.contracts.base import Reason
from shared.db.engine import TrustReader
from shared.platform.republish.republisher import StateRepublisher
from shared.platform.service.routing import Vpd, handle


def make_resync_router(republisher: StateRepublisher, reader: TrustReader) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["resync"])

    @handle(router, common.GET_RESYNC)
    async def get_resync(vpd: Vpd) -> list[common.PendingResync]:
        """List the parts of a trust's state that have not been republished yet."""
        async with reader.trust(vpd) as connection:
            return _describe(await republisher.list_pending(connection, vpd))

    @handle(router, common.START_RESYNC)
    async def start_resync(vpd: Vpd, body: Reason) -> list[common.PendingResync]:
        """Republish this service's whole state for a trust."""
        return _describe(await republisher.request(vpd, body.who, body.why))

    return router


def _describe(rows: Sequence[Row[Any]]) -> list[common.PendingResync]:
    return [common.PendingResync(part=row.part, asked_at=row.asked_at, who=row.who, why=row.why) for row in rows]
