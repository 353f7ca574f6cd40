"""Entry point of the ``console`` service (``python -m services.console.main``)."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from datetime import timedelta
from functools import cache, partial
from typing import TYPE_CHECKING

from services.console import attention, handlers, store
from services.console.audit_store import AuditStore
from services.console.comparison import comparer
from services.console.comparison.peers import Peer, RemotePeer
from services.console.comparison.store import BACKLOGS
from services.console.dead_letters.age import AgeMonitor
from services.console.dead_letters.validation import RecordValidator
from services.console.erasure import restored
from services.console.erasure.action import erase_people
from services.console.erasure.requests import ErasureRequests
from services.console.erasure.retention import Retention, retention_step
from services.console.handlers import ConsoleHandlers
from services.console.issues import acknowledgements
from services.console.runs import lost_replays
from services.console.runs.planning import BulkPlanner
from services.console.runs.running import BulkRunner
from services.console.schema import METADATA
from shared.messaging.audit import AUDIT_QUEUE
from shared.messaging.consumer import Consumer
from shared.messaging.topology import QUEUES
from shared.network.service_client import ServiceClient
from shared.platform.erasure.eraser import JOB as ERASE_JOB
from shared.platform.erasure.eraser import Eraser
from shared.platform.erasure.history import HAS_RESTORED
from shared.platform.scheduler.runner import JOB as NIGHTS_JOB
from shared.platform.scheduler.runner import Scheduler
from shared.platform.scheduler.tasks import ScheduledTask
from shared.platform.service.component import BackgroundTask, Component, Context, IssueReader
from shared.platform.service.peers import create_peer_client

if TYPE_CHECKING:
    from fastapi import APIRouter
    from starlette.types import ASGIApp

    from services.console.limits import DeadLetterLimits
    from services.console.notifications.notifier import Notifier
    from shared.platform.service.authentication import Guard
    from shared.settings.service_faults import ServiceFault

NAME = "console"


def build(context: Context) -> Component:
    """Build the service, with one consumer for the dead letters of each queue."""
    schemas = RecordValidator(context.config)
    limits = None if context.embedded else _read_limits()  # a service must refuse invalid ones at its start
    client = create_peer_client(context)
    check_issues = attention.create_issue_check(context.faults, partial(attention.list_unserved_issues, context))
    audit = AuditStore(context.work)
    console = ConsoleHandlers(context.work, schemas)
    planner = BulkPlanner(context.work, schemas, limits)
    runner = BulkRunner(context.work, planner)
    vpds = [trust.vpd for trust in context.config.trusts]
    watch = AgeMonitor(context.work, vpds, limits)
    eraser = Eraser(context.work, (), partial(erase_people, context.clock))
    erasures = ErasureRequests(context.work, client, is_embedded=context.embedded)
    retention = Retention(context.work, context.config, client, erasures)
    restored_erasures = restored.RestoredErasures(context.work, client, erasures, vpds, is_embedded=context.embedded)
    scheduler = Scheduler(
        context.work, context.config.trusts, [ScheduledTask(retention_step, retention.apply)], METADATA
    )
    letters = [
        Consumer(context.broker, queue.dead, console.on_dead_letters, console.fail_unstorable) for queue in QUEUES
    ]

    def closing_wait() -> float:
        return handlers.REPLAY_OUTCOME_BATCH_SECONDS if runner.is_active else handlers.OUTCOME_BATCH_SECONDS

    closing = Consumer(
        context.broker, handlers.OUTCOMES_QUEUE, console.on_outcomes, console.fail_unstorable, wait=closing_wait
    )

    @cache
    def get_notifier() -> Notifier:
        from services.console.notifications.notifier import Notifier

        return Notifier(context.work, context.config, client, check_issues)

    def build_router() -> APIRouter:
        from services.console.all_services_api import make_all_services_router
        from services.console.erasure.api import make_erasure_router
        from services.console.gateway import make_gateway_router
        from shared.platform.service.routing import join_routers

        router = _build_routes(context, schemas, planner, watch, client, get_notifier(), check_issues)
        return join_routers(
            router,
            make_erasure_router(erasures, retention),
            make_all_services_router(client, scheduler, context.reader, context.clock),
            *([] if context.embedded else [make_gateway_router(client)]),
        )

    comparison = _build_comparison_task(context, client)
    guard, tokens, pages = _build_web_access(context)
    return Component(
        name=NAME,
        work=context.work,
        consumers=(
            *letters,
            closing,
            Consumer(context.broker, AUDIT_QUEUE, audit.handle_messages, context.work.dead_letter),
        ),
        jobs=(
            BackgroundTask("replays", runner.run, prompt=True, when=runner.get_condition),
            BackgroundTask(
                lost_replays.JOB,
                lost_replays.LostReplayResender(context.work, context.broker, vpds, schemas).run,
                seldom=True,
                when=lost_replays.HAS_REPLAYED,
            ),
            BackgroundTask("dead-letter-age", watch.run, seldom=True, when=store.HAS_OPEN_LETTERS),
            BackgroundTask("describe", console.backfill, seldom=True, when=store.HAS_UNDESCRIBED),
            BackgroundTask(restored.JOB, restored_erasures.run, seldom=True, when=HAS_RESTORED),
            BackgroundTask(ERASE_JOB, eraser.run, when=eraser.has_tasks),
            BackgroundTask(
                NIGHTS_JOB,
                scheduler.run,
                lambda: scheduler.waiting,
                has_own_issue=True,
                checks_deadlines=True,
                when=scheduler.get_condition,
            ),
            BackgroundTask("carry-over", _repeat_until_done(context.broker.carry_over)),
            # An embedded bridge has no services to call over HTTP; see ``esrbridge.notifications``.
            *([] if context.embedded else [_build_notification_task(get_notifier()), comparison]),
        ),
        when_idle=(comparison,),
        backlogs=BACKLOGS,
        nights=scheduler,
        attention=check_issues,
        figures=acknowledgements.read_metrics,
        leave=lambda: get_notifier().close(),
        build_router=build_router,
        record_audit=audit.record,
        guard=guard,
        public_tokens=tokens,
        pages=pages,
        find_faults=partial(_find_faults, context),
    )


def _read_limits() -> DeadLetterLimits:
    from services.console.limits import DeadLetterLimits

    return DeadLetterLimits()


def _build_comparison_task(context: Context, client: ServiceClient) -> BackgroundTask:
    def get_peer(service: str) -> Peer:
        return context.republishers[service] if context.republishers else RemotePeer(client, service)

    # Two releases may not share the same things.
    vpds = [] if context.config.upgrade.is_unfinished else [trust.vpd for trust in context.config.trusts]
    settle_time = timedelta(seconds=2 * context.claim_seconds)
    services = comparer.ServiceComparer(
        context.work, vpds, get_peer, settle_time=settle_time, is_embedded=context.embedded
    )
    return BackgroundTask(comparer.JOB, services.run, seldom=True, when=services.get_condition)


def _build_notification_task(notices: Notifier) -> BackgroundTask:
    from services.console.notifications.notifier import JOB

    return BackgroundTask(JOB, notices.start_due, when=notices.get_condition)


def _build_web_access(context: Context) -> tuple[Guard | None, tuple[str, ...], ASGIApp | None]:
    """Return the API's guard, its tokens and the pages. A folder's console builds its own pages, and has no API."""
    if context.embedded:
        return None, (), None
    from services.console.web.wiring import build_api_guard, build_pages

    return *build_api_guard(context), build_pages(context)


def _find_faults(context: Context) -> list[ServiceFault]:
    from services.console.web.access.guard import find_access_faults

    return find_access_faults(context.config.console)


def _repeat_until_done(step: Callable[[], Awaitable[bool]]) -> Callable[[], Awaitable[int]]:
    """Return a task that repeats ``step`` until it reports that it is done."""
    done = False

    async def run() -> int:
        nonlocal done
        done = done or await step()
        return 0

    return run


def _build_routes(
    context: Context,
    schemas: RecordValidator,
    planner: BulkPlanner,
    watch: AgeMonitor,
    client: ServiceClient,
    notices: Notifier,
    check_issues: IssueReader,
) -> APIRouter:
    from services.console.all_services_api import make_person_router
    from services.console.api import make_router
    from services.console.audit_trail import make_audit_router
    from services.console.issues.api import make_attention_router
    from services.console.notifications.api import make_notifications_router
    from services.console.runs.api import make_runs_router
    from services.console.starters_api import make_starters_router
    from services.console.web.connection_checks import make_all_connections_router
    from shared.platform.service.routing import join_routers

    return join_routers(
        make_router(context.reader, context.work, schemas, watch),
        make_runs_router(context.reader, planner),
        make_person_router(context.reader, context.work, client),
        make_starters_router(client, context.clock),
        make_audit_router(context.reader),
        make_all_connections_router(context.config, client),
        make_notifications_router(notices),
        make_attention_router(context, client, check_issues),
    )


if __name__ == "__main__":
    from shared.platform.service.runtime import serve

    serve(NAME, build)
