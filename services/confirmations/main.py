"""Entry point of the ``confirmations`` service (``python -m services.confirmations.main``)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from services.confirmations import handlers, scheduled_tasks
from services.confirmations.handlers import ConfirmationHandlers
from services.confirmations.ledger import attention
from services.confirmations.monitor import HAS_WORK, ConfirmationMonitor
from services.confirmations.republish import PUBLISHERS
from services.confirmations.schema import METADATA
from services.confirmations.subject_access import DELETED_DATA, PERSONAL_DATA, erase
from shared.config import TrustConfig
from shared.config.trust_profiles import load_profiles
from shared.messaging.consumer import Consumer
from shared.platform.erasure.eraser import JOB as ERASE_JOB
from shared.platform.erasure.eraser import Eraser
from shared.platform.erasure.screening import MessageScreen
from shared.platform.republish.republisher import JOB as REPUBLISH_JOB
from shared.platform.republish.republisher import StateRepublisher
from shared.platform.scheduler import runner
from shared.platform.scheduler.runner import Scheduler
from shared.platform.service.component import BackgroundTask, Component, Context

if TYPE_CHECKING:
    from fastapi import APIRouter

NAME = "confirmations"


def build(context: Context) -> Component:
    """Build the service."""
    trusts = context.config.trusts
    abilities = {vpd: profile.abilities for vpd, profile in load_profiles(trusts).items()}
    confirmations = ConfirmationHandlers(context.work, abilities)
    monitor = build_monitor(context, trusts)
    scheduler = Scheduler(context.work, trusts, [scheduled_tasks.build_overdue_task(monitor)], METADATA)
    eraser = Eraser(context.work, DELETED_DATA, erase)
    screen = MessageScreen(context.work, eraser)
    republisher = StateRepublisher(context.work, context.broker, context.config.trusts, PUBLISHERS, METADATA)

    def build_router() -> APIRouter:
        from services.confirmations.api import make_router
        from shared.platform.erasure.api import add_erasure_route
        from shared.platform.subject_access_api import add_export_route

        router = add_erasure_route(make_router(context.reader, context.config), context.reader, PERSONAL_DATA)
        return add_export_route(router, NAME, context.reader, PERSONAL_DATA)

    return Component(
        name=NAME,
        work=context.work,
        consumers=(
            Consumer(
                context.broker,
                handlers.RECORDS_QUEUE,
                screen.for_records(confirmations.on_records),
                context.work.dead_letter,
            ),
            Consumer(
                context.broker,
                handlers.EVENTS_QUEUE,
                screen.for_events(confirmations.on_events),
                context.work.dead_letter,
            ),
        ),
        jobs=(
            BackgroundTask("watch", monitor.run, seldom=True, checks_deadlines=True, when=HAS_WORK),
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
        retelling=republisher,
        attention=attention.find_issues,
        build_router=build_router,
    )


def build_monitor(context: Context, trusts: tuple[TrustConfig, ...]) -> ConfirmationMonitor:
    """Build the deadline monitor. A confirmation has as long to find its item as a file has to become stable."""
    return ConfirmationMonitor(context.work, trusts, context.settle_seconds)


if __name__ == "__main__":
    from shared.platform.service.runtime import serve

    serve(NAME, build)
