"""Today's reports: compliance, a person's record, differences from the LMS and starters."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from sqlalchemy import ColumnElement

from services.competency.schema import HOLDINGS, STAFF
from shared.db.conditions import one_of
from shared.platform.features.declaration import Feature
from shared.platform.service.component import Context
from shared.platform.subject_access import KEPT_WHILE_CURRENT, DataSubject, PersonalDataTable, by_person

if TYPE_CHECKING:
    from fastapi import APIRouter


def _matches_person(who: DataSubject) -> ColumnElement[bool]:
    return (one_of(STAFF.c.person_id, who.person_ids)) | (one_of(STAFF.c.human, who.person_ids))


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.competency.reporting.compliance.api import add_compliance_routes
    from services.competency.reporting.lms_differences.api import add_comparison_route
    from services.competency.reporting.starters.api import add_starter_routes
    from services.competency.reporting.training_record.api import add_training_record_route

    add_compliance_routes(router, context.reader, context.config, context.clock)
    add_training_record_route(router, context.reader, context.config, context.clock)
    add_comparison_route(router, context.reader, context.config, context.clock)
    add_starter_routes(router, context.reader, context.config, context.clock)


FEATURE: Final = Feature(
    add_routes=_add_routes,
    personal_data=(
        PersonalDataTable(
            STAFF, "details that determine which training the person needs", KEPT_WHILE_CURRENT, _matches_person
        ),
        PersonalDataTable(
            HOLDINGS, "the person's achievements and their expiry dates", KEPT_WHILE_CURRENT, by_person(HOLDINGS)
        ),
    ),
)
