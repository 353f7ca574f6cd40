"""HTTP API for the daily limits: how suspensions and withdrawals stand against them, now and on the coming days."""

from collections.abc import Iterable
from datetime import timedelta

from fastapi import APIRouter
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.holds.trust_holds import TrustHolds
from services.outbound.model.holds import ALL_GROUPS, WAITING_STATES, HeldChange, HoldKind
from services.outbound.rules.holds.admission import compute_suspension_limit
from services.outbound.store.accounts import people_store
from services.outbound.store.holds import hold_store, suspension_store, withdrawal_store
from services.outbound.store.reports import view_store
from shared.config import TrustConfig
from shared.contracts.lms import accounts, suspensions, withdrawals
from shared.db.engine import TrustReader
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.platform.service.routing import TrustLookup, Vpd, handle


def make_limits_router(work: UnitOfWorkFactory, reader: TrustReader, get_trust: TrustLookup) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["approvals"])

    @handle(router, accounts.LIST_GUARD_DAYS)
    async def list_guard_days(vpd: Vpd) -> list[accounts.GuardDay]:
        """List the days on which suspensions were held."""
        async with reader.trust(vpd) as connection:
            return await view_store.list_guard_days(connection, vpd)

    @handle(router, accounts.GET_SUSPENSIONS)
    async def get_suspensions(vpd: Vpd, query: accounts.SuspensionQuery) -> accounts.PendingSuspensions:
        """Count due suspensions and active accounts, and list a sample of the people affected."""
        return await describe_suspensions(work, get_trust(vpd), query.limit)

    @handle(router, suspensions.LIST_UPCOMING)
    async def list_upcoming_suspensions(vpd: Vpd, query: suspensions.UpcomingQuery) -> list[suspensions.UpcomingDay]:
        """List the coming days on which accounts will be suspended, and whether they would be held."""
        return await describe_upcoming(work, get_trust(vpd), query)

    @handle(router, suspensions.REVOKE_UPCOMING, refusal_code=False)
    async def revoke_upcoming_suspensions(
        vpd: Vpd, body: suspensions.ApprovalRevocation
    ) -> suspensions.RevokedSuspensions:
        """Take back the approval of a day's suspensions. Returns 409 if none of them is still to come."""
        revoked = await TrustHolds(work, get_trust(vpd)).revoke(body.day, body)
        return suspensions.RevokedSuspensions(day=body.day, revoked=revoked)

    @handle(router, withdrawals.GET_WITHDRAWAL_LIMITS)
    async def get_withdrawal_limits(vpd: Vpd) -> withdrawals.WithdrawalLimits:
        """Show how many records ESR and the LMS hold, and how many a day may be withdrawn without approval."""
        trust = get_trust(vpd)
        async with reader.trust(vpd) as connection:
            return withdrawals.WithdrawalLimits(
                esr=await _describe_withdrawal_limit(connection, trust, HoldKind.ESR_WITHDRAWALS),
                lms=await _describe_withdrawal_limit(connection, trust, HoldKind.LMS_WITHDRAWALS),
            )

    return router


async def describe_suspensions(work: UnitOfWorkFactory, trust: TrustConfig, limit: int) -> accounts.PendingSuspensions:
    """Return the due suspensions, with the rejected ones. Unless they are ``held``, they go ahead by themselves."""
    holds = TrustHolds(work, trust)
    kind = HoldKind.SUSPENSIONS
    today = work.clock.today()
    changes = (await holds.show(kind, includes_new=True)).changes
    judged = await TrustHolds(work, trust, is_preview=True).apply_limits(kind)
    due = {change.key for change in changes}
    is_held = any(change.state in WAITING_STATES and change.key in due for change in judged)
    async with work.reading() as connection:
        accounts_today = await suspension_store.count_active(connection, trust.vpd, closed_on=today)
        rows = await people_store.load_accounts(connection, trust.vpd, [change.person_id for change in changes[:limit]])
        admitted = await hold_store.count_admitted(connection, trust.vpd, kind, today)
        return accounts.PendingSuspensions(
            suspensions=len(changes),
            closed_today=admitted[ALL_GROUPS],
            accounts=await suspension_store.count_active(connection, trust.vpd),
            allowed=compute_suspension_limit(trust.accounts, accounts_today),
            held=is_held,
            people=[
                accounts.PendingSuspension(
                    person_id=row.person_id, state=row.person.state, closes_on=row.closes_on or today
                )
                for row in rows
            ],
        )


async def describe_upcoming(
    work: UnitOfWorkFactory, trust: TrustConfig, query: suspensions.UpcomingQuery
) -> list[suspensions.UpcomingDay]:
    """Return the days after today that have suspensions, each with its limit and the first people."""
    today = work.clock.today()
    last = query.day or today + timedelta(days=query.days)
    async with work.reading() as connection:
        days = await suspension_store.count_upcoming(connection, [trust], today, last)
        if not days:
            return []
        active = await suspension_store.count_active(connection, trust.vpd)
        admitted = await hold_store.count_by_day(connection, trust.vpd, HoldKind.SUSPENSIONS, today)
        changes = await suspension_store.load_upcoming(connection, trust, today, query.day or days[0].day, last)
    described = []
    for forecast in suspension_store.forecast_days(trust, days, active, admitted):
        leavers = [item for item in changes.get(forecast.counts.day, ()) if item.state != "rejected"]
        if leavers:
            page = [item for item in leavers if item.key > query.after][: query.limit]
            described.append(_describe_day(forecast, page))
    return described


async def _describe_withdrawal_limit(
    connection: AsyncConnection, trust: TrustConfig, kind: HoldKind
) -> withdrawals.WithdrawalLimit:
    records = await withdrawal_store.count_records(connection, trust.vpd, kind)
    return withdrawals.WithdrawalLimit(records=records, allowed=trust.reconciliation.get_daily_limit(records))


def _describe_day(forecast: suspension_store.DayForecast, leavers: Iterable[HeldChange]) -> suspensions.UpcomingDay:
    counts = forecast.counts
    return suspensions.UpcomingDay(
        day=counts.day,
        suspensions=counts.suspensions,
        approved=counts.suspensions - counts.unapproved,
        unapproved=counts.unapproved,
        accounts=forecast.accounts,
        allowed=forecast.limit,
        held=forecast.is_held,
        people=[_describe_leaver(item) for item in leavers],
    )


def _describe_leaver(change: HeldChange) -> suspensions.UpcomingSuspension:
    last_day = change.fingerprint if change.fingerprint[:1].isdecimal() else ""
    return suspensions.UpcomingSuspension(
        person_id=change.key, state=change.subject, last_day=last_day, approved=change.state != "held"
    )
