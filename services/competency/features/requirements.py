"""Who needs which training, and who is exempt."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from services.competency.features.translation import build_handlers
from services.competency.reporting import issue_store
from services.competency.reporting.lms_assignments.attention import find_unread
from services.competency.reporting.lms_assignments.store import HISTORY_DAYS
from services.competency.schema import EXEMPTIONS, LMS_ASSIGNMENTS
from shared.platform.features.declaration import Feature, IssueCheck
from shared.platform.service.component import BackgroundTask, Context, Parts, Phase
from shared.platform.subject_access import KEPT_INDEFINITELY, PersonalDataTable, by_lms_account, by_person

if TYPE_CHECKING:
    from fastapi import APIRouter


def _build_parts(context: Context) -> Parts:
    from services.competency.reporting.requirement_changes.watcher import RequirementWatcher

    watcher = RequirementWatcher(context.work, context.config)
    task = BackgroundTask("requirements", watcher.run, seldom=True, phase=Phase.DEADLINES, when=watcher.get_condition)
    return Parts(jobs=(task,))


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.competency.reporting.exemptions.api import add_exemption_routes
    from services.competency.reporting.requirement_editing.api import add_requirement_routes

    add_requirement_routes(router, context.reader, context.share(build_handlers).requirement_commands)
    add_exemption_routes(router, context)


FEATURE: Final = Feature(
    build_parts=_build_parts,
    issues=(issue_store.REQUIREMENTS_DRAFT, issue_store.REQUIREMENT_FINDINGS, IssueCheck(find_unread)),
    add_routes=_add_routes,
    typed_text=(EXEMPTIONS.c.reason,),
    personal_data=(
        PersonalDataTable(
            LMS_ASSIGNMENTS,
            "the training that the LMS has assigned to the person",
            f"while it is current, and for {HISTORY_DAYS} days after that",
            by_lms_account(LMS_ASSIGNMENTS),
        ),
        PersonalDataTable(
            EXEMPTIONS,
            "exemptions from required training, with their reasons",
            KEPT_INDEFINITELY,
            by_person(EXEMPTIONS),
        ),
    ),
)
