"""HTTP API for LMS accounts, covering matches, held suspensions and the LMS connection."""

from time import monotonic

from fastapi import APIRouter, HTTPException

from services.outbound import decision_log
from services.outbound.accounts import commands, guard, match_views
from services.outbound.accounts.commands import AccountCommands
from services.outbound.accounts.match_decisions import MatchDecision
from services.outbound.accounts.neighbour_store import refuse_neighbours_accounts
from services.outbound.accounts.starters_api import add_starter_routes
from services.outbound.accounts.upcoming_api import add_upcoming_routes
from services.outbound.lms import connection_state, refusals
from services.outbound.reconcile import Reconciler
from shared.common.json_types import Json
from shared.config import BridgeConfig
from shared.contracts import accounts as contract
from shared.contracts.base import RevealQuery, StrictReason
from shared.db.engine import TrustReader
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.platform.service.routing import Vpd, handle


def make_people_router(work: UnitOfWorkFactory, reader: TrustReader, reconciler: Reconciler) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["accounts"])
    _add_accounts(router, work, reader, BridgeConfig(trusts=tuple(item.trust for item in reconciler.trusts.values())))
    _add_suspensions(router, work, reader, reconciler)
    add_upcoming_routes(router, work, reader, reconciler)
    add_starter_routes(router, reader)
    _add_lms(router, work, reader, reconciler)
    return router


def _add_accounts(router: APIRouter, work: UnitOfWorkFactory, reader: TrustReader, config: BridgeConfig) -> None:
    policies = {trust.vpd: trust.accounts for trust in config.trusts}

    @handle(router, contract.LIST_MATCHES)
    async def list_matches(vpd: Vpd, query: RevealQuery) -> list[Json]:
        """List people with uncertain matches and their candidate accounts. Set ``reveal`` to see personal values."""
        async with reader.trust(vpd) as connection:
            return await match_views.list_open_matches(connection, vpd, reveal=query.reveal, limit=commands.MAX_LISTED)

    @handle(router, contract.DECIDE_MATCH, refusal_code=False)
    async def decide_match(vpd: Vpd, person_id: str, body: contract.MatchDecision) -> Json:
        """Link an account, create a new one or undo a link. Returns 409 if the match's state does not allow it."""
        await refuse_neighbours_accounts(work, config, vpd, [MatchDecision(person_id, body.decision, body.lms_id)])
        return await AccountCommands(work, body.who, policies).decide_match(
            vpd, person_id, body.decision, body.why, body.lms_id, is_confirmed=body.confirmed
        )

    @handle(router, contract.DECIDE_MATCHES, refusal_code=False)
    async def decide_matches(vpd: Vpd, body: contract.MatchDecisions) -> list[Json]:
        """Decide several matches. Returns 409, and stores nothing, if any decision is not possible."""
        decisions = [
            MatchDecision(item.person_id, item.decision, item.lms_id, item.confirmed) for item in body.decisions
        ]
        await refuse_neighbours_accounts(work, config, vpd, decisions)
        return await AccountCommands(work, body.who, policies).decide_matches(vpd, decisions, body.why)

    @handle(router, contract.LIST_UNMATCHED_ACCOUNTS)
    async def list_unmatched_accounts(vpd: Vpd, query: contract.UnmatchedQuery) -> list[Json]:
        """List the LMS accounts that matched nobody. To get the next page, set ``after`` to the last LMS ID."""
        async with reader.trust(vpd) as connection:
            return await match_views.list_unmatched_accounts(
                connection, vpd, reveal=query.reveal, after=query.after, limit=query.limit
            )

    @handle(router, contract.LIST_DECISIONS)
    async def list_decisions(vpd: Vpd, query: contract.DecisionQuery) -> list[Json]:
        """List automatic and operator decisions, newest first.

        To get the next page, set ``after`` to the last decision's number. Set ``accounts`` to list only match
        decisions.
        """
        async with reader.trust(vpd) as connection:
            return await decision_log.list_decisions(
                connection, vpd, query.subject, accounts=query.accounts, after=query.after, limit=query.limit
            )

    @handle(router, contract.LIST_ACCOUNTS)
    async def list_accounts(vpd: Vpd, query: contract.AccountQuery) -> list[Json]:
        """List accounts that have not been created yet or were rejected.

        To get the next page, set ``after`` to the last ID. Set ``warnings`` to list instead the accounts in which a
        value was substituted because the LMS would reject it.
        """
        async with reader.trust(vpd) as connection:
            return await commands.list_pending_accounts(
                connection, vpd, query.after, query.limit, warnings=query.warnings
            )

    @handle(router, contract.GET_ACCOUNT)
    async def get_account(vpd: Vpd, person_id: str) -> Json:
        """Show the status of a person's account."""
        async with reader.trust(vpd) as connection:
            account = await commands.get_account_status(connection, vpd, person_id)
        if account is None:
            raise HTTPException(404, "no account found for this person")
        return account


def _add_suspensions(router: APIRouter, work: UnitOfWorkFactory, reader: TrustReader, reconciler: Reconciler) -> None:
    @handle(router, contract.LIST_GUARD_DAYS)
    async def list_guard_days(vpd: Vpd) -> list[Json]:
        """List the days on which suspensions were held."""
        async with reader.trust(vpd) as connection:
            return await commands.list_guard_days(connection, vpd)

    @handle(router, contract.GET_SUSPENSIONS)
    async def get_suspensions(vpd: Vpd, query: contract.SuspensionQuery) -> Json:
        """Count due suspensions and active accounts, and list a sample of the people affected."""
        _require_trust(reconciler, vpd)
        policy = reconciler.trusts[vpd].trust.accounts
        async with reader.trust(vpd) as connection:
            return await guard.describe_pending(connection, vpd, work.clock.today(), policy, query.limit)

    @handle(router, contract.RELEASE_SUSPENSIONS, refusal_code=False)
    async def release_suspensions(vpd: Vpd, body: contract.SuspensionDecision) -> Json:
        """Release the held suspensions. Returns 409 if their count differs from ``expected``."""
        return await AccountCommands(work, body.who).release_suspensions(vpd, body.expected, body.why)

    @handle(router, contract.REFUSE_SUSPENSIONS, refusal_code=False)
    async def refuse_suspensions(vpd: Vpd, body: contract.SuspensionDecision) -> Json:
        """Record that the suspensions must stay held. Returns 409 if their count differs from ``expected``."""
        return await AccountCommands(work, body.who).refuse_suspensions(vpd, body.expected, body.why)


def _add_lms(router: APIRouter, work: UnitOfWorkFactory, reader: TrustReader, reconciler: Reconciler) -> None:
    @handle(router, contract.GET_LMS_STATUS)
    async def get_lms_status(vpd: Vpd) -> Json:
        """Show whether calls to the LMS are paused, and any configuration problems."""
        _require_trust(reconciler, vpd)
        async with reader.trust(vpd) as connection:
            state = (await connection_state.load(connection, [vpd]))[vpd]
        return {
            "waits": not state.circuit.allows_calls(monotonic()),
            "code": state.circuit.code,
            "failures": state.circuit.failures,
            "findings": [{"code": finding.code, "sentence": finding.sentence} for finding in state.findings],
        }

    @handle(router, contract.RETRY_LMS)
    async def retry_lms(vpd: Vpd, _: StrictReason) -> Json:
        """Reset the backoff and retry all rejected changes, for example after fixing the LMS configuration."""
        _require_trust(reconciler, vpd)
        async with work.engine.begin() as connection:
            await connection_state.end_backoff(connection, vpd)
            await refusals.retry_all(connection, vpd)
        return {"vpd": vpd}


def _require_trust(reconciler: Reconciler, vpd: str) -> None:
    if vpd not in reconciler.trusts:
        raise HTTPException(404, "trust not found on this bridge")
