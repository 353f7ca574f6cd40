"""Entry point of the ``people`` service. Run it with ``python -m services.people.main``."""

from services.people import attention, handlers
from services.people.api import make_router
from services.people.handlers import PeopleHandlers
from services.people.projection import PersonProjector
from services.people.republish import PUBLISHERS
from services.people.schema import METADATA
from services.people.starters_api import add_starter_routes
from services.people.subject_access import PERSONAL_DATA
from shared.messaging.consumer import Consumer
from shared.platform.bundles import unchanged_filter
from shared.platform.republish.republisher import JOB as REPUBLISH_JOB
from shared.platform.republish.republisher import StateRepublisher
from shared.platform.scheduler import runner
from shared.platform.scheduler.runner import Scheduler
from shared.platform.scheduler.tasks import create_new_day_task
from shared.platform.service.component import BackgroundTask, Component, Context
from shared.platform.service.runtime import serve
from shared.platform.subject_access import add_export_route

NAME = "people"


def build(context: Context) -> Component:
    """Build the service."""
    people = PeopleHandlers(context.work, context.config)
    bundles = unchanged_filter.UnchangedRecordFilter(NAME, context.work)
    scheduler = Scheduler(
        context.work, context.config.trusts, [create_new_day_task(people.tick, context.work.prune_counters)], METADATA
    )
    republisher = StateRepublisher(context.work, context.broker, context.config.trusts, PUBLISHERS, METADATA)
    projector = PersonProjector(people.deriver, context.clock)
    return Component(
        name=NAME,
        work=context.work,
        consumers=(
            Consumer(context.broker, handlers.QUEUE, people.on_records, context.work.dead_letter, lanes=context.lanes),
            Consumer(
                context.broker,
                handlers.BUNDLES_QUEUE,
                bundles.on_bundles,
                bundles.handle_failure,
                batch=unchanged_filter.BUNDLES_PER_BATCH,
            ),
        ),
        jobs=(
            BackgroundTask("tick", people.tick),
            BackgroundTask(runner.JOB, scheduler.run, lambda: scheduler.waiting),
            BackgroundTask(REPUBLISH_JOB, republisher.run),
        ),
        nights=scheduler,
        retelling=republisher,
        attention=attention.find_issues,
        build_router=lambda: add_export_route(
            add_starter_routes(
                make_router(context.reader, people.commands, projector), context.reader, projector, context.clock
            ),
            NAME,
            context.reader,
            PERSONAL_DATA,
        ),
    )


if __name__ == "__main__":
    serve(NAME, build)
