"""A trust's own lists: of its staff's posts, and of people whom ESR does not have."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from services.ingest.features.resources import build_archive
from services.ingest.posts.attention import find_post_issues
from shared.platform.features.declaration import Feature, IssueCheck
from shared.platform.service.component import Context

if TYPE_CHECKING:
    from fastapi import APIRouter


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.ingest.non_staff.api import add_non_staff_route
    from services.ingest.posts.api import add_staff_list_routes

    archive = context.share(build_archive)
    add_non_staff_route(router, context, archive.path)
    add_staff_list_routes(router, context, archive.path)


FEATURE: Final = Feature(
    issues=(IssueCheck(find_post_issues),),
    add_routes=_add_routes,
    sender_routes=(("POST", "/v1/trusts/{vpd}/non-staff"),),
)
