"""Collects files from the trusts' servers and inboxes, and keeps them in the archive."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from functools import partial
from typing import TYPE_CHECKING, Final

from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest import issue_store
from services.ingest.features.resources import build_archive, build_reingester, build_slots, build_sources
from shared.common.inboxes import INBOX_FOLDERS
from shared.config import TrustConfig
from shared.config.trust_profiles import load_profiles
from shared.contracts.attention.issues import Issue, IssueKind
from shared.platform.features.declaration import Feature, IssueCheck, IssueQuery, NightlyStep
from shared.platform.progress.model import Direction
from shared.platform.scheduler.schedule import Step
from shared.platform.scheduler.tasks import ScheduledTask, StepRun
from shared.platform.service.component import BackgroundTask, Context, Parts

if TYPE_CHECKING:
    from fastapi import APIRouter

    from services.ingest.arrival import unread
    from services.ingest.arrival.collector import FileCollector
    from services.ingest.arrival.inbox_scanner import InboxScanner


def build_scanner(context: Context) -> InboxScanner:
    """Build what finds new files in the inboxes."""
    from services.ingest.arrival.inbox_scanner import InboxScanner
    from services.ingest.arrival.used_folders import UsedFolders

    return InboxScanner(
        context.work,
        context.share(build_sources),
        context.files,
        context.share(build_archive),
        context.settle_seconds,
        context.share(build_slots),
        lists_always=context.embedded,
        used_folders=UsedFolders(context.files, context.archive, context.config.trusts),
    )


def build_unread_checks(context: Context) -> dict[str, unread.UnreadCheck]:
    """Return the check for each origin. A folder's run has none: it reads first, and must not wait for a stuck file."""
    from services.ingest.arrival import unread

    if context.embedded:
        return {}
    folders = (context.share(_build_collector).has_unread, context.share(build_scanner).has_unread)
    return {origin: unread.UnreadFiles(context.work, origin, folders).should_wait for origin in unread.ORIGINS}


def _build_collector(context: Context) -> FileCollector:
    from services.ingest.arrival.collector import FileCollector

    scanner = context.share(build_scanner)
    return FileCollector(context.work, context.config, context.files, context.settle_seconds, scanner.would_overwrite)


def _build_parts(context: Context) -> Parts:
    from services.ingest import reingest
    from services.ingest.arrival import archive_recovery, inbox_scanner, unread
    from services.ingest.arrival.collector import JOB

    collector = context.share(_build_collector)
    scanner = context.share(build_scanner)
    reingester = context.share(build_reingester)
    recovery = archive_recovery.ArchiveRecovery(
        context.work, context.share(build_sources), context.files, context.share(build_archive)
    )
    directions = dict.fromkeys(INBOX_FOLDERS, Direction.TO_LMS) | {"lms": Direction.TO_ESR}
    vpds = [trust.vpd for trust in context.config.trusts]
    return Parts(
        jobs=(
            BackgroundTask(JOB, collector.run, lambda: collector.waiting, direction=directions),
            BackgroundTask(
                inbox_scanner.JOB, reingester.precede(scanner.run), lambda: scanner.waiting, direction=directions
            ),
            BackgroundTask(reingest.JOB, reingester.run, lambda: reingester.waiting, seldom=True),
            BackgroundTask(
                archive_recovery.JOB,
                recovery.run,
                lambda: recovery.waiting,
                has_own_issue=True,
                seldom=True,
                when=archive_recovery.HAS_NEEDED,
            ),
        ),
        reloadables={JOB: collector},
        waiting_input=tuple(unread.build_unapplied_condition(vpds, origin) for origin in unread.ORIGINS),
    )


def _schedule_purge(_: TrustConfig) -> Step:
    return Step("purge", "03:00")


def _build_purge(context: Context) -> ScheduledTask:
    from services.ingest.arrival.archive import ArchivePurger
    from services.ingest.arrival.inbox_purge import InboxPurger

    archive = ArchivePurger(context.work, context.config.trusts, context.share(build_archive))
    inboxes = InboxPurger(context.work, context.config.trusts, context.files, context.share(build_sources).keys())

    async def purge(night: StepRun) -> dict[str, int]:
        return {"files": await archive.purge_trust(night.vpd), "originals": await inboxes.purge_trust(night.vpd)}

    return ScheduledTask(purge)


async def _find_incomplete_profiles(
    connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime
) -> list[Issue]:
    profiles = load_profiles(trusts)
    return [Issue(vpd, IssueKind.PROFILE_INCOMPLETE, len(profile.gaps)) for vpd, profile in profiles.items()]


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.ingest.connection_checks import check_connections
    from services.ingest.upload import add_upload_route
    from shared.platform.connection_checks import make_connections_router

    add_upload_route(router, context.share(build_sources), context.work, context.share(build_archive).path)
    check = partial(check_connections, context.files, context.archive)
    router.routes += make_connections_router(context.config, check).routes


FEATURE: Final = Feature(
    build_parts=_build_parts,
    steps=(NightlyStep(_schedule_purge, _build_purge),),
    issues=(IssueQuery(IssueKind.FILE_LOST, issue_store.FILE_LOST), IssueCheck(_find_incomplete_profiles)),
    add_routes=_add_routes,
)
