"""Entry point of the ``ingest`` service (``python -m services.ingest.main``)."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import TYPE_CHECKING, Final

from services.ingest import attention, erasure, erasure_record, event_handler, metrics, reingest, scheduled_tasks, store
from services.ingest.arrival import archive_recovery, inbox_scanner, unread
from services.ingest.arrival.archive import Archive, ArchivePurger
from services.ingest.arrival.archive_recovery import ArchiveRecovery
from services.ingest.arrival.calendar_monitor import CalendarMonitor
from services.ingest.arrival.collector import JOB, FileCollector
from services.ingest.arrival.inbox_purge import InboxPurger
from services.ingest.arrival.inbox_scanner import InboxScanner
from services.ingest.arrival.used_folders import UsedFolders
from services.ingest.backlogs import BACKLOGS
from services.ingest.checking.admission import AdmissionController, build_policy, build_post_policy
from services.ingest.esr.files import EsrFileSource
from services.ingest.fair_share import FileSlots
from services.ingest.handlers import QUEUE, FileAccountant
from services.ingest.lms.assignment_store import DatabaseAssignmentStore
from services.ingest.lms.files import LmsFileSource
from services.ingest.lms.readers import FeedPoller
from services.ingest.non_staff.files import NonStaffFileSource
from services.ingest.posts.admission import PostAdmission
from services.ingest.posts.sources import build_post_source
from services.ingest.progress.reporter import JOB as MARKS_JOB
from services.ingest.progress.reporter import MarkReporter
from services.ingest.republish import PUBLISHERS
from services.ingest.schema import METADATA
from services.ingest.source import FileSource
from services.ingest.splitting import dead_letter_rebuilder, leases, stalled
from services.ingest.splitting.splitter import FileSplitter
from services.ingest.subject_access import PERSONAL_DATA
from services.ingest.to_esr import full_file_requests
from services.ingest.to_esr.confirmation_writer import ConfirmationWriter
from services.ingest.to_esr.full_file_requests import FullFileRequester
from services.ingest.to_esr.store import HAS_UNCONFIRMED
from shared.config.shared_sites import list_neighbours
from shared.config.trust_profiles import load_profiles
from shared.lms.files.profile import completions_profile
from shared.lms.registry import list_feeds
from shared.messaging.consumer import Consumer
from shared.platform.erasure.eraser import JOB as ERASE_JOB
from shared.platform.erasure.eraser import Eraser
from shared.platform.progress.model import Direction
from shared.platform.republish.republisher import JOB as REPUBLISH_JOB
from shared.platform.republish.republisher import StateRepublisher
from shared.platform.scheduler import runner
from shared.platform.scheduler.runner import Scheduler
from shared.platform.service.component import BackgroundTask, Component, Context

if TYPE_CHECKING:
    from fastapi import APIRouter

NAME = "ingest"

SENDER_ROUTES: Final = frozenset(
    {
        ("POST", "/v1/trusts/{vpd}/completions"),
        ("POST", "/v1/trusts/{vpd}/non-staff"),
        ("GET", "/v1/trusts/{vpd}/receipts/{receipt}"),
    }
)

INBOX_DIRECTIONS: Final = dict.fromkeys(inbox_scanner.INBOX_FOLDERS, Direction.TO_LMS) | {"lms": Direction.TO_ESR}

DOWNSTREAM_GRACE_SECONDS: Final = 30.0
"""Time for other services to consume a completed file's events, unless there is a large backlog."""


def build(context: Context) -> Component:
    """Build the service."""
    work, trusts = context.work, context.config.trusts
    archive = Archive(context.archive)
    profiles = {vpd: profile for vpd, profile in load_profiles(trusts).items() if profile.is_usable}
    readable = [trust for trust in trusts if trust.vpd in profiles]  # the files of the others wait
    sources: dict[tuple[str, str], FileSource] = {}
    for trust in readable:
        sources[trust.vpd, "esr"] = EsrFileSource(profiles[trust.vpd])
        file_profiles = {name: completions_profile(profile) for name, profile in trust.lms.file_profiles.items()}
        sources[trust.vpd, "lms"] = LmsFileSource(
            completions_profile(trust.lms.completions_profile),
            trust.vpd,
            file_profiles,
            list_neighbours(context.config, trust),
        )
        sources[trust.vpd, "trust"] = NonStaffFileSource(work.clock)
        sources[trust.vpd, "posts"] = build_post_source(trust, profiles[trust.vpd])
    pollers = _build_pollers(context, archive)
    slots = FileSlots()
    scanner = InboxScanner(
        work,
        sources,
        context.files,
        archive,
        context.settle_seconds,
        slots,
        lists_always=context.embedded,
        used_folders=UsedFolders(context.files, context.archive, trusts),
    )
    collector = FileCollector(work, context.config, context.files, context.settle_seconds, scanner.would_overwrite)
    recovery = ArchiveRecovery(work, sources, context.files, archive)
    reingester = reingest.ArchiveReingester(work, [trust.vpd for trust in trusts], context.files, archive)
    requests = FullFileRequester(work, profiles, context.files)
    policies = {trust.vpd: build_policy(trust.calendar, profiles[trust.vpd]) for trust in readable}
    bundles = not context.every_record
    posts = PostAdmission(sources, {trust.vpd: build_post_policy(trust) for trust in readable}, archive.path)
    admission = AdmissionController(
        work, sources, policies, archive.path, requests.on_window_gap, bundles=bundles, slots=slots, posts=posts
    )
    splitter = FileSplitter(work, context.broker, sources, archive.path, context.claim_seconds)
    accountant = FileAccountant(work)
    recorder = erasure_record.ErasureRecorder(work, [trust.vpd for trust in trusts], (context.archive, context.files))
    eraser = Eraser(work, PERSONAL_DATA, recorder.erase_people)
    grace_seconds = 0.0 if context.embedded else DOWNSTREAM_GRACE_SECONDS  # an embedded run ends as soon as it is idle
    confirmation_writer = ConfirmationWriter(work, profiles, context.files, archive.path, grace_seconds)
    should_wait = unread.UnreadFiles(work, (collector.has_unread, scanner.has_unread)).should_wait
    reporter = unread.FilesReadReporter(work, trusts, should_wait)
    # An embedded run postpones the check itself, and must not wait for a stuck file.
    has_unread = None if context.embedded else should_wait
    marks = MarkReporter(work, policies, pollers, has_unread)
    reports = [
        BackgroundTask(unread.JOB, reingester.precede(reporter.run)),
        BackgroundTask(MARKS_JOB, reingester.precede(marks.run), seldom=True, when=marks.get_condition),
    ]
    calendar_monitor = CalendarMonitor(work, trusts, lambda: scanner.ingested_count, has_unread)
    purgers = ArchivePurger(work, trusts, archive), InboxPurger(work, trusts, context.files)
    scheduler = Scheduler(work, trusts, scheduled_tasks.build_tasks(calendar_monitor, *purgers), METADATA)

    async def start_over() -> int:
        await splitter.start_over()
        return 0

    rebuilder = dead_letter_rebuilder.DeadLetterRebuilder(work.ledger, sources, archive.path)
    republisher = StateRepublisher(
        work, context.broker, trusts, PUBLISHERS | {dead_letter_rebuilder.PART: rebuilder}, METADATA
    )
    return Component(
        name=NAME,
        work=work,
        consumers=(
            Consumer(context.broker, QUEUE, accountant.on_outcomes, work.dead_letter, lanes=context.lanes),
            Consumer(context.broker, event_handler.QUEUE, partial(event_handler.on_events, work), work.dead_letter),
        ),
        jobs=(
            BackgroundTask(JOB, collector.run, lambda: collector.waiting, direction=INBOX_DIRECTIONS),
            *(
                BackgroundTask(poller.name, poller.run, poller.get_waiting, direction=Direction.TO_ESR)
                for poller in pollers
            ),
            BackgroundTask(
                inbox_scanner.JOB, reingester.precede(scanner.run), lambda: scanner.waiting, direction=INBOX_DIRECTIONS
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
            BackgroundTask("judge", reingester.precede(admission.run), prompt=True, when=store.HAS_UNDECIDED),
            BackgroundTask("split", splitter.run, prompt=True, when=leases.HAS_CLAIMABLE),
            BackgroundTask(stalled.JOB, stalled.StalledFileMonitor(work, context.broker).run, when=stalled.HAS_STALLED),
            BackgroundTask(
                "answers",
                confirmation_writer.run,
                lambda: confirmation_writer.waiting,
                direction=Direction.TO_ESR,
                prompt=True,
                checks_deadlines=True,  # a parked line counts as failed, but its person may be on the way
                when=HAS_UNCONFIRMED,
            ),
            BackgroundTask(
                "requests",
                requests.deliver,
                lambda: requests.waiting,
                direction=Direction.TO_ESR,
                when=full_file_requests.HAS_UNDELIVERED,
            ),
            BackgroundTask("calendar", reingester.precede(calendar_monitor.run), checks_deadlines=True),
            *([] if context.embedded else reports),
            BackgroundTask(
                runner.JOB,
                scheduler.run,
                lambda: scheduler.waiting,
                has_own_issue=True,
                checks_deadlines=True,
                when=scheduler.get_condition,
            ),
            BackgroundTask(REPUBLISH_JOB, republisher.run, when=republisher.get_condition),
            BackgroundTask(
                erasure_record.JOB,
                reingester.precede(recorder.run),
                lambda: recorder.waiting,
                seldom=True,
                when=recorder.get_condition,
            ),
            BackgroundTask(ERASE_JOB, eraser.run, when=eraser.has_tasks),
        ),
        nights=scheduler,
        retelling=republisher,
        on_demand=(BackgroundTask("start-over", start_over, when=leases.HAS_STARTED),),
        when_idle=(BackgroundTask(MARKS_JOB, marks.report_all, when=marks.get_change_condition),),
        feed_resets=tuple(poller.make_due for poller in pollers),
        reloadables={JOB: collector, **{poller.name: poller for poller in pollers}},
        attention=attention.find_issues,
        backlogs=BACKLOGS,
        figures=metrics.read_metrics,
        build_router=partial(_build_router, context, sources, requests, archive, has_unread),
        sender_routes=SENDER_ROUTES,
    )


def _build_pollers(context: Context, archive: Archive) -> list[FeedPoller]:
    work, trusts = context.work, context.config.trusts
    is_upgraded = not context.config.upgrade.find_lacking("0.4.0")
    stores = {
        trust.vpd: DatabaseAssignmentStore(work, trust.vpd, list_neighbours(context.config, trust))
        for trust in trusts
        if is_upgraded  # an earlier competency service would drop the events
    }
    return [
        FeedPoller(work, trusts, archive.path, feed, reads_basis=is_upgraded, assignment_stores=stores)
        for feed in list_feeds()
    ]


def _build_router(
    context: Context,
    sources: Mapping[tuple[str, str], FileSource],
    requests: FullFileRequester,
    archive: Archive,
    has_unread: unread.UnreadCheck | None,
) -> APIRouter:
    from services.ingest.api import make_router
    from services.ingest.arrival.feed_days_api import make_feed_days_router
    from services.ingest.connection_checks import check_connections
    from services.ingest.lms.api import add_completion_routes
    from services.ingest.non_staff.api import add_non_staff_route
    from services.ingest.posts.api import add_staff_list_routes
    from services.ingest.upload import add_upload_route
    from shared.platform.connection_checks import make_connections_router
    from shared.platform.erasure.api import add_erasure_route
    from shared.platform.service.routing import join_routers
    from shared.platform.subject_access_api import add_export_route

    router = make_router(context.reader, context.work, requests, archive.path)
    add_completion_routes(router, context, archive.path)
    add_non_staff_route(router, context, archive.path)
    add_staff_list_routes(router, context, archive.path)
    add_upload_route(router, sources, context.work, archive.path)
    add_erasure_route(router, context.reader, PERSONAL_DATA, partial(erasure.inspect, context.config))
    return join_routers(
        add_export_route(router, NAME, context.reader, PERSONAL_DATA),
        make_feed_days_router(context, has_unread),
        make_connections_router(context.config, partial(check_connections, context.files, context.archive)),
    )


if __name__ == "__main__":
    from shared.platform.service.runtime import serve

    serve(NAME, build)
