"""Writes the LMS's training into completion files for ESR."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from services.outbound.store import schema
from services.outbound.store.personal_data import declare_by_person
from services.outbound.store.reports import backlogs, cause_store
from shared.config import TrustConfig
from shared.config.trust_profiles import load_profiles, load_trust_profile
from shared.platform.features.declaration import Feature, NightlyStep
from shared.platform.progress.model import Direction
from shared.platform.scheduler.schedule import Step
from shared.platform.scheduler.tasks import ScheduledTask
from shared.platform.service.component import BackgroundTask, Context, Parts, Phase
from shared.platform.subject_access import KEPT_INDEFINITELY, KEPT_WHILE_CURRENT

if TYPE_CHECKING:
    from fastapi import APIRouter

    from services.outbound.to_esr.completions import CompletionFileService


def _build_files(context: Context) -> CompletionFileService:
    from services.outbound.to_esr.completions import CompletionFileService

    trusts = context.config.trusts
    return CompletionFileService(context.work, trusts, load_profiles(trusts), context.files)


def _build_parts(context: Context) -> Parts:
    from services.outbound.to_esr.delivery import PUBLISHERS

    files = context.share(_build_files)
    return Parts(
        jobs=(
            BackgroundTask(
                "completion-files",
                files.deliver,
                lambda: files.waiting,
                direction=Direction.TO_ESR,
                when=files.get_delivery_condition,
            ),
            BackgroundTask(
                "write-completion-files", files.write_all, phase=Phase.SEND_EARLY, when=files.get_write_condition
            ),
        ),
        publishers=PUBLISHERS,
    )


def schedule_cut_off(trust: TrustConfig) -> Step | None:
    """Return the schedule of the completion file, or None if the trust's profile has no such file."""
    if not load_trust_profile(trust.profile, trust.vpd).completion_kind:
        return None
    return Step("completion-file", trust.completions.cut_off)


def _build_cut_off(context: Context) -> ScheduledTask:
    from services.outbound import scheduled_tasks
    from services.outbound.to_esr.cut_off_wait import CutOffWait

    wait = None if context.embedded else CutOffWait(context.work, context.config.trusts)  # a folder's run reads first
    return scheduled_tasks.build_completion_task(context.share(_build_files), wait)


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.outbound.api.completions import make_router

    router.routes += make_router(context.reader, context.config, context.share(_build_files), context.work).routes


FEATURE: Final = Feature(
    build_parts=_build_parts,
    steps=(NightlyStep(schedule_cut_off, _build_cut_off),),
    issues=(cause_store.COMPLETIONS, cause_store.WORKLIST),
    backlogs=(backlogs.UNSENT_FILES,),
    add_routes=_add_routes,
    personal_data=(
        declare_by_person(schema.COMPLETIONS, "training to be reported to ESR", KEPT_WHILE_CURRENT),
        declare_by_person(schema.ITEMS, "each record sent to ESR, exactly as sent", KEPT_INDEFINITELY),
        declare_by_person(schema.MIRRORS, "completions that ESR already has from another source", KEPT_INDEFINITELY),
        declare_by_person(
            schema.ESR_RECORDS, "ESR's records of the competences that were sent to it", KEPT_INDEFINITELY
        ),
    ),
)
