"""Reads training and assignments from each LMS, and accepts completions that are posted."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from typing import TYPE_CHECKING, Final

from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest import backlogs, issue_store
from services.ingest.features.resources import build_archive
from services.ingest.lms import finding_store
from services.ingest.schema import LMS_ASSIGNMENTS, MOODLE_COMPLETIONS, REPORTED
from shared.common.json_types import Json
from shared.config import TrustConfig
from shared.config.shared_sites import list_neighbours
from shared.contracts.attention.issues import Issue, IssueKind
from shared.platform.features.declaration import Feature, IssueCheck, IssueQuery, StatusPart, StatusRequest
from shared.platform.progress.model import Direction
from shared.platform.service.component import BackgroundTask, Context, Parts, Phase
from shared.platform.subject_access import (
    KEPT_INDEFINITELY,
    KEPT_WHILE_CURRENT,
    PersonalDataTable,
    by_idnumber,
    by_lms_account,
)

if TYPE_CHECKING:
    from fastapi import APIRouter

    from services.ingest.lms.readers import FeedPoller


def build_pollers(context: Context) -> list[FeedPoller]:
    """Build a poller for each kind of feed."""
    from services.ingest.lms.assignment_store import DatabaseAssignmentStore
    from services.ingest.lms.readers import FeedPoller
    from shared.lms.registry import list_feeds

    trusts = context.config.trusts
    archive = context.share(build_archive)
    stores = {
        trust.vpd: DatabaseAssignmentStore(context.work, trust.vpd, list_neighbours(context.config, trust))
        for trust in trusts
    }
    console = context.config.console.address or ""
    return [
        FeedPoller(
            context.work,
            trusts,
            archive.path,
            feed,
            find_site=context.find_site,
            assignment_stores=stores,
            console=console,
        )
        for feed in list_feeds()
    ]


def _build_parts(context: Context) -> Parts:
    from services.ingest.lms.read_requests import HAS_REQUESTS, ReadRequestWatcher

    pollers = context.share(build_pollers)
    tasks = [
        BackgroundTask(poller.name, poller.run, poller.get_waiting, direction=Direction.TO_ESR) for poller in pollers
    ]
    watcher = ReadRequestWatcher(context.work, [poller.make_due for poller in pollers])
    tasks.append(BackgroundTask("read-requests", watcher.run, phase=Phase.REREAD, gives_way=True, when=HAS_REQUESTS))
    return Parts(
        jobs=tuple(tasks),
        feed_resets=tuple(poller.make_due for poller in pollers),
        reloadables={poller.name: poller for poller in pollers},
    )


async def _find_unreadable(connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime) -> list[Issue]:
    findings = await finding_store.list_findings(connection, trusts)
    return [Issue(vpd, IssueKind.LMS_WAITS, 1, finding.code) for vpd, finding in findings]


async def _list_findings(request: StatusRequest) -> Json:
    stored = await finding_store.list_findings(request.connection, [request.trust])
    findings = dict.fromkeys(finding for _, finding in stored)
    return {"findings": [{"code": finding.code, "sentence": finding.sentence} for finding in findings]}


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.ingest.lms.api import add_completion_routes

    add_completion_routes(router, context, context.share(build_archive).path)


FEATURE: Final = Feature(
    build_parts=_build_parts,
    issues=(
        IssueQuery(IssueKind.COMPLETIONS_PARKED, issue_store.COMPLETIONS_PARKED),
        IssueCheck(_find_unreadable, finding_store.HAS_FINDINGS),
    ),
    backlogs=(backlogs.SILENT_LMS,),
    status=(StatusPart(_list_findings, finding_store.HAS_FINDINGS),),
    add_routes=_add_routes,
    sender_routes=(("POST", "/v1/trusts/{vpd}/completions"), ("GET", "/v1/trusts/{vpd}/receipts/{receipt}")),
    personal_data=(
        PersonalDataTable(
            REPORTED,
            "rows from LMS reports, stored only as a digest",
            "until the row no longer appears in the LMS report",
            by_idnumber(REPORTED),
        ),
        PersonalDataTable(
            LMS_ASSIGNMENTS,
            "the assignments last read from the LMS",
            KEPT_WHILE_CURRENT,
            by_lms_account(LMS_ASSIGNMENTS),
        ),
        PersonalDataTable(
            MOODLE_COMPLETIONS,
            "course completions read from Moodle",
            KEPT_INDEFINITELY,
            by_idnumber(MOODLE_COMPLETIONS),
        ),
    ),
)
