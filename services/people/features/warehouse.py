"""Supplies the people of a trust's tables."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from shared.platform.features.declaration import Feature
from shared.platform.service.component import Context

if TYPE_CHECKING:
    from fastapi import APIRouter


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.people.warehouse import add_source_routes

    add_source_routes(router, context.reader)


FEATURE: Final = Feature(add_routes=_add_routes)
