"""Keeps each trust's LMS in the state that the other services' events describe."""

from __future__ import annotations

from datetime import datetime
from functools import partial
from typing import TYPE_CHECKING, Final

from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.store.reports import backlogs, issue_store
from services.outbound.store.to_lms import site_store
from shared.common.json_types import Json
from shared.config import TrustConfig
from shared.db.engine import autocommit
from shared.platform.features.declaration import Erasure, Feature, IssueCheck, StatusPart, StatusRequest
from shared.platform.service.component import BackgroundTask, Context, Parts, Phase

if TYPE_CHECKING:
    from fastapi import APIRouter

    from services.outbound.lms.drivers import DriverFactory
    from services.outbound.modes.all_trusts import SyncScheduler
    from shared.contracts.attention.tasks import TaskCause


def get_driver_factory(_: Context) -> DriverFactory:
    """Return what connects to an LMS. ``main.build`` may supply another."""
    from services.outbound.lms.drivers import create_drivers

    return create_drivers


def build_syncs(context: Context) -> SyncScheduler:
    """Build what runs the trusts' passes and checks."""
    from services.outbound.lms.directory import make_directory
    from services.outbound.lms.drivers import LmsDrivers
    from services.outbound.model.mergers import find_partners
    from services.outbound.modes.all_trusts import SyncScheduler
    from services.outbound.modes.night import TrustSync
    from services.outbound.store.to_lms.site_store import DriverStore

    # A session outlives reloads, so it must not keep the context, which has everyone's old settings.
    work = context.work
    files = context.files
    clock = context.clock
    site = context.share(get_driver_factory)

    async def open_site(trust: TrustConfig) -> LmsDrivers:
        return await site(trust, files, clock, DriverStore(work.engine, trust.vpd))

    syncs = []
    for trust in context.config.trusts:
        partners = find_partners(context.config, trust.vpd)
        syncs.append(TrustSync(work, trust, partial(open_site, trust), partial(make_directory, trust), partners))
    return SyncScheduler(work, syncs, claim_seconds=context.claim_seconds, checks_on_demand=context.embedded)


def _build_parts(context: Context) -> Parts:
    from services.outbound.handlers import BARRIER_JOB, QUEUE, OutboundHandlers
    from services.outbound.modes.all_trusts import JOB as SYNC_JOB
    from shared.messaging.consumer import Consumer
    from shared.platform.features.assembly import build_screen

    outbound = OutboundHandlers(
        context.work, {trust.vpd: trust.accounts for trust in context.config.known}, context.config.trusts
    )
    on_events = context.share(build_screen).for_events(outbound.on_events)
    syncs = context.share(build_syncs)
    return Parts(
        consumers=(Consumer(context.broker, QUEUE, on_events, outbound.dead_letter_event, lanes=context.lanes),),
        jobs=(
            BackgroundTask(BARRIER_JOB, outbound.open_barriers, prompt=True, when=outbound.barrier.has_closed),
            BackgroundTask(
                SYNC_JOB,
                syncs.run,
                lambda: syncs.waiting,
                has_own_issue=True,
                prompt=True,
                retries_lms=True,
                when=syncs.get_condition,
            ),
            BackgroundTask("end-backoff", partial(_end_backoff, context), phase=Phase.RECOVER),
        ),
        reloadables={SYNC_JOB: syncs},
        releases=(syncs.stop,),
    )


async def _end_backoff(context: Context) -> int:
    async with autocommit(context.work.engine) as connection:
        await site_store.reset_all(connection)
    return 0


async def _count_by_state(request: StatusRequest) -> Json:
    from services.outbound.store.reports import report_store

    counts = await report_store.count_by_state(request.connection, request.vpd, request.now.date())
    return {
        "accounts": counts["accounts"],
        "certifications": counts["certification"],
        "evidence": counts["evidence"],
        "completions": counts["completions"],
    }


async def _list_findings(request: StatusRequest) -> Json:
    sites = await site_store.load_states(request.connection, [request.vpd])
    findings = dict.fromkeys(sites[request.vpd].findings)
    return {"findings": [{"code": finding.code, "sentence": finding.sentence} for finding in findings]}


async def _find_site_causes(connection: AsyncConnection, trust: TrustConfig, _: datetime) -> list[TaskCause]:
    from services.outbound.store.reports.site_causes import find_site_causes

    return await find_site_causes(connection, trust)


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.outbound.connection_checks import check_connections
    from shared.platform.connection_checks import make_connections_router

    check = partial(check_connections, context.share(get_driver_factory), context.files, context.clock)
    router.routes += make_connections_router(context.config, check).routes


def _build_erasure(context: Context) -> Erasure:
    from services.outbound.store.erasure_store import erase_people
    from services.outbound.store.reports import report_store

    return Erasure(erase_people, report_store.inspect_erasure)


FEATURE: Final = Feature(
    build_parts=_build_parts,
    issues=(IssueCheck(issue_store.find_site_issues),),
    task_causes=(_find_site_causes,),
    backlogs=(backlogs.MISSING_ACCOUNTS, backlogs.OTHER_CHANGES),
    status=(StatusPart(_count_by_state), StatusPart(_list_findings, site_store.HAS_FINDINGS, {"findings": []})),
    add_routes=_add_routes,
    build_erasure=_build_erasure,
)
