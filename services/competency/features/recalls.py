"""Recalls false training from ESR and the LMS."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from services.competency.features.translation import build_handlers
from services.competency.schema import RECALLED_RECORDS
from services.competency.training import issue_store
from shared.contracts.attention.issues import IssueKind
from shared.platform.features.declaration import Feature
from shared.platform.service.component import Context
from shared.platform.subject_access import KEPT_INDEFINITELY, PersonalDataTable, by_person
from shared.platform.task_causes import TaskQuery

if TYPE_CHECKING:
    from fastapi import APIRouter


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.competency.reporting.month_closing.store.open_months import recount_since
    from services.competency.training.recalls.api import make_recall_router
    from shared.platform.service.peers import create_peer_client

    deriver, client = context.share(build_handlers).deriver, context.share(create_peer_client)
    router.include_router(make_recall_router(context, deriver, client, recount_since))


FEATURE: Final = Feature(
    issues=(
        TaskQuery(IssueKind.RECALL_WAITING, issue_store.RECALL_WAITING),
        TaskQuery(IssueKind.RECALL_ORIGINS, issue_store.RECALL_ORIGINS),
        TaskQuery(IssueKind.UNEXPLAINED_IN_ESR, issue_store.UNEXPLAINED_IN_ESR),
    ),
    add_routes=_add_routes,
    personal_data=(
        PersonalDataTable(
            RECALLED_RECORDS, "training that was selected for a recall", KEPT_INDEFINITELY, by_person(RECALLED_RECORDS)
        ),
    ),
)
