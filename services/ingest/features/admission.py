"""Checks each file, and applies, holds or quarantines it."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

from services.ingest import backlogs, issue_store
from services.ingest.checking import roster
from services.ingest.features.resources import (
    build_archive,
    build_policies,
    build_post_policies,
    build_reingester,
    build_slots,
    build_sources,
    list_profile_digests,
    load_usable_profiles,
)
from services.ingest.features.to_esr import build_requester
from services.ingest.schema import MENTIONS, ROSTER
from shared.common.json_types import Json
from shared.contracts.attention.issues import IssueKind
from shared.esr.faults import FileCode
from shared.platform.features.declaration import Feature, IssueQuery, StatusPart, StatusRequest
from shared.platform.service.component import BackgroundTask, Context, Parts
from shared.platform.subject_access import KEPT_INDEFINITELY, PersonalDataTable, by_person
from shared.platform.task_causes import TaskQuery

if TYPE_CHECKING:
    from fastapi import APIRouter


def _build_parts(context: Context) -> Parts:
    from services.ingest import metrics, store
    from services.ingest.checking.admission import AdmissionController
    from services.ingest.posts.admission import PostAdmission
    from services.ingest.rereading.admission import decide_corrections

    sources = context.share(build_sources)
    archive = context.share(build_archive)
    admission = AdmissionController(
        context.work,
        sources,
        context.share(build_policies),
        archive.path,
        context.share(build_requester).on_window_gap,
        bundles=not context.every_record,
        slots=context.share(build_slots),
        posts=PostAdmission(sources, context.share(build_post_policies), archive.path),
        decide_corrections=partial(decide_corrections, context.share(list_profile_digests)),
    )
    admit = context.share(build_reingester).precede(admission.run)
    return Parts(
        jobs=(
            BackgroundTask("judge", admit, lambda: admission.waiting, prompt=True, when=store.HAS_UNDECIDED),
            BackgroundTask("omissions", partial(_report_full_files, context), prompt=True, when=store.HAS_UNREPORTED),
        ),
        metrics=(metrics.read_metrics,),
    )


async def _report_full_files(context: Context) -> int:
    from services.ingest.checking.full_files import FullFileReporter

    policies = context.share(build_policies), context.share(build_post_policies)
    archive = context.share(build_archive)
    return await FullFileReporter(context.work, context.share(build_sources), *policies, archive.path).run()


async def _list_files(request: StatusRequest) -> Json:
    from services.ingest import store

    return {"files": await store.list_all(request.connection, request.vpd)}


async def _list_absent(request: StatusRequest) -> Json:
    return {"absent": await roster.list_absent(request.connection, request.vpd)}


def _explain_hold(code: str) -> dict[str, str]:
    return {"meaning": FileCode[code].meaning, "advice": FileCode[code].advice}


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.ingest.api import make_router
    from services.ingest.checking.roster_api import add_roster_routes
    from services.ingest.checking.sense_api import add_sense_routes
    from services.ingest.file_holds import add_hold_routes

    archive = context.share(build_archive)
    router.routes += make_router(context.reader, context.work, context.share(build_requester), archive.path).routes
    add_hold_routes(router, context.reader, context.work, archive.path)
    add_roster_routes(router, context.reader, context.share(build_policies))
    add_sense_routes(router, context.reader, archive, context.share(load_usable_profiles))


FEATURE: Final = Feature(
    build_parts=_build_parts,
    issues=(
        IssueQuery(IssueKind.FILE_HELD, issue_store.FILE_HELD),
        IssueQuery(IssueKind.FILE_QUARANTINED, issue_store.FILE_QUARANTINED, issue_store.collect_unrelated_kinds),
    ),
    task_causes=(TaskQuery(IssueKind.FILE_HELD, issue_store.HELD_FILE_TASKS, _explain_hold),),
    backlogs=(backlogs.NOT_STARTED,),
    status=(StatusPart(_list_files), StatusPart(_list_absent, roster.HAS_ABSENT, {"absent": []})),
    add_routes=_add_routes,
    personal_data=(
        PersonalDataTable(ROSTER, "the last ESR file that included the person", KEPT_INDEFINITELY, by_person(ROSTER)),
        PersonalDataTable(
            MENTIONS,
            "files that include the person and have not been accepted yet",
            "until the files are accepted",
            by_person(MENTIONS),
        ),
    ),
)
