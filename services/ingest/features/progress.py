"""Tells the other services how far each trust's sources have been read and applied."""

from typing import Final

from services.ingest.features.arrival import build_unread_checks
from services.ingest.features.lms_feeds import build_pollers
from services.ingest.features.resources import build_policies, build_reingester
from shared.platform.features.declaration import Feature
from shared.platform.service.component import BackgroundTask, Context, Parts, Phase


def _build_parts(context: Context) -> Parts:
    from services.ingest.arrival import unread
    from services.ingest.progress.reporter import JOB as MARKS_JOB
    from services.ingest.progress.reporter import MarkReporter

    checks = context.share(build_unread_checks)
    has_unread = checks.get("esr")
    policies = context.share(build_policies)
    applied = MarkReporter(context.work, context.config.trusts, policies, context.share(build_pollers), has_unread)
    if has_unread is None:  # a folder's run, which reports when it has read everything
        task = BackgroundTask(
            MARKS_JOB, applied.report_all, phase=Phase.ANNOUNCE, gives_way=True, when=applied.get_change_condition
        )
        return Parts(jobs=(task,))
    read = unread.FilesReadReporter(context.work, context.config.trusts, tuple(checks.values()))
    reingester = context.share(build_reingester)
    return Parts(
        jobs=(
            BackgroundTask(unread.JOB, reingester.precede(read.run)),
            BackgroundTask(MARKS_JOB, reingester.precede(applied.run), seldom=True, when=applied.get_condition),
        )
    )


FEATURE: Final = Feature(build_parts=_build_parts)
