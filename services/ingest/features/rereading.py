"""Corrects what an earlier profile misread, and reports the record types that the present one does not know."""

from __future__ import annotations

from functools import cache, partial
from typing import TYPE_CHECKING, Final

from services.ingest.features.resources import build_archive, list_profile_digests, load_usable_profiles
from services.ingest.features.to_esr import build_requester
from services.ingest.rereading import issues, store
from shared.contracts.attention.issues import IssueKind
from shared.platform.features.declaration import Feature, IssueQuery
from shared.platform.service.component import BackgroundTask, Context, Parts, Phase

if TYPE_CHECKING:
    from fastapi import APIRouter

    from services.ingest.rereading.rereader import ArchiveRereader


def _build_rereader(context: Context) -> ArchiveRereader:
    from services.ingest.rereading.rereader import ArchiveRereader
    from shared.platform.service.peers import create_peer_client

    get_client = cache(partial(create_peer_client, context))
    return ArchiveRereader(context.work, context.share(build_archive), get_client, context.share(build_requester))


async def _reread(context: Context, vpd: str) -> bool:

    profile = context.share(load_usable_profiles)[vpd]
    return await context.share(_build_rereader).reread(vpd, profile)


async def _read_progress(context: Context) -> list[tuple[str, str, int, int]]:
    rows = []
    for vpd in context.share(list_profile_digests):
        async with context.reader.trust(vpd) as connection:
            state = await store.load_state(connection, vpd)
        if state and state.stage:
            rows.append((vpd, state.stage, state.done, state.total))
    return rows


def _build_parts(context: Context) -> Parts:
    from services.ingest.rereading.task import RereadingTask

    profiles = context.share(list_profile_digests)
    task = RereadingTask(context.work, profiles, partial(_reread, context))
    is_due = store.build_due_condition(profiles)
    return Parts(
        jobs=(
            BackgroundTask("reread", task.run, lambda: task.waiting, phase=Phase.REREAD, when=is_due),
            BackgroundTask("reread-claims", task.recover, phase=Phase.RECOVER, when=store.HAS_CLAIMS),
        ),
        progress=(partial(_read_progress, context),),
    )


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.ingest.rereading.api import add_rereading_routes

    add_rereading_routes(router, context.reader, context.work, context.share(list_profile_digests))


FEATURE: Final = Feature(
    build_parts=_build_parts,
    issues=(
        IssueQuery(IssueKind.RECORD_TYPE_UNKNOWN, issues.UNKNOWN_RECORD_TYPES),
        IssueQuery(IssueKind.FULL_FILE_NEEDED, issues.FULL_FILE_NEEDED),
    ),
    add_routes=_add_routes,
)
