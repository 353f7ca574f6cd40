"""Wiring of ``console``: run with ``python -m services.console.main``."""

from collections.abc import Awaitable, Callable
from functools import partial

from fastapi import APIRouter

from services.console import attention, handlers
from services.console.api import make_router
from services.console.audit_store import AuditStore
from services.console.dead_letters.age import Watch
from services.console.dead_letters.checking import Schemas
from services.console.handlers import ConsoleHandlers
from services.console.limits import Limits
from services.console.needs import acknowledgements
from services.console.needs.api import make_needs_router
from services.console.notices import desk
from services.console.notices.api import make_notices_router
from services.console.notices.desk import NoticeDesk
from services.console.peers import create_peer_client
from services.console.person_api import make_person_router
from services.console.retelling_api import make_retelling_router
from services.console.runs import lost
from services.console.runs.api import make_runs_router
from services.console.runs.planning import Planner
from services.console.runs.running import Runner
from services.console.web.wiring import guard_of, pages_of
from shared.audit import AUDIT_QUEUE
from shared.messaging.consumer import Consumer
from shared.messaging.topology import QUEUES
from shared.network.service_client import ServiceClient
from shared.service.component import Attention, Component, Context, Job
from shared.service.runtime import serve

NAME = "console"


def build(context: Context) -> Component:
    """Build the service, with one consumer for the dead letters of each queue."""
    schemas, limits = Schemas(context.config), Limits()
    client = create_peer_client(context)
    matters = attention.matters_with(context.faults, partial(attention.list_unserved_matters, context))
    notices = NoticeDesk(context.work, context.config, client, matters)
    audit = AuditStore(context.work)
    console = ConsoleHandlers(context.work, schemas)
    planner = Planner(context.work, schemas, limits)
    runner = Runner(context.work, planner)
    vpds = [trust.vpd for trust in context.config.trusts]
    watch = Watch(context.work, vpds, limits)
    letters = [Consumer(context.broker, queue.dead, console.on_dead_letters, console.give_up) for queue in QUEUES]

    def closing_wait() -> float:
        return handlers.RUN_WAIT if runner.at_work else handlers.CLOSING_WAIT

    closing = Consumer(context.broker, handlers.OUTCOMES_QUEUE, console.on_outcomes, console.give_up, wait=closing_wait)
    return Component(
        name=NAME,
        work=context.work,
        consumers=(
            *letters,
            closing,
            Consumer(context.broker, AUDIT_QUEUE, audit.handle_messages, context.work.give_up),
        ),
        jobs=(
            Job("replays", runner.run, prompt=True),
            Job(lost.JOB, lost.Lost(context.work, context.broker, vpds).run, seldom=True),
            Job("dead-letter-age", watch.run, seldom=True),
            Job("describe", console.describe, seldom=True),
            Job("carry-over", _until_done(context.broker.carry_over)),
            # An embedded bridge has no services to call over HTTP; see ``esrbridge.notifications``.
            *([] if context.embedded else [Job(desk.JOB, notices.start_due)]),
        ),
        attention=matters,
        figures=acknowledgements.read_metrics,
        leave=notices.close,
        build_router=lambda: _routes(context, schemas, planner, watch, client, notices, matters),
        record_audit=audit.record,
        guard=guard_of(context),
        pages=pages_of(context),
    )


def _until_done(work: Callable[[], Awaitable[bool]]) -> Callable[[], Awaitable[int]]:
    """Return a task that repeats ``step`` until it reports that it is done."""
    done = False

    async def run() -> int:
        nonlocal done
        done = done or await work()
        return 0

    return run


def _routes(
    context: Context,
    schemas: Schemas,
    planner: Planner,
    watch: Watch,
    client: ServiceClient,
    notices: NoticeDesk,
    matters: Attention,
) -> APIRouter:
    router = APIRouter()
    router.include_router(make_router(context.reader, context.work, schemas, watch))
    router.include_router(make_runs_router(context.reader, planner))
    router.include_router(make_person_router(context.reader, context.work, client))
    router.include_router(make_retelling_router(client))
    router.include_router(make_notices_router(notices))
    router.include_router(make_needs_router(context, client, matters))
    return router


if __name__ == "__main__":
    serve(NAME, build)
