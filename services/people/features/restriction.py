"""Restricts the bridge to a part of a trust."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from services.people import issue_store
from services.people.features.records import build_commands
from shared.contracts.attention.issues import IssueKind
from shared.platform.features.declaration import Feature, IssueCheck, IssueQuery
from shared.platform.service.component import Context

if TYPE_CHECKING:
    from fastapi import APIRouter


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.people.api import add_restriction_routes

    add_restriction_routes(router, context.share(build_commands))


FEATURE: Final = Feature(
    issues=(
        IssueQuery(IssueKind.FULL_FILE_NEEDED, issue_store.FULL_FILE_NEEDED),
        IssueCheck(issue_store.find_unapplied_restrictions),
    ),
    add_routes=_add_routes,
)
