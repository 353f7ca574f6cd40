"""HTTP API with which the other services complete their previews."""

from fastapi import APIRouter

from services.outbound.modes.preview.events import EventPreview
from shared import events
from shared.contracts.lms.effects import TRY_EVENTS, FoundEffects, UnpublishedEvents
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.platform.service.routing import TrustLookup, Vpd, handle


def make_effects_router(work: UnitOfWorkFactory, get_trust: TrustLookup) -> APIRouter:
    """Return the route."""
    router = APIRouter(tags=["approvals"])

    @handle(router, TRY_EVENTS)
    async def try_events(vpd: Vpd, body: UnpublishedEvents) -> FoundEffects:
        """Return what the LMS and ESR would receive if these events were published. Nothing is changed."""
        trust = get_trust(vpd)
        decoded = [events.decode(name, content.encode()) for name, content in body.events]
        received = [event for event in decoded if event.vpd == vpd]
        async with work.trial() as trial:
            return FoundEffects(effects=await EventPreview(work, trust, trial).list_effects(received))

    return router
