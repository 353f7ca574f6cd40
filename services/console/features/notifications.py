"""Lists all services' issues and tasks, and tells people about them."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from typing import TYPE_CHECKING, Final

from sqlalchemy.ext.asyncio import AsyncConnection

from shared.config import TrustConfig
from shared.contracts.attention.issues import Issue
from shared.db.conditions import has_rows
from shared.platform.features.declaration import Feature, IssueCheck
from shared.platform.service.component import BackgroundTask, Context, Parts

if TYPE_CHECKING:
    from fastapi import APIRouter

    from services.console.notifications.notifier import Notifier


def _build_notifier(context: Context) -> Notifier:
    from services.console import attention
    from services.console.notifications.notifier import Notifier
    from shared.platform.service.peers import create_peer_client

    client = context.share(create_peer_client)
    return Notifier(context.work, context.config, client, context.share(attention.build_issue_check))


def _build_parts(context: Context) -> Parts:
    if context.embedded:  # it notifies once, at the end of its run; see ``esrbridge.notifications``
        return Parts()
    return _build_service_parts(context.share(_build_notifier))


def _build_service_parts(notifier: Notifier) -> Parts:
    from services.console.notifications.notifier import JOB

    task = BackgroundTask(JOB, notifier.start_due, when=notifier.get_condition)
    return Parts(jobs=(task,), releases=(notifier.close,), metrics=(notifier.read_metrics,))


async def _find_failing_channels(
    connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime
) -> list[Issue]:
    from services.console.notifications.health import failing_channels

    return await failing_channels(connection, trusts, now)


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.console import attention
    from services.console.attention_api import make_attention_router
    from services.console.notifications.api import make_notifications_router
    from services.console.tasks.api import make_tasks_router
    from shared.platform.service.peers import create_peer_client

    client = context.share(create_peer_client)
    router.routes += make_notifications_router(context.share(_build_notifier)).routes
    read_own_issues = context.share(attention.build_issue_check)
    router.routes += make_attention_router(context, client, read_own_issues, in_folder=context.embedded).routes
    router.routes += make_tasks_router(context, client, read_own_issues).routes


FEATURE: Final = Feature(
    build_parts=_build_parts,
    issues=(IssueCheck(_find_failing_channels, has_rows("console.failing_recipients")),),
    add_routes=_add_routes,
)
