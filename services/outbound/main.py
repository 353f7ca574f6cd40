"""Entry point of the ``outbound`` service (``python -m services.outbound.main``)."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from services.outbound import scheduled_tasks
from services.outbound.delivery import JOB, FileDeliverer
from services.outbound.handlers import BARRIER_JOB, QUEUE, OutboundHandlers
from services.outbound.lms.directory import make_directory
from services.outbound.lms.drivers import DriverFactory, LmsDrivers, create_drivers
from services.outbound.model.mergers import find_partners
from services.outbound.modes.all_trusts import JOB as SYNC_JOB
from services.outbound.modes.all_trusts import SyncScheduler
from services.outbound.modes.night import TrustSync
from services.outbound.store.personal_data import PERSONAL_DATA, erase_people
from services.outbound.store.reports import report_store
from services.outbound.store.reports.backlogs import BACKLOGS
from services.outbound.store.schema import METADATA
from services.outbound.store.to_lms.site_store import HAS_OPEN_RUN, DriverStore
from services.outbound.sync.assignments import apply_earlier_default
from services.outbound.to_esr.completions import CompletionFileService
from services.outbound.to_esr.delivery import PUBLISHERS
from shared.config import TrustConfig
from shared.config.trust_profiles import load_profiles
from shared.messaging.consumer import Consumer
from shared.platform.erasure.eraser import JOB as ERASE_JOB
from shared.platform.erasure.eraser import Eraser
from shared.platform.erasure.screening import MessageScreen
from shared.platform.progress.model import Direction
from shared.platform.republish.republisher import JOB as REPUBLISH_JOB
from shared.platform.republish.republisher import StateRepublisher
from shared.platform.scheduler import runner
from shared.platform.scheduler.runner import Scheduler
from shared.platform.service.component import BackgroundTask, Component, Context

if TYPE_CHECKING:
    from fastapi import APIRouter

NAME = "outbound"


def build(context: Context, site: DriverFactory = create_drivers) -> Component:
    """Build the service. ``site`` lets the embedded mode reach an LMS without a socket."""
    work = context.work
    reader = context.reader
    config = context.config
    trusts = context.config.trusts
    files, clock = context.files, context.clock  # a session outlives reloads, and must not keep everyone's old settings

    async def open_site(trust: TrustConfig) -> LmsDrivers:
        settings = await apply_earlier_default(work.engine, trust)
        return await site(settings, files, clock, DriverStore(work.engine, trust.vpd))

    def build_trust_sync(trust: TrustConfig) -> TrustSync:
        partners = find_partners(config, trust.vpd)
        return TrustSync(work, trust, partial(open_site, trust), partial(make_directory, trust), partners)

    outbound = OutboundHandlers(work, {trust.vpd: trust.accounts for trust in config.known})
    syncs = SyncScheduler(
        work, [*map(build_trust_sync, trusts)], claim_seconds=context.claim_seconds, checks_on_demand=context.embedded
    )
    profiles = load_profiles(trusts)
    completions = CompletionFileService(work, trusts, profiles, context.files)
    deliverer = FileDeliverer(work, config, context.files)
    tasks = [
        scheduled_tasks.build_completion_task(completions, profiles),
        scheduled_tasks.build_reconciliation_task(work, trusts),
        scheduled_tasks.build_purge_task(work, trusts, context.files),
    ]
    scheduler = Scheduler(work, trusts, tasks, METADATA)

    def build_router() -> APIRouter:
        from services.outbound.api.accounts import make_people_router
        from services.outbound.api.completions import make_router
        from services.outbound.api.counted_holds import make_counted_router
        from services.outbound.api.holds import make_holds_router
        from services.outbound.api.matches import make_match_router, make_merger_router
        from services.outbound.api.plans import make_plan_router
        from services.outbound.api.reconciliation import make_reconciliation_router
        from services.outbound.connection_checks import check_connections
        from shared.platform.connection_checks import make_connections_router
        from shared.platform.erasure.api import add_erasure_route
        from shared.platform.service.routing import join_routers, require_trust
        from shared.platform.subject_access_api import add_export_route

        check = partial(check_connections, site, context.files, context.clock)
        get_trust = partial(require_trust, config)
        router = join_routers(
            make_holds_router(work, get_trust),
            make_counted_router(work, reader, get_trust),
            make_router(reader, config, completions, work),
            make_match_router(work, reader, config),
            make_people_router(work, reader, config),
            make_reconciliation_router(work, reader, get_trust, syncs),
            make_plan_router(work, reader, get_trust),
            make_connections_router(config, check),
            make_merger_router(work, reader, config),
        )
        add_erasure_route(router, reader, PERSONAL_DATA, report_store.inspect_erasure)
        return add_export_route(router, NAME, reader, PERSONAL_DATA)

    eraser = Eraser(work, PERSONAL_DATA, erase_people)
    on_events = MessageScreen(work, eraser).for_events(outbound.on_events)
    republisher = StateRepublisher(work, context.broker, trusts, PUBLISHERS, METADATA)
    return Component(
        name=NAME,
        work=work,
        consumers=(Consumer(context.broker, QUEUE, on_events, outbound.dead_letter_event, lanes=context.lanes),),
        jobs=(
            BackgroundTask(BARRIER_JOB, outbound.open_barriers, prompt=True, when=outbound.barrier.has_closed),
            BackgroundTask(
                SYNC_JOB, syncs.run, lambda: syncs.waiting, has_own_issue=True, prompt=True, when=syncs.get_condition
            ),
            BackgroundTask(
                "completion-files",
                completions.deliver,
                lambda: completions.waiting,
                direction=Direction.TO_ESR,
                when=completions.get_delivery_condition,
            ),
            BackgroundTask(
                JOB,
                deliverer.run,
                lambda: deliverer.waiting,
                direction={"esr": Direction.TO_ESR, "lms": Direction.TO_LMS},
            ),
            BackgroundTask(
                runner.JOB,
                scheduler.run,
                lambda: scheduler.waiting,
                has_own_issue=True,
                checks_deadlines=True,
                when=scheduler.get_condition,
            ),
            BackgroundTask(REPUBLISH_JOB, republisher.run, when=republisher.get_condition),
            BackgroundTask(ERASE_JOB, eraser.run, when=eraser.has_tasks),
        ),
        nights=scheduler,
        attention=report_store.find_issues,
        backlogs=BACKLOGS,
        retelling=republisher,
        on_demand=(
            BackgroundTask("write-completion-files", completions.write_all, when=completions.get_write_condition),
        ),
        when_idle=(BackgroundTask("check-lms", partial(syncs.run_checks, is_idle=True), when=HAS_OPEN_RUN),),
        leave=syncs.stop,
        reloadables={SYNC_JOB: syncs, JOB: deliverer},
        build_router=build_router,
    )


if __name__ == "__main__":
    from shared.platform.service.runtime import serve

    serve(NAME, build)
