"""Wiring of ``competency``: run with ``python -m services.competency.main``."""

from fastapi import APIRouter

from services.competency import attention, handlers
from services.competency.api import make_router
from services.competency.compliance.api import add_compliance_routes
from services.competency.handlers import CompetencyHandlers
from services.competency.person_file import HELD
from services.competency.schema import METADATA
from services.competency.telling import tellers
from shared.bundles import known
from shared.messaging.consumer import Consumer
from shared.nights import runner
from shared.nights.duties import new_day
from shared.nights.runner import Nights
from shared.person_file import with_file
from shared.retelling import retelling
from shared.retelling.retelling import Retelling
from shared.service.component import Component, Context, Job
from shared.service.runtime import serve

NAME = "competency"


def build(context: Context) -> Component:
    """Build the service."""
    competency = CompetencyHandlers(context.work, context.config)

    def build_router() -> APIRouter:
        router = make_router(context.reader, competency.desk)
        add_compliance_routes(router, context.reader, context.config, context.clock)
        return with_file(router, NAME, context.reader, HELD)

    give_up, lanes = context.work.give_up, context.lanes
    bundles = known.Known(NAME, context.work)
    nights = Nights(context.work, context.config.trusts, [new_day(competency.tick, context.work.forget)], METADATA)
    telling = Retelling(
        context.work,
        context.broker,
        context.config.trusts,
        tellers(competency.deriver),
        METADATA,
    )
    return Component(
        name=NAME,
        work=context.work,
        consumers=(
            Consumer(context.broker, handlers.RECORDS_QUEUE, competency.on_records, give_up, lanes=lanes),
            Consumer(
                context.broker,
                handlers.BUNDLES_QUEUE,
                bundles.on_bundles,
                bundles.give_up,
                batch=known.BATCH,
                lanes=lanes,
            ),
            Consumer(
                context.broker, handlers.EVENTS_QUEUE, competency.on_events, competency.give_up_event, lanes=lanes
            ),
        ),
        jobs=(
            Job("tick", competency.tick),
            Job("compare", competency.comparing.run),
            Job("uploads", competency.uploads.run),
            Job(runner.JOB, nights.run, lambda: nights.waiting),
            Job(retelling.JOB, telling.run),
        ),
        nights=nights,
        retelling=telling,
        attention=attention.matters,
        build_router=build_router,
    )


if __name__ == "__main__":
    serve(NAME, build)
