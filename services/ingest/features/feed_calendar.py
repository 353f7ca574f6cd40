"""Notices when ESR's files are late or have stopped."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from services.ingest import issue_store
from services.ingest.arrival import calendar_monitor
from services.ingest.features.arrival import build_scanner, build_unread_checks
from services.ingest.features.resources import build_reingester
from shared.common.json_types import Json
from shared.config import TrustConfig
from shared.contracts.attention.issues import IssueKind
from shared.platform.features.declaration import Feature, IssueCheck, IssueQuery, NightlyStep, StatusPart, StatusRequest
from shared.platform.scheduler.schedule import Step
from shared.platform.scheduler.tasks import ScheduledTask, StepRun
from shared.platform.service.component import BackgroundTask, Context, Parts, Phase

if TYPE_CHECKING:
    from fastapi import APIRouter


def _build_monitor(context: Context) -> calendar_monitor.CalendarMonitor:
    scanner = context.share(build_scanner)
    has_unread = context.share(build_unread_checks).get("esr")
    return calendar_monitor.CalendarMonitor(
        context.work, context.config.trusts, lambda: scanner.ingested_count, has_unread
    )


def _build_parts(context: Context) -> Parts:
    check = context.share(build_reingester).precede(context.share(_build_monitor).run)
    return Parts(jobs=(BackgroundTask("calendar", check, phase=Phase.DEADLINES),))


def _schedule_check(trust: TrustConfig) -> Step:
    return Step("files-due", trust.calendar.latest, "each", trust.calendar.days)


def _build_check(context: Context) -> ScheduledTask:
    async def check(night: StepRun) -> dict[str, int]:
        return await context.share(_build_monitor).check(night.vpd, night.day)

    return ScheduledTask(check)


async def _list_alarms(request: StatusRequest) -> Json:
    return {"alarms": await calendar_monitor.list_alarms(request.connection, request.vpd)}


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.ingest.arrival.feed_days_api import make_feed_days_router

    router.routes += make_feed_days_router(context).routes


FEATURE: Final = Feature(
    build_parts=_build_parts,
    steps=(NightlyStep(_schedule_check, _build_check),),
    issues=(
        IssueQuery(IssueKind.FILE_LATE, issue_store.FILE_LATE),
        IssueQuery(IssueKind.FEED_SILENT, issue_store.FEED_SILENT),
        IssueCheck(issue_store.find_silent_parts),
    ),
    status=(StatusPart(_list_alarms, calendar_monitor.HAS_ALARMS, {"alarms": []}),),
    add_routes=_add_routes,
)
