"""Changes that wait for approval, and the plan of a go-live."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

from services.outbound.store import schema
from services.outbound.store.personal_data import declare_by_person
from services.outbound.store.reports import cause_store, issue_store, rejection_store, report_store
from shared.common.json_types import Json
from shared.platform.features.declaration import Feature, IssueCheck, StatusPart, StatusRequest
from shared.platform.service.component import Context
from shared.platform.subject_access import KEPT_WHILE_CURRENT

if TYPE_CHECKING:
    from fastapi import APIRouter


async def _count_questions(request: StatusRequest) -> Json:
    return {"operator": await report_store.count_pending_decisions(request.connection, request.vpd)}


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.outbound.api.effects import make_effects_router
    from services.outbound.api.holds import make_holds_router
    from services.outbound.api.limits import make_limits_router
    from services.outbound.api.plans import make_plan_router
    from shared.platform.service.routing import require_trust

    get_trust = partial(require_trust, context.config)
    router.routes += make_holds_router(context.work, get_trust).routes
    router.routes += make_effects_router(context.work, get_trust).routes
    router.routes += make_limits_router(context.work, get_trust).routes
    router.routes += make_plan_router(context.work, context.reader, get_trust).routes


FEATURE: Final = Feature(
    issues=(IssueCheck(issue_store.find_upcoming_holds), cause_store.HOLDS, rejection_store.TASKS),
    status=(StatusPart(_count_questions, report_store.HAS_QUESTIONS, {"operator": {"matches": 0, "suspensions": 0}}),),
    add_routes=_add_routes,
    personal_data=(
        declare_by_person(
            schema.PLAN_ITEMS, "changes that the latest go-live plan lists", KEPT_WHILE_CURRENT, excluded=("before",)
        ),
        declare_by_person(schema.HELD_CHANGES, "changes that wait for approval", KEPT_WHILE_CURRENT),
        declare_by_person(schema.COPY_STATUSES, "training that was held, rejected or never sent", KEPT_WHILE_CURRENT),
    ),
)
