"""Exports and erases a person's data in all services, and applies the retention periods."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import TYPE_CHECKING, Final

from services.console.erasure import attention as erasure_issues
from shared.audit.schema import AUDIT
from shared.config import TrustConfig
from shared.config.retention import PERIODS
from shared.platform.erasure.history import HAS_RESTORED
from shared.platform.features.declaration import Erasure, Feature, IssueCheck, NightlyStep
from shared.platform.scheduler.schedule import Step
from shared.platform.scheduler.tasks import ScheduledTask, StepRun
from shared.platform.service.component import BackgroundTask, Context, Parts

if TYPE_CHECKING:
    from fastapi import APIRouter

    from services.console.erasure.requests import ErasureRequests
    from services.console.erasure.restored import RestoredErasures
    from services.console.erasure.retention import Retention
    from shared.platform.service.person_lookup import PersonLookup


def _build_requests(context: Context) -> ErasureRequests:
    from services.console.erasure.requests import ErasureRequests
    from shared.platform.service.peers import create_peer_client

    return ErasureRequests(context.work, context.share(create_peer_client), is_embedded=context.embedded)


def _build_retention(context: Context) -> Retention:
    from services.console.erasure.retention import Retention
    from shared.platform.service.peers import create_peer_client

    return Retention(context.work, context.config, context.share(create_peer_client), context.share(_build_requests))


def _build_restored(context: Context) -> RestoredErasures:
    from services.console.erasure.restored import RestoredErasures
    from shared.platform.service.peers import create_peer_client

    client = context.share(create_peer_client)
    vpds = [trust.vpd for trust in context.config.trusts]
    return RestoredErasures(context.work, client, context.share(_build_requests), vpds, is_embedded=context.embedded)


def _build_parts(context: Context) -> Parts:
    async def erase_again() -> int:
        return await context.share(_build_restored).run()

    return Parts(jobs=(BackgroundTask("erase-again", erase_again, seldom=True, when=HAS_RESTORED),))


def _schedule_retention(trust: TrustConfig) -> Step | None:
    if any(getattr(trust.retention, name) for name in PERIODS):
        return Step("retention", "02:00")
    return None


def _build_retention_step(context: Context) -> ScheduledTask:
    async def apply(night: StepRun) -> Mapping[str, int]:
        return await context.share(_build_retention).apply(night)

    return ScheduledTask(apply)


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.console.all_services_api import make_person_router
    from services.console.erasure.api import make_erasure_router
    from shared.platform.service.peers import create_peer_client

    router.routes += make_person_router(
        context.config, context.reader, context.work, context.share(create_peer_client)
    ).routes
    router.routes += make_erasure_router(context.share(_build_requests), context.share(_build_retention)).routes


def _build_lookup(context: Context) -> PersonLookup:
    from services.console.person_lookup import create_lookup
    from shared.platform.service.peers import create_peer_client

    return create_lookup(context.share(create_peer_client), context.reader)


def _build_erasure(context: Context) -> Erasure:
    from services.console.erasure.action import erase_people

    return Erasure(partial(erase_people, context.clock))


FEATURE: Final = Feature(
    build_parts=_build_parts,
    steps=(NightlyStep(_schedule_retention, _build_retention_step),),
    issues=(
        IssueCheck(erasure_issues.find_issues, erasure_issues.CONDITION),
        IssueCheck(erasure_issues.find_unanswered),
    ),
    add_routes=_add_routes,
    typed_text=(AUDIT.c.why, AUDIT.c.before, AUDIT.c.after, AUDIT.c.details),
    build_erasure=_build_erasure,
    build_lookup=_build_lookup,
)
