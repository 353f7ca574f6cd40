"""HTTP API for upcoming suspensions and their approval in advance."""

from fastapi import APIRouter, HTTPException

from services.outbound.accounts import upcoming_store
from services.outbound.reconcile import Reconciler
from shared.common.json_types import Json
from shared.config import TrustConfig
from shared.contracts import suspensions as contract
from shared.db.engine import TrustReader
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.platform.service.routing import Vpd, handle


def add_upcoming_routes(
    router: APIRouter, work: UnitOfWorkFactory, reader: TrustReader, reconciler: Reconciler
) -> None:
    """Add the routes."""

    def get_trust(vpd: str) -> TrustConfig:
        if vpd not in reconciler.trusts:
            raise HTTPException(404, "trust not found on this bridge")
        return reconciler.trusts[vpd].trust

    @handle(router, contract.LIST_UPCOMING)
    async def list_upcoming_suspensions(vpd: Vpd, query: contract.UpcomingQuery) -> list[Json]:
        """List the coming days on which accounts will be suspended, and whether the guard would hold them."""
        trust = get_trust(vpd)
        async with reader.trust(vpd) as connection:
            return await upcoming_store.list_days(connection, trust, work.clock.today(), query)

    @handle(router, contract.APPROVE_UPCOMING, refusal_code=False)
    async def approve_upcoming_suspensions(vpd: Vpd, body: contract.AdvanceApproval) -> Json:
        """Approve a day's suspensions in advance. Returns 409 if the unapproved ones are not ``expected`` in number."""
        trust = get_trust(vpd)
        async with work.unit() as uow:
            approved = await upcoming_store.approve(uow, trust, work.clock.today(), body)
        return {"day": body.day.isoformat(), "approved": approved}

    @handle(router, contract.REVOKE_UPCOMING, refusal_code=False)
    async def revoke_upcoming_suspensions(vpd: Vpd, body: contract.ApprovalRevocation) -> Json:
        """Take back the approval of a day's suspensions. Returns 409 if none of them is still to come."""
        trust = get_trust(vpd)
        async with work.unit() as uow:
            revoked = await upcoming_store.revoke(uow, trust, work.clock.today(), body)
        return {"day": body.day.isoformat(), "revoked": revoked}
