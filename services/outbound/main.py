"""Entry point of the ``outbound`` service (``python -m services.outbound.main``)."""

from functools import partial

from fastapi import APIRouter

from services.outbound import attention, barriers, erasure, handlers, reconcile, scheduled_tasks
from services.outbound.accounts.api import make_people_router
from services.outbound.accounts.directory import make_directory
from services.outbound.api import make_router
from services.outbound.connection_checks import check_connections
from services.outbound.delivery.deliverer import JOB, FileDeliverer
from services.outbound.handlers import OutboundHandlers
from services.outbound.learner_api import make_learner_router
from services.outbound.lms.driver_store import DriverStore
from services.outbound.lms.drivers import DriverFactory, create_drivers
from services.outbound.mergers.api import make_merger_router
from services.outbound.mergers.partners import find_partners
from services.outbound.plan.api import make_plan_router
from services.outbound.reconcile import Reconciler
from services.outbound.reconciliation.api import make_reconciliation_router
from services.outbound.schema import METADATA
from services.outbound.subject_access import PERSONAL_DATA
from services.outbound.to_esr.completions import CompletionFileService
from services.outbound.to_esr.republish import PUBLISHERS
from services.outbound.trust_reconciler import TrustReconciler
from shared.config import TrustConfig
from shared.config.trust_profiles import load_profiles
from shared.messaging.consumer import Consumer
from shared.platform.connection_checks import make_connections_router
from shared.platform.erasure.api import add_erasure_route
from shared.platform.erasure.eraser import JOB as ERASE_JOB
from shared.platform.erasure.eraser import Eraser
from shared.platform.erasure.screening import MessageScreen
from shared.platform.republish.republisher import JOB as REPUBLISH_JOB
from shared.platform.republish.republisher import StateRepublisher
from shared.platform.scheduler import runner
from shared.platform.scheduler.runner import Scheduler
from shared.platform.service.component import BackgroundTask, Component, Context
from shared.platform.service.runtime import serve
from shared.platform.subject_access import add_export_route

NAME = "outbound"


def build(context: Context, site: DriverFactory = create_drivers) -> Component:
    """Build the service. ``site`` lets the embedded mode reach an LMS without a socket."""
    trusts = context.config.trusts

    def build_trust_reconciler(trust: TrustConfig) -> TrustReconciler:
        records = DriverStore(context.work.engine, trust.vpd)
        create_drivers = partial(site, trust, context.files, context.clock, records)
        partners = find_partners(context.config, trust.vpd)
        return TrustReconciler(context.work, trust, create_drivers, partial(make_directory, trust), partners)

    outbound = OutboundHandlers(context.work, {trust.vpd: trust.accounts for trust in context.config.known})
    reconciler = Reconciler(
        context.work,
        [*map(build_trust_reconciler, trusts)],
        claim_seconds=context.claim_seconds,
        checks_on_demand=context.embedded,
    )
    profiles = load_profiles(trusts)
    completions = CompletionFileService(context.work, trusts, profiles, context.files, context.clock)
    deliverer = FileDeliverer(context.work, context.config, context.files)
    tasks = [
        scheduled_tasks.build_completion_task(completions, profiles),
        scheduled_tasks.build_reconciliation_task(context.work, trusts),
        scheduled_tasks.build_purge_task(context.work, trusts, context.files),
    ]
    scheduler = Scheduler(context.work, trusts, tasks, METADATA)

    def build_router() -> APIRouter:
        router = APIRouter()
        router.include_router(make_router(context.reader, context.config, completions, context.work))
        router.include_router(make_people_router(context.work, context.reader, reconciler))
        router.include_router(make_reconciliation_router(context.work, context.reader, reconciler))
        router.include_router(make_learner_router(context.reader, context.config))
        router.include_router(make_plan_router(context.work, context.reader, trusts))
        check = partial(check_connections, site, context.files, context.clock)
        router.include_router(make_connections_router(context.config, check))
        router.include_router(make_merger_router(context.work, context.reader, context.config))
        add_erasure_route(router, context.reader, PERSONAL_DATA, erasure.inspect)
        return add_export_route(router, NAME, context.reader, PERSONAL_DATA)

    async def write_now() -> int:
        written = sum([await completions.write(trust.vpd) for trust in trusts])
        return written + await completions.deliver()

    eraser = Eraser(context.work, PERSONAL_DATA, erasure.erase_people)
    screen = MessageScreen(context.work, eraser)
    republisher = StateRepublisher(context.work, context.broker, context.config.trusts, PUBLISHERS, METADATA)
    return Component(
        name=NAME,
        work=context.work,
        consumers=(
            Consumer(
                context.broker,
                handlers.QUEUE,
                screen.for_events(outbound.on_events),
                outbound.dead_letter_event,
                lanes=context.lanes,
            ),
        ),
        jobs=(
            BackgroundTask(barriers.JOB, outbound.barrier_opener.open, prompt=True),
            BackgroundTask(reconcile.JOB, reconciler.run, lambda: reconciler.waiting, prompt=True),
            BackgroundTask("completion-files", completions.deliver, lambda: completions.waiting),
            BackgroundTask(JOB, deliverer.run, lambda: deliverer.waiting),
            BackgroundTask(runner.JOB, scheduler.run, lambda: scheduler.waiting, checks_deadlines=True),
            BackgroundTask(REPUBLISH_JOB, republisher.run),
            BackgroundTask(ERASE_JOB, eraser.run),
        ),
        nights=scheduler,
        attention=attention.find_issues,
        retelling=republisher,
        on_demand=(BackgroundTask("write-completion-files", write_now),),
        when_idle=(BackgroundTask("check-lms", reconciler.run_checks),),
        leave=reconciler.stop,
        build_router=build_router,
    )


if __name__ == "__main__":
    serve(NAME, build)
