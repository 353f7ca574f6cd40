"""HTTP API for the daily limits: how suspensions and withdrawals stand against them, now and on the coming days."""

from collections.abc import Iterable
from datetime import timedelta

from fastapi import APIRouter

from services.outbound.holds.trust_holds import TrustHolds
from services.outbound.model.holds import ALL_GROUPS, HeldChange, HoldKind
from services.outbound.rules.holds.admission import compute_suspension_limit
from services.outbound.store.holds import hold_store, suspension_store, withdrawal_store
from shared.config import TrustConfig
from shared.contracts.lms import suspensions
from shared.contracts.lms.approvals import DailyLimit
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.platform.service.routing import TrustLookup, Vpd, handle


def make_limits_router(work: UnitOfWorkFactory, get_trust: TrustLookup) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["approvals"])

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

    return router


async def load_daily_limit(work: UnitOfWorkFactory, trust: TrustConfig, kind: HoldKind) -> DailyLimit | None:
    """Return the limit of a hold, if all its changes share one."""
    vpd = trust.vpd
    today = work.clock.today()
    async with work.reading() as connection:
        if kind is HoldKind.SUSPENSIONS:
            records = await suspension_store.count_active(connection, vpd)
            this_morning = await suspension_store.count_active(connection, vpd, closed_on=today)
            allowed = compute_suspension_limit(trust.accounts, this_morning)
        elif kind in (HoldKind.ESR_WITHDRAWALS, HoldKind.LMS_WITHDRAWALS):
            records = await withdrawal_store.count_records(connection, vpd, kind)
            allowed = trust.reconciliation.get_daily_limit(records)
        else:
            return None
        admitted = await hold_store.count_by_day(connection, vpd, kind, today)
    return DailyLimit(records=records, allowed=allowed, used_today=admitted[today][ALL_GROUPS])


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
