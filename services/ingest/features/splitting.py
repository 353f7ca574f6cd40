"""Publishes the records of each admitted file, and accounts for every line."""

from functools import partial
from typing import Final

from services.ingest import backlogs
from services.ingest.features.lms_feeds import build_pollers
from services.ingest.features.resources import build_archive, build_sources
from shared.platform.features.declaration import Feature
from shared.platform.service.component import BackgroundTask, Context, Parts, Phase


def _build_parts(context: Context) -> Parts:
    from services.ingest import event_handler
    from services.ingest.handlers import QUEUE, FileAccountant
    from services.ingest.republish import PUBLISHERS
    from services.ingest.splitting import dead_letter_rebuilder
    from shared.messaging.consumer import Consumer

    work = context.work
    archive = context.share(build_archive)
    rebuilder = dead_letter_rebuilder.DeadLetterRebuilder(work.ledger, context.share(build_sources), archive.path)
    pollers = context.share(build_pollers)
    on_events = partial(event_handler.on_events, work, is_embedded=context.embedded, pollers=pollers)
    return Parts(
        consumers=(
            Consumer(context.broker, QUEUE, FileAccountant(work).on_outcomes, work.dead_letter, lanes=context.lanes),
            Consumer(context.broker, event_handler.QUEUE, on_events, work.dead_letter),
        ),
        jobs=_build_tasks(context),
        publishers=PUBLISHERS | {dead_letter_rebuilder.PART: rebuilder},
        progress=(partial(_read_progress, context),),
    )


def _build_tasks(context: Context) -> tuple[BackgroundTask, ...]:
    from services.ingest.splitting import leases, stalled
    from services.ingest.splitting.resender import OutstandingResender
    from services.ingest.splitting.splitter import FileSplitter

    sources = context.share(build_sources)
    archive = context.share(build_archive)
    splitter = FileSplitter(context.work, context.broker, sources, archive.path, context.claim_seconds)
    monitor = stalled.StalledFileMonitor(context.work, context.broker)
    resender = OutstandingResender(splitter, context.reader, [trust.vpd for trust in context.config.trusts])
    tasks = [
        BackgroundTask(
            "split", splitter.run, lambda: splitter.waiting, prompt=True, gives_way=True, when=leases.HAS_CLAIMABLE
        ),
        BackgroundTask(stalled.JOB, monitor.run, when=stalled.HAS_STALLED),
        BackgroundTask("start-over", resender.recover, phase=Phase.RECOVER, when=leases.HAS_STARTED),
    ]
    if context.embedded:
        tasks.append(
            BackgroundTask("resend", resender.run, phase=Phase.RESEND, gives_way=True, when=leases.HAS_STARTED)
        )
    return tuple(tasks)


async def _read_progress(context: Context) -> list[tuple[str, str, int, int]]:
    from services.ingest import store

    rows = []
    for trust in context.config.trusts:
        async with context.reader.trust(trust.vpd) as connection:
            files = await store.list_all(connection, trust.vpd)
        started = [file for file in files if file["accounted"]]
        rows += [(trust.vpd, file["name"], sum(file["accounted"].values()), file["records"]) for file in started]
    return rows


FEATURE: Final = Feature(build_parts=_build_parts, backlogs=(backlogs.BEING_APPLIED,))
