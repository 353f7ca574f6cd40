"""Entry point of the ``people`` service. Run it with ``python -m services.people.main``."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING

from services.people import attention, handlers, minimiser
from services.people.erasure.action import erase_people
from services.people.handlers import PeopleHandlers
from services.people.projection import PersonProjector
from services.people.republish import PUBLISHERS
from services.people.schema import METADATA
from services.people.search.index_cache import SearchIndexCache
from services.people.search.loading import load_people
from services.people.subject_access import PERSONAL_DATA
from shared import events
from shared.messaging.consumer import Consumer
from shared.messaging.message import Message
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

if TYPE_CHECKING:
    from fastapi import APIRouter

NAME = "people"


def build(context: Context) -> Component:
    """Build the service."""
    people = PeopleHandlers(context.work, context.config)
    bundles = unchanged_filter.UnchangedRecordFilter(NAME, context.work)
    new_day = create_new_day_task(people.tick, context.work.prune_counters, handlers.HAS_DAILY_WORK)
    scheduler = Scheduler(context.work, context.config.trusts, [new_day], METADATA)
    republisher = StateRepublisher(context.work, context.broker, context.config.trusts, PUBLISHERS, METADATA)
    projector = PersonProjector(people.deriver, context.clock)
    indexes = SearchIndexCache(partial(load_people, projector))
    eraser = Eraser(context.work, PERSONAL_DATA, partial(erase_people, people.deriver, context.clock))
    screen = MessageScreen(context.work, eraser)

    minimise = minimiser.Minimiser(context.work, people.deriver).on_events

    async def on_events(messages: Sequence[Message]) -> None:
        await minimise(messages)
        received = [events.decode(message.type, message.body) for message in messages if message.type in events.TYPES]
        for event in received:
            if isinstance(event, events.MonthStaffRequested):
                from services.people.month_staff import publish_staff

                while await people.tick(event.vpd):  # a hire's training is parked until the hire is published
                    pass
                await publish_staff(context.work, projector, event)

    def build_router() -> APIRouter:
        from services.people.api import make_router
        from services.people.commands import PeopleCommands
        from services.people.erasure.api import add_erasure_routes
        from services.people.posts.api import add_coverage_route
        from services.people.projection_api import add_projection_routes
        from shared.platform.subject_access_api import add_export_route

        router = make_router(context.reader, PeopleCommands(context.work, people.deriver), projector, indexes)
        router = add_projection_routes(router, context.reader, projector, context.clock)
        add_coverage_route(router, context.reader, context.clock)
        add_erasure_routes(router, context.reader, context.work.engine, context.clock)
        return add_export_route(router, NAME, context.reader, PERSONAL_DATA)

    return Component(
        name=NAME,
        work=context.work,
        consumers=(
            Consumer(
                context.broker,
                handlers.QUEUE,
                screen.for_records(people.on_records),
                context.work.dead_letter,
                lanes=context.lanes,
            ),
            Consumer(context.broker, minimiser.QUEUE, on_events, context.work.dead_letter),
            Consumer(
                context.broker,
                handlers.BUNDLES_QUEUE,
                bundles.on_bundles,
                bundles.handle_failure,
                batch=unchanged_filter.BUNDLES_PER_BATCH,
            ),
        ),
        jobs=(
            BackgroundTask("tick", people.tick, when=people.get_tick_condition),
            BackgroundTask(
                runner.JOB, scheduler.run, lambda: scheduler.waiting, has_own_issue=True, when=scheduler.get_condition
            ),
            BackgroundTask(REPUBLISH_JOB, republisher.run, when=republisher.get_condition),
            BackgroundTask(ERASE_JOB, eraser.run, when=eraser.has_tasks),
            BackgroundTask("search-index", partial(indexes.drop_erased, context.work), seldom=True),
        ),
        nights=scheduler,
        retelling=republisher,
        attention=attention.find_issues,
        build_router=build_router,
    )


if __name__ == "__main__":
    from shared.platform.service.runtime import serve

    serve(NAME, build)
