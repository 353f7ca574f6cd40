"""Stores failed records, and replays them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Awaitable, Callable
from datetime import datetime
from functools import partial
from typing import TYPE_CHECKING, Final

from sqlalchemy.ext.asyncio import AsyncConnection

from services.console import issue_store, store
from services.console.schema import LETTERS, LISTED_FAILURES, OPERATIONS
from shared.common.json_types import Json
from shared.config import TrustConfig
from shared.contracts.attention.issues import IssueKind
from shared.db.conditions import any_of, has_rows
from shared.platform.features.declaration import Feature, IssueQuery, StatusPart, StatusRequest
from shared.platform.service.component import BackgroundTask, Context, Parts, Phase
from shared.platform.task_causes import TaskQuery

if TYPE_CHECKING:
    from fastapi import APIRouter

    from services.console.dead_letters.age import AgeMonitor
    from services.console.dead_letters.superseded import SupersededCheck
    from services.console.dead_letters.validation import RecordValidator
    from services.console.handlers import ConsoleHandlers
    from services.console.limits import DeadLetterLimits
    from services.console.runs.planning import BulkPlanner
    from services.console.runs.running import BulkRunner
    from shared.contracts.attention.tasks import TaskCause
    from shared.messaging.consumer import Consumer


def _build_limits(context: Context) -> DeadLetterLimits | None:
    """Read a service's limits, because it must refuse invalid ones at its start. A folder reads them on first use."""
    if context.embedded:
        return None
    from services.console.limits import DeadLetterLimits

    return DeadLetterLimits()


def _build_validator(context: Context) -> RecordValidator:
    from services.console.dead_letters.validation import RecordValidator

    return RecordValidator(context.config)


def _build_planner(context: Context) -> BulkPlanner:
    from services.console.runs.planning import BulkPlanner

    return BulkPlanner(context.work, context.share(_build_validator), context.share(_build_limits))


def _build_age_monitor(context: Context) -> AgeMonitor:
    from services.console.dead_letters.age import AgeMonitor

    vpds = [trust.vpd for trust in context.config.trusts]
    return AgeMonitor(context.work, vpds, context.share(_build_limits))


def _build_superseded_check(context: Context) -> SupersededCheck:
    from services.console.dead_letters.superseded import SupersededCheck
    from shared.platform.service.peers import create_peer_client

    vpds = [trust.vpd for trust in context.config.trusts]
    return SupersededCheck(context.work, vpds, partial(context.share, create_peer_client))


async def _close_superseded(context: Context) -> int:
    return await context.share(_build_superseded_check).run()


async def _measure_failing_files(context: Context) -> int:
    from services.console.dead_letters.failing_files import measure_files
    from shared.platform.service.peers import create_peer_client

    vpds = [trust.vpd for trust in context.config.trusts]
    return await measure_files(context.work, vpds, partial(context.share, create_peer_client))


async def _publish_failed_people(context: Context) -> int:
    from services.console.dead_letters.failed_people import publish_failed_people

    return await publish_failed_people(context.work, [trust.vpd for trust in context.config.trusts])


async def _close_unnumbered(context: Context) -> int:
    from services.console.dead_letters.unnumbered import close_unnumbered

    return await close_unnumbered(context.work, context.config.trusts)


def _build_parts(context: Context) -> Parts:
    from services.console.handlers import ConsoleHandlers
    from services.console.runs import lost_replays
    from services.console.runs.running import BulkRunner

    validator = context.share(_build_validator)
    console = ConsoleHandlers(context.work, validator)
    runner = BulkRunner(context.work, context.share(_build_planner))
    vpds = [trust.vpd for trust in context.config.trusts]
    resender = lost_replays.LostReplayResender(context.work, context.broker, vpds, validator)
    age_monitor = context.share(_build_age_monitor)
    return Parts(
        consumers=_build_consumers(context, console, runner),
        jobs=(
            BackgroundTask("replays", runner.run, prompt=True, when=runner.get_condition),
            BackgroundTask(lost_replays.JOB, resender.run, seldom=True, when=lost_replays.HAS_REPLAYED),
            BackgroundTask("dead-letter-age", age_monitor.run, seldom=True, when=store.HAS_OPEN_LETTERS),
            BackgroundTask(
                "superseded",
                partial(_close_superseded, context),
                seldom=True,
                phase=Phase.CONCLUDE,
                when=store.HAS_OPEN_LETTERS,
            ),
            BackgroundTask(
                "failing-files",
                partial(_measure_failing_files, context),
                seldom=True,
                phase=Phase.CONCLUDE,
                when=store.HAS_OPEN_LETTERS,
            ),
            BackgroundTask(
                "failed-people",
                partial(_publish_failed_people, context),
                seldom=True,
                phase=Phase.ANNOUNCE,
                when=any_of(store.HAS_OPEN_LETTERS, has_rows(LISTED_FAILURES.fullname)),
            ),
            BackgroundTask("unnumbered", partial(_close_unnumbered, context), seldom=True, when=store.HAS_UNNUMBERED),
            BackgroundTask("carry-over", _repeat_until_done(context.broker.carry_over)),
        ),
    )


def _build_consumers(context: Context, console: ConsoleHandlers, runner: BulkRunner) -> tuple[Consumer, ...]:
    """Return a consumer for the dead letters of each queue, and one for the outcomes that close them."""
    from services.console import handlers
    from shared.messaging.consumer import Consumer
    from shared.messaging.topology import QUEUES

    def get_batch_wait() -> float:
        return handlers.REPLAY_OUTCOME_BATCH_SECONDS if runner.is_active else handlers.OUTCOME_BATCH_SECONDS

    give_up = console.fail_unstorable
    letters = [Consumer(context.broker, queue.dead, console.on_dead_letters, give_up) for queue in QUEUES]
    outcomes = Consumer(context.broker, handlers.OUTCOMES_QUEUE, console.on_outcomes, give_up, wait=get_batch_wait)
    return (*letters, outcomes)


def _repeat_until_done(step: Callable[[], Awaitable[bool]]) -> Callable[[], Awaitable[int]]:
    """Return a task that repeats ``step`` until it reports that it is done."""
    done = False

    async def run() -> int:
        nonlocal done
        done = done or await step()
        return 0

    return run


async def _list_letters(request: StatusRequest) -> Json:
    from services.console.dead_letters.views import to_summary

    rows = await store.list_letters(request.connection, request.vpd)
    letters = [to_summary(row).to_json() for row in rows]
    counts = Counter(letter["code"] for letter in letters)
    return {"dead_letters": dict(counts), "dead_letter_list": letters}


async def _find_causes(connection: AsyncConnection, trust: TrustConfig, now: datetime) -> list[TaskCause]:
    from services.console.dead_letters.causes import find_causes

    return await find_causes(connection, trust, now)


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.console.api import make_router
    from services.console.runs.api import make_runs_router

    validator = context.share(_build_validator)
    router.routes += make_router(context.reader, context.work, validator, context.share(_build_age_monitor)).routes
    router.routes += make_runs_router(context.reader, context.share(_build_planner)).routes


FEATURE: Final = Feature(
    build_parts=_build_parts,
    issues=(
        IssueQuery(IssueKind.RECORDS_FAILING, issue_store.RECORDS_FAILING),
        IssueQuery(IssueKind.DEAD_LETTERS, issue_store.DEAD_LETTERS),
        TaskQuery(IssueKind.REPLAYS, issue_store.REPLAYS),
    ),
    task_causes=(_find_causes,),
    status=(StatusPart(_list_letters, store.HAS_OPEN_LETTERS, {"dead_letters": {}, "dead_letter_list": []}),),
    add_routes=_add_routes,
    typed_text=(LETTERS.c.ticket, OPERATIONS.c.selection),
)
