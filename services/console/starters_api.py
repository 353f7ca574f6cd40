"""The routes that report on starters, from what ``people``, ``outbound`` and ``competency`` know."""

import asyncio
from datetime import date

from fastapi import APIRouter, Depends, HTTPException

from shared.common.clock import Clock
from shared.contracts.reporting import starters as contract
from shared.contracts.reporting.starters import AccountStatus, StartersQuery, StartersReport, resolve_period
from shared.network.service_client import ServiceClient, ServiceError
from shared.platform.service.routing import Vpd, handle, reject_nul_characters


async def collect_starters(
    client: ServiceClient, vpd: str, query: StartersQuery, today: date, *, reveal: bool, attention_first: bool = False
) -> StartersReport:
    """Return the report. Raises ServiceError, unless it is only ``outbound`` that fails."""
    first, last = resolve_period(query.first, query.last, today)

    async def fetch_accounts() -> dict[str, AccountStatus] | None:
        try:
            return await client.call(contract.LIST_ACCOUNTS.at(vpd), first=first, last=last)
        except ServiceError:
            return None

    # A hire after the period still replaces an applicant's projected date within it.
    until = last if last < today else contract.LATEST_DAY
    other_starts, accounts = await asyncio.gather(
        client.call(contract.LIST_OTHER_STARTS.at(vpd), first=min(first, today), last=until, reveal=reveal),
        fetch_accounts(),
    )
    return await client.call(
        contract.BUILD_REPORT.at(vpd),
        first=first,
        last=last,
        within=[key.strip() for key in query.within.split(",")] if query.within else [],
        offset=query.offset,
        limit=query.limit,
        reveal=reveal,
        other_starts=other_starts,
        accounts=accounts,
        attention_first=attention_first,
    )


def make_starters_router(client: ServiceClient, clock: Clock) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["starters"], dependencies=[Depends(reject_nul_characters)])

    async def collect(vpd: str, query: StartersQuery, *, reveal: bool) -> StartersReport:
        first, last = resolve_period(query.first, query.last, clock.today())
        if last < first:
            raise HTTPException(422, "the period ends before it begins. Check its first and last day")
        try:
            return await collect_starters(client, vpd, query, clock.today(), reveal=reveal)
        except ServiceError as error:
            raise HTTPException(503, f"no report from {error.service} for trust {vpd}. Try again in a moment") from None

    @handle(router, contract.GET_STARTERS)
    async def get_starters(vpd: Vpd, query: StartersQuery) -> StartersReport:
        """Show who starts in a period, what training they bring and need, and the totals. It has no names."""
        return await collect(vpd, query, reveal=False)

    @handle(router, contract.GET_NAMED_STARTERS)
    async def get_named_starters(vpd: Vpd, query: StartersQuery) -> StartersReport:
        """Show the report on starters with their names, e-mail addresses and managers. This is audited."""
        return await collect(vpd, query, reveal=True)

    return router
