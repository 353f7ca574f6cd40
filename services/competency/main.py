"""Entry point of the ``competency`` service (``python -m services.competency.main``)."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from services.competency import attention, handlers
from services.competency.handlers import CompetencyHandlers
from services.competency.reporting.month_closing.closer import JOB as CLOSE_JOB
from services.competency.reporting.month_closing.closer import MonthCloser
from services.competency.reporting.month_closing.store.open_months import recount_since
from services.competency.reporting.requirement_changes.watcher import RequirementWatcher
from services.competency.schema import METADATA
from services.competency.subject_access import PERSONAL_DATA, erase_people
from services.competency.training.decisions.republish import build_publishers
from services.competency.training.full_file_check import store as comparisons
from services.competency.training.mappings import publisher
from services.competency.training.mappings.store import HAS_NEWLY_MAPPED
from services.competency.training.uploads import store as uploads
from shared.messaging.consumer import Consumer
from shared.platform.bundles import unchanged_filter
from shared.platform.erasure.eraser import JOB as ERASE_JOB
from shared.platform.erasure.eraser import Eraser
from shared.platform.erasure.screening import MessageScreen
from shared.platform.republish.republisher import JOB as REPUBLISH_JOB
from shared.platform.republish.republisher import StateRepublisher
from shared.platform.scheduler import runner
from shared.platform.scheduler.runner import Scheduler
from shared.platform.scheduler.tasks import create_new_day_task
from shared.platform.service.component import BackgroundTask, Component, Context
from shared.platform.service.peers import create_peer_client

if TYPE_CHECKING:
    from fastapi import APIRouter

NAME = "competency"


def build(context: Context) -> Component:
    """Build the service."""
    competency = CompetencyHandlers(context.work, context.config)

    def build_router() -> APIRouter:
        from services.competency.reporting.board.api import add_board_routes
        from services.competency.reporting.compliance.api import add_compliance_routes
        from services.competency.reporting.exemptions.api import add_exemption_routes
        from services.competency.reporting.lms_differences.api import add_comparison_route
        from services.competency.reporting.month_closing.api import add_month_routes
        from services.competency.reporting.requirement_editing.api import add_requirement_routes
        from services.competency.reporting.starters.api import add_starter_routes
        from services.competency.reporting.training_record.api import add_training_record_route
        from services.competency.training.decisions.api import make_router
        from services.competency.training.recalls.api import make_recall_router
        from shared.platform.erasure.api import add_erasure_route
        from shared.platform.subject_access_api import add_export_route

        router = make_router(context.reader, competency.mapping_commands)
        add_compliance_routes(router, context.reader, context.config, context.clock)
        add_board_routes(router, context)
        add_month_routes(router, context)
        add_training_record_route(router, context.reader, context.config, context.clock)
        add_requirement_routes(router, context.reader, competency.requirement_commands)
        add_exemption_routes(router, context)
        add_comparison_route(router, context.reader, context.config, context.clock)
        add_starter_routes(router, context.reader, context.config, context.clock)
        router.include_router(make_recall_router(context, create_peer_client(context), recount_since))
        add_erasure_route(router, context.reader, PERSONAL_DATA)
        return add_export_route(router, NAME, context.reader, PERSONAL_DATA)

    eraser = Eraser(context.work, PERSONAL_DATA, erase_people)
    watcher = RequirementWatcher(context.work, context.config)
    screen = MessageScreen(context.work, eraser)
    give_up, lanes = context.work.dead_letter, context.lanes
    bundles = unchanged_filter.UnchangedRecordFilter(NAME, context.work)
    closer = MonthCloser(context.work, context.config)
    close_months = BackgroundTask(CLOSE_JOB, closer.run, closer.get_waiting, seldom=True, when=closer.get_condition)
    publish_mapped = partial(publisher.publish_changes, context.work, context.config.upgrade)
    scheduler = Scheduler(
        context.work,
        context.config.trusts,
        [
            create_new_day_task(competency.tick, competency.prune, handlers.HAS_DAILY_WORK),
            closer.scheduled_task,
        ],
        METADATA,
    )
    republisher = StateRepublisher(
        context.work,
        context.broker,
        context.config.trusts,
        build_publishers(competency.deriver),
        METADATA,
    )
    return Component(
        name=NAME,
        work=context.work,
        consumers=(
            Consumer(
                context.broker, handlers.RECORDS_QUEUE, screen.for_records(competency.on_records), give_up, lanes=lanes
            ),
            Consumer(
                context.broker,
                handlers.BUNDLES_QUEUE,
                bundles.on_bundles,
                bundles.handle_failure,
                batch=unchanged_filter.BUNDLES_PER_BATCH,
                lanes=lanes,
            ),
            Consumer(
                context.broker,
                handlers.EVENTS_QUEUE,
                screen.for_events(competency.on_events),
                competency.dead_letter_event,
                lanes=lanes,
            ),
        ),
        jobs=(
            BackgroundTask("tick", competency.tick, when=competency.get_tick_condition),
            BackgroundTask("mapped", publish_mapped, seldom=True, when=HAS_NEWLY_MAPPED),
            BackgroundTask("gates", competency.comparer.open_barriers, when=competency.comparer.barrier.has_closed),
            BackgroundTask("compare", competency.comparer.run, when=comparisons.HAS_PENDING),
            BackgroundTask("uploads", competency.uploads.run, when=uploads.HAS_DUE),
            BackgroundTask("requirements", watcher.run, seldom=True, checks_deadlines=True, when=watcher.get_condition),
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
            *([] if context.embedded else [close_months]),
        ),
        when_idle=(close_months,),
        nights=scheduler,
        retelling=republisher,
        attention=attention.find_issues,
        build_router=build_router,
    )


if __name__ == "__main__":
    from shared.platform.service.runtime import serve

    serve(NAME, build)
