"""Uploads outgoing files to the trusts' servers, and deletes them when their retention ends."""

from typing import Final

from shared.config import TrustConfig
from shared.platform.features.declaration import Feature, NightlyStep
from shared.platform.progress.model import Direction
from shared.platform.scheduler.schedule import Step
from shared.platform.scheduler.tasks import ScheduledTask
from shared.platform.service.component import BackgroundTask, Context, Parts


def _build_parts(context: Context) -> Parts:
    from services.outbound.delivery import JOB, FileDeliverer

    deliverer = FileDeliverer(context.work, context.config, context.files)
    directions = {"esr": Direction.TO_ESR, "lms": Direction.TO_LMS}
    task = BackgroundTask(JOB, deliverer.run, lambda: deliverer.waiting, direction=directions)
    return Parts(jobs=(task,), reloadables={JOB: deliverer})


def _schedule_purge(_: TrustConfig) -> Step:
    return Step("purge-sent", "03:00")


def _build_purge(context: Context) -> ScheduledTask:
    from services.outbound import scheduled_tasks

    return scheduled_tasks.build_purge_task(context.work, context.config.trusts, context.files)


FEATURE: Final = Feature(build_parts=_build_parts, steps=(NightlyStep(_schedule_purge, _build_purge),))
