"""People's accounts and jobs in the LMS, and their matching to accounts that were already there."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from services.outbound.store import schema
from services.outbound.store.personal_data import declare_by_person
from services.outbound.store.reports import cause_store, report_store
from services.outbound.store.to_lms.site_store import is_import_state
from shared.common.json_types import Json
from shared.platform.features.declaration import Feature, StatusPart, StatusRequest
from shared.platform.service.component import Context
from shared.platform.subject_access import (
    KEPT_INDEFINITELY,
    KEPT_WHILE_CURRENT,
    PersonalDataTable,
)

if TYPE_CHECKING:
    from fastapi import APIRouter


async def _count_warnings(request: StatusRequest) -> Json:
    return {"account_warnings": await report_store.count_account_warnings(request.connection, request.vpd)}


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.outbound.api.accounts import make_people_router
    from services.outbound.api.matches import make_match_router, make_merger_router

    router.routes += make_match_router(context.work, context.reader, context.config).routes
    router.routes += make_people_router(context.work, context.reader, context.config).routes
    router.routes += make_merger_router(context.work, context.reader, context.config).routes


FEATURE: Final = Feature(
    issues=cause_store.ACCOUNTS,
    status=(StatusPart(_count_warnings, report_store.HAS_ACCOUNT_WARNINGS, {"account_warnings": {}}),),
    add_routes=_add_routes,
    personal_data=(
        declare_by_person(
            schema.ACCOUNTS, "the person's LMS account, as it should be and as it currently is", KEPT_WHILE_CURRENT
        ),
        declare_by_person(
            schema.EARLIER_VALUES, "LMS values that the bridge overwrote", KEPT_INDEFINITELY, excluded=("value",)
        ),
        # The candidates are other LMS accounts, which may belong to other people.
        declare_by_person(
            schema.MATCHES,
            "how the person's account was matched",
            KEPT_INDEFINITELY,
            excluded=("candidates", "evidence", "excluded"),
        ),
        declare_by_person(
            schema.UNMATCHED_ACCOUNTS,
            "LMS accounts that may have been the person's",
            KEPT_WHILE_CURRENT,
            excluded=("account",),
        ),
        PersonalDataTable(
            schema.SITE_MEMORY,
            "when the person's row for Totara's HR Import last changed, and a digest of it",
            KEPT_WHILE_CURRENT,
            is_import_state,
        ),
    ),
)
