"""Checks how well a staff list or a second feed fits ESR's people."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from typing import TYPE_CHECKING, Final

from sqlalchemy.ext.asyncio import AsyncConnection

from shared.common.clock import LONDON
from shared.config import TrustConfig
from shared.contracts.attention.issues import Issue
from shared.platform.features.declaration import Feature, IssueCheck
from shared.platform.service.component import Context

if TYPE_CHECKING:
    from fastapi import APIRouter


async def _find_gaps(connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime) -> list[Issue]:
    issues = []
    for trust in trusts:
        if trust.posts.source:
            issues += await _find_trust_gaps(connection, trust.vpd, now)
    return issues


async def _find_trust_gaps(connection: AsyncConnection, vpd: str, now: datetime) -> list[Issue]:
    from services.people.posts.coverage import find_coverage_issues

    return await find_coverage_issues(connection, vpd, now.astimezone(LONDON).date())


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.people.posts.api import add_coverage_route

    add_coverage_route(router, context.reader, context.clock)


FEATURE: Final = Feature(issues=(IssueCheck(_find_gaps),), add_routes=_add_routes)
