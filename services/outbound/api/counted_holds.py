"""The routes that show one kind of hold, and decide it by its count instead of its checksum."""

from collections.abc import Iterable
from datetime import date, timedelta
from typing import Final

from fastapi import APIRouter

from services.outbound.holds.trust_holds import TrustHolds
from services.outbound.model.holds import ALL_GROUPS, WAITING_STATES, HeldChange, Hold, HoldKind, Verdict
from services.outbound.rules.holds.admission import compute_suspension_limit
from services.outbound.store.accounts import people_store
from services.outbound.store.holds import hold_store, suspension_store, withdrawal_store
from services.outbound.store.reconciliation import run_store
from services.outbound.store.reports import view_store
from shared.config import TrustConfig
from shared.contracts.base import Reason
from shared.contracts.lms import accounts, reconciliation, suspensions, withdrawals
from shared.db.engine import TrustReader
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.platform.service.routing import TrustLookup, Vpd, handle

_WITHDRAWAL_KINDS: Final = {"esr": HoldKind.ESR_WITHDRAWALS, "lms": HoldKind.LMS_WITHDRAWALS}


def make_counted_router(work: UnitOfWorkFactory, reader: TrustReader, get_trust: TrustLookup) -> APIRouter:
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

    @handle(router, withdrawals.GET_WITHDRAWALS)
    async def get_withdrawals(vpd: Vpd, query: withdrawals.WithdrawalQuery) -> withdrawals.HeldWithdrawals:
        """Count the withdrawals from ESR and from the LMS that are on hold, and list a sample."""
        return withdrawals.HeldWithdrawals(
            esr=await describe_withdrawals(work, get_trust(vpd), HoldKind.ESR_WITHDRAWALS, query.limit),
            lms=await describe_withdrawals(work, get_trust(vpd), HoldKind.LMS_WITHDRAWALS, query.limit),
        )

    _add_decisions(router, work, get_trust)
    return router


def _add_decisions(router: APIRouter, work: UnitOfWorkFactory, get_trust: TrustLookup) -> None:
    async def decide(vpd: str, hold_id: str, verdict: Verdict, reason: Reason, expected: int) -> int:
        return (await TrustHolds(work, get_trust(vpd)).decide(hold_id, verdict, reason, expected=expected)).decided

    @handle(router, accounts.RELEASE_SUSPENSIONS, refusal_code=False)
    async def release_suspensions(vpd: Vpd, body: accounts.SuspensionDecision) -> accounts.ReleasedSuspensions:
        """Release the held suspensions. Returns 409 unless they are the ``expected`` ones that were shown."""
        return accounts.ReleasedSuspensions(
            released=await decide(vpd, HoldKind.SUSPENSIONS, "approve", body, body.expected)
        )

    @handle(router, accounts.REFUSE_SUSPENSIONS, refusal_code=False)
    async def refuse_suspensions(vpd: Vpd, body: accounts.SuspensionDecision) -> accounts.RefusedSuspensions:
        """Reject the held suspensions. Returns 409 unless they are the ``expected`` ones that were shown."""
        return accounts.RefusedSuspensions(
            refused=await decide(vpd, HoldKind.SUSPENSIONS, "reject", body, body.expected)
        )

    @handle(router, suspensions.APPROVE_UPCOMING, refusal_code=False)
    async def approve_upcoming_suspensions(
        vpd: Vpd, body: suspensions.AdvanceApproval
    ) -> suspensions.ApprovedSuspensions:
        """Approve a day's suspensions in advance. Returns 409 if the unapproved ones are not ``expected`` in number."""
        approved = await decide(vpd, f"{HoldKind.SUSPENSIONS}-{body.day}", "approve", body, body.expected)
        return suspensions.ApprovedSuspensions(day=body.day, approved=approved)

    @handle(router, suspensions.REVOKE_UPCOMING, refusal_code=False)
    async def revoke_upcoming_suspensions(
        vpd: Vpd, body: suspensions.ApprovalRevocation
    ) -> suspensions.RevokedSuspensions:
        """Take back the approval of a day's suspensions. Returns 409 if none of them is still to come."""
        return suspensions.RevokedSuspensions(
            day=body.day, revoked=await TrustHolds(work, get_trust(vpd)).revoke(body.day, body)
        )

    @handle(router, withdrawals.APPROVE_WITHDRAWALS, refusal_code=False)
    async def approve_withdrawals(vpd: Vpd, body: withdrawals.WithdrawalDecision) -> withdrawals.ApprovedWithdrawals:
        """Approve the held withdrawals from one system. Returns 409 if their count differs from ``expected``."""
        return withdrawals.ApprovedWithdrawals(
            approved=await decide(vpd, _WITHDRAWAL_KINDS[body.system], "approve", body, body.expected)
        )

    @handle(router, withdrawals.REJECT_WITHDRAWALS, refusal_code=False)
    async def reject_withdrawals(vpd: Vpd, body: withdrawals.WithdrawalDecision) -> withdrawals.RejectedWithdrawals:
        """Keep the records in that system. Those kept in ESR are also written back to the LMS.

        Returns 409 if their count differs from ``expected``.
        """
        count = await decide(vpd, _WITHDRAWAL_KINDS[body.system], "reject", body, body.expected)
        is_restoring = body.system == "esr" and get_trust(vpd).lms.learning_driver is not None
        return withdrawals.RejectedWithdrawals(rejected=count, restoring=count if is_restoring else 0)

    @handle(router, reconciliation.APPROVE_REPAIRS, refusal_code=False)
    async def approve_repairs(vpd: Vpd, body: reconciliation.RepairDecision) -> reconciliation.ApprovedRepairs:
        """Approve the held repairs. Returns 409 if their count differs from ``expected``."""
        approved = await decide(vpd, HoldKind.REPAIRS, "approve", body, body.expected)
        async with work.reading() as connection:
            return reconciliation.ApprovedRepairs(
                approved=approved, run=await run_store.get_last_number(connection, vpd)
            )

    @handle(router, reconciliation.REJECT_REPAIRS, refusal_code=False)
    async def reject_repairs(vpd: Vpd, body: reconciliation.RepairDecision) -> reconciliation.RejectedRepairs:
        """Reject the held repairs. Returns 409 if their count differs from ``expected``."""
        return reconciliation.RejectedRepairs(
            rejected=await decide(vpd, HoldKind.REPAIRS, "reject", body, body.expected)
        )


async def describe_suspensions(work: UnitOfWorkFactory, trust: TrustConfig, limit: int) -> accounts.PendingSuspensions:
    """Return the due suspensions, with the rejected ones. Unless they are ``held``, they go ahead by themselves."""
    holds = TrustHolds(work, trust)
    kind = HoldKind.SUSPENSIONS
    today = work.clock.today()
    changes = (await holds.show(kind, includes_new=True, is_shown=bool(limit))).changes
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
    async with work.engine.begin() as connection:
        days = await suspension_store.count_upcoming(connection, [trust], today, last)
        if not days:
            return []
        active = await suspension_store.count_active(connection, trust.vpd)
        admitted = await suspension_store.load_admitted(connection, trust, today)
        changes = await suspension_store.load_upcoming(connection, trust, today, query.day or days[0].day, last)
        for day, items in changes.items():
            hold = Hold(HoldKind.UPCOMING_SUSPENSIONS, [item for item in items if item.state in WAITING_STATES], day)
            await hold_store.save_list(connection, trust.vpd, hold, is_shown=bool(query.limit))
            changes[day] = [item for item in items if item.state != "rejected"]
    described = []
    for forecast in suspension_store.forecast_days(trust, days, active, admitted):
        if leavers := changes.get(forecast.counts.day):
            page = [item for item in leavers if item.key > query.after][: query.limit]
            described.append(_describe_day(forecast, page))
    return described


async def describe_withdrawals(
    work: UnitOfWorkFactory, trust: TrustConfig, kind: HoldKind, limit: int
) -> withdrawals.SystemWithdrawals:
    """Return the number of withdrawals on hold, the system's records, the daily limit and the first withdrawals."""
    changes = (await TrustHolds(work, trust).show(kind, is_shown=bool(limit))).changes
    async with work.reading() as connection:
        records = await withdrawal_store.count_records(connection, trust.vpd, kind)
    items = [
        withdrawals.HeldWithdrawal(
            person_id=item.person_id,
            key=item.own_key,
            competence_name=item.subject,
            achieved_on=date.fromisoformat(item.before),
        )
        for item in changes[:limit]
    ]
    allowed = trust.reconciliation.get_daily_limit(records)
    return withdrawals.SystemWithdrawals(withdrawals=len(changes), records=records, allowed=allowed, items=items)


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
