"""Wiring of ``people``: run with ``python -m services.people.main``."""

from services.people import attention, handlers
from services.people.api import make_router
from services.people.handlers import PeopleHandlers
from services.people.person_file import HELD
from services.people.schema import METADATA
from services.people.telling import TELLERS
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

NAME = "people"


def build(context: Context) -> Component:
    """Build the service."""
    people = PeopleHandlers(context.work, context.config)
    bundles = known.Known(NAME, context.work)
    nights = Nights(context.work, context.config.trusts, [new_day(people.tick, context.work.forget)], METADATA)
    telling = Retelling(context.work, context.broker, context.config.trusts, TELLERS, METADATA)
    return Component(
        name=NAME,
        work=context.work,
        consumers=(
            Consumer(context.broker, handlers.QUEUE, people.on_records, context.work.give_up, lanes=context.lanes),
            Consumer(context.broker, handlers.BUNDLES_QUEUE, bundles.on_bundles, bundles.give_up, batch=known.BATCH),
        ),
        jobs=(
            Job("tick", people.tick),
            Job(runner.JOB, nights.run, lambda: nights.waiting),
            Job(retelling.JOB, telling.run),
        ),
        nights=nights,
        retelling=telling,
        attention=attention.matters,
        build_router=lambda: with_file(make_router(context.reader, people.desk), NAME, context.reader, HELD),
    )


if __name__ == "__main__":
    serve(NAME, build)
