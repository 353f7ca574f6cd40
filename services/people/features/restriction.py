"""Restricts the bridge to a part of a trust."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from services.people import issue_store
from services.people.features.records import build_handlers
from shared.contracts.attention.issues import IssueKind
from shared.platform.features.declaration import Feature, IssueCheck, IssueQuery
from shared.platform.service.component import Context

if TYPE_CHECKING:
    from datetime import datetime

    from fastapi import APIRouter
    from sqlalchemy.ext.asyncio import AsyncConnection

    from shared.config import TrustConfig
    from shared.contracts.attention.tasks import TaskCause


async def _find_causes(connection: AsyncConnection, trust: TrustConfig, now: datetime) -> list[TaskCause]:
    from shared.contracts.attention.tasks import TaskCause
    from shared.contracts.lms.approvals import RESTRICTION

    issues = await issue_store.find_unapplied_restrictions(connection, [trust], now)
    page = f"approvals/holds/{RESTRICTION}"
    return [TaskCause(what=issue.what, number=issue.number, hold=RESTRICTION, page=page) for issue in issues]


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.people.api import add_restriction_routes
    from services.people.restriction_commands import RestrictionCommands
    from shared.platform.service.peers import create_peer_client

    deriver, client = context.share(build_handlers).deriver, context.share(create_peer_client)
    add_restriction_routes(router, RestrictionCommands(context.work, deriver, client))


FEATURE: Final = Feature(
    issues=(
        IssueQuery(IssueKind.FULL_FILE_NEEDED, issue_store.FULL_FILE_NEEDED),
        IssueCheck(issue_store.find_unapplied_restrictions),
    ),
    task_causes=(_find_causes,),
    add_routes=_add_routes,
)
