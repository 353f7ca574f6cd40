"""Checks the LMS every night, and repairs it."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

from services.outbound.features.lms_sync import build_syncs
from services.outbound.store import schema
from services.outbound.store.personal_data import declare_by_person
from services.outbound.store.reports import cause_store, issue_store
from shared.common.json_types import Json
from shared.config import TrustConfig
from shared.contracts.attention.issues import IssueKind
from shared.platform.features.declaration import Feature, IssueQuery, NightlyStep, StatusPart, StatusRequest
from shared.platform.scheduler.schedule import Step
from shared.platform.scheduler.tasks import ScheduledTask
from shared.platform.service.component import BackgroundTask, Context, Parts, Phase
from shared.platform.subject_access import KEPT_WHILE_CURRENT

if TYPE_CHECKING:
    from fastapi import APIRouter


def _build_parts(context: Context) -> Parts:
    from services.outbound.store.to_lms.site_store import HAS_OPEN_RUN

    if not context.embedded:  # a running service checks between its passes
        return Parts()
    check = partial(context.share(build_syncs).run_checks, is_idle=True)
    # It gives way because a plan needs the LMS's feed to be read between its steps.
    return Parts(jobs=(BackgroundTask("check-lms", check, phase=Phase.VERIFY, gives_way=True, when=HAS_OPEN_RUN),))


def _schedule_check(trust: TrustConfig) -> Step:
    return Step("reconciliation", trust.reconciliation.at)


def _build_check(context: Context) -> ScheduledTask:
    from services.outbound import scheduled_tasks

    return scheduled_tasks.build_reconciliation_task(context.work, context.config.trusts)


async def _describe_latest(request: StatusRequest) -> Json:
    from services.outbound.store.reports import reconciliation_report

    differences = sum(issue.number for issue in request.issues if issue.what is IssueKind.DIFFERENCES)
    return {"reconciliation": await reconciliation_report.describe_latest(request.connection, request.vpd, differences)}


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.outbound.api.reconciliation import make_reconciliation_router
    from shared.platform.service.routing import require_trust

    get_trust = partial(require_trust, context.config)
    syncs = context.share(build_syncs)
    router.routes += make_reconciliation_router(context.work, context.reader, get_trust, syncs).routes


FEATURE: Final = Feature(
    build_parts=_build_parts,
    steps=(NightlyStep(_schedule_check, _build_check),),
    issues=(
        IssueQuery(IssueKind.LMS_DIFFERS, issue_store.LMS_DIFFERS),
        IssueQuery(IssueKind.LMS_UNCHECKED, issue_store.LMS_UNCHECKED),
        cause_store.DIFFERENCES,
    ),
    status=(StatusPart(_describe_latest),),
    add_routes=_add_routes,
    personal_data=(
        declare_by_person(schema.OBSERVED_ACCOUNTS, "the account as last read from the LMS", KEPT_WHILE_CURRENT),
        declare_by_person(schema.OBSERVED_TRAINING, "training as last read from the LMS", KEPT_WHILE_CURRENT),
        declare_by_person(schema.DIFFERENCES, "how the LMS differs from what it should hold", KEPT_WHILE_CURRENT),
        declare_by_person(schema.ACCEPTED_DIFFERENCES, "differences that an operator has accepted", KEPT_WHILE_CURRENT),
    ),
)
