"""Matches ESR's confirmations to the completions that were sent."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from services.confirmations import stats
from services.confirmations.subject_access import PERSONAL_DATA, erase
from shared.common.json_types import Json
from shared.config.trust_profiles import load_profiles
from shared.platform.features.declaration import Erasure, Feature, StatusPart, StatusRequest
from shared.platform.service.component import Context, Parts

if TYPE_CHECKING:
    from fastapi import APIRouter


def _build_parts(context: Context) -> Parts:
    from services.confirmations import handlers
    from services.confirmations.handlers import ConfirmationHandlers
    from services.confirmations.republish import PUBLISHERS
    from shared.messaging.consumer import Consumer
    from shared.platform.features.assembly import build_screen

    profiles = load_profiles(context.config.trusts)
    abilities = {vpd: profile.abilities for vpd, profile in profiles.items()}
    confirmations = ConfirmationHandlers(context.work, abilities)
    screen = context.share(build_screen)
    give_up = context.work.dead_letter
    return Parts(
        consumers=(
            Consumer(context.broker, handlers.RECORDS_QUEUE, screen.for_records(confirmations.on_records), give_up),
            Consumer(context.broker, handlers.EVENTS_QUEUE, screen.for_events(confirmations.on_events), give_up),
        ),
        publishers=PUBLISHERS,
    )


async def _count_refused(request: StatusRequest) -> Json:
    return {"refused_by_esr": await stats.count_refused(request.connection, request.vpd)}


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.confirmations.api import make_router
    from shared.platform.service.peers import create_peer_client

    router.routes += make_router(context.reader, context.config, context.share(create_peer_client)).routes


def _build_erasure(context: Context) -> Erasure:
    return Erasure(erase)


FEATURE: Final = Feature(
    build_parts=_build_parts,
    status=(StatusPart(_count_refused, stats.HAS_REFUSED, {"refused_by_esr": {}}),),
    add_routes=_add_routes,
    personal_data=PERSONAL_DATA,
    build_erasure=_build_erasure,
)
