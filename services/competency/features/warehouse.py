"""Supplies the requirements, the training and the closed months of a trust's tables."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from services.competency.schema import MONTH_ROWS
from shared.platform.features.declaration import Feature
from shared.platform.service.component import Context
from shared.platform.subject_access import KEPT_INDEFINITELY, PersonalDataTable, by_person
from shared.warehouse.packing import unpack_stored

if TYPE_CHECKING:
    from fastapi import APIRouter


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.competency.reporting.warehouse.api import add_source_routes

    add_source_routes(router, context)


FEATURE: Final = Feature(
    add_routes=_add_routes,
    personal_data=(
        PersonalDataTable(
            MONTH_ROWS,
            "posts and required training at the end of each closed month",
            KEPT_INDEFINITELY,
            by_person(MONTH_ROWS),
            excluded_columns=("stamp",),
            read_row=unpack_stored,
        ),
    ),
)
