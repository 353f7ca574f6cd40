"""HTTP API for LMS accounts, covering matches and the LMS connection."""

from time import monotonic

from fastapi import APIRouter, HTTPException

from services.outbound.api import match_views
from services.outbound.api.routing import TrustLookup
from services.outbound.decisions import matches
from services.outbound.decisions.matches import MatchDecision, refuse_neighbours_accounts
from services.outbound.store import decision_store, report_store, retry_store, site_store
from shared.common.json_types import Json
from shared.config import BridgeConfig
from shared.contracts import accounts as contract
from shared.contracts import starters, training_record
from shared.contracts.base import RevealQuery, StrictReason
from shared.contracts.choices import MAX_ROWS
from shared.db.engine import TrustReader
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.platform.service.routing import Vpd, handle


def make_people_router(
    work: UnitOfWorkFactory, reader: TrustReader, config: BridgeConfig, get_trust: TrustLookup
) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["accounts"])
    _add_accounts(router, work, reader, config)
    _add_starters(router, reader)
    _add_learners(router, reader, config)
    _add_lms(router, work, reader, get_trust)
    return router


def _add_accounts(router: APIRouter, work: UnitOfWorkFactory, reader: TrustReader, config: BridgeConfig) -> None:
    policies = {trust.vpd: trust.accounts for trust in config.trusts}

    @handle(router, contract.LIST_MATCHES)
    async def list_matches(vpd: Vpd, query: RevealQuery) -> list[Json]:
        """List people with uncertain matches and their candidate accounts. Set ``reveal`` to see personal values."""
        async with reader.trust(vpd) as connection:
            return await match_views.list_open_matches(connection, vpd, reveal=query.reveal, limit=MAX_ROWS)

    @handle(router, contract.DECIDE_MATCH, refusal_code=False)
    async def decide_match(vpd: Vpd, person_id: str, body: contract.MatchDecision) -> Json:
        """Link an account, create a new one or undo a link. Returns 409 if the match's state does not allow it."""
        decisions = [MatchDecision(person_id, body.decision, body.lms_id, body.confirmed)]
        await refuse_neighbours_accounts(work, config, vpd, decisions)
        return (await matches.decide_matches(work, vpd, decisions, body.who, body.why, policies=policies))[0]

    @handle(router, contract.DECIDE_MATCHES, refusal_code=False)
    async def decide_matches(vpd: Vpd, body: contract.MatchDecisions) -> list[Json]:
        """Decide several matches. Returns 409, and stores nothing, if any decision is not possible."""
        decisions = [
            MatchDecision(item.person_id, item.decision, item.lms_id, item.confirmed) for item in body.decisions
        ]
        await refuse_neighbours_accounts(work, config, vpd, decisions)
        return await matches.decide_matches(work, vpd, decisions, body.who, body.why, policies=policies, is_bulk=True)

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
            return await decision_store.list_decisions(
                connection, vpd, query.subject, accounts=query.accounts, after=query.after, limit=query.limit
            )

    @handle(router, contract.LIST_ACCOUNTS)
    async def list_accounts(vpd: Vpd, query: contract.AccountQuery) -> list[Json]:
        """List accounts that have not been created yet or were rejected.

        To get the next page, set ``after`` to the last ID. Set ``warnings`` to list instead the accounts in which a
        value was substituted because the LMS would reject it.
        """
        async with reader.trust(vpd) as connection:
            return await report_store.list_pending_accounts(
                connection, vpd, query.after, query.limit, warnings=query.warnings
            )

    @handle(router, contract.GET_ACCOUNT)
    async def get_account(vpd: Vpd, person_id: str) -> Json:
        """Show the status of a person's account."""
        async with reader.trust(vpd) as connection:
            account = await report_store.get_account_status(connection, vpd, person_id)
        if account is None:
            raise HTTPException(404, "no account found for this person")
        return account


def _add_lms(router: APIRouter, work: UnitOfWorkFactory, reader: TrustReader, get_trust: TrustLookup) -> None:
    @handle(router, contract.GET_LMS_STATUS)
    async def get_lms_status(vpd: Vpd) -> Json:
        """Show whether calls to the LMS are paused, and any configuration problems."""
        get_trust(vpd)
        async with reader.trust(vpd) as connection:
            state = (await site_store.load_states(connection, [vpd]))[vpd]
        return {
            "waits": not state.circuit.allows_calls(monotonic()),
            "code": state.circuit.code,
            "failures": state.circuit.failures,
            "findings": [{"code": finding.code, "sentence": finding.sentence} for finding in state.findings],
        }

    @handle(router, contract.RETRY_LMS)
    async def retry_lms(vpd: Vpd, _: StrictReason) -> Json:
        """Reset the backoff and retry all rejected changes, for example after fixing the LMS configuration."""
        get_trust(vpd)
        async with work.engine.begin() as connection:
            await site_store.end_backoff(connection, vpd)
            await retry_store.retry_all(connection, vpd)
        return {"vpd": vpd}


def _add_starters(router: APIRouter, reader: TrustReader) -> None:
    @handle(router, starters.LIST_ACCOUNTS)
    async def list_starter_accounts(vpd: Vpd, query: starters.PeriodQuery) -> dict[str, str]:
        """Show, by person ID, whether the account is ready for each applicant and each person hired in the period."""
        async with reader.trust(vpd) as connection:
            return await report_store.load_starter_statuses(connection, vpd, query.first, query.last)


def _add_learners(router: APIRouter, reader: TrustReader, config: BridgeConfig) -> None:
    @handle(router, training_record.GET_DELIVERIES)
    async def get_deliveries(vpd: Vpd, person_id: str, query: training_record.DeliveryQuery) -> Json:
        """Show a person's account, and the status of their training on its way to the LMS and to ESR."""
        trust = config.trust(vpd)
        people = [person_id, *filter(None, query.other_records.split(","))]
        async with reader.trust(vpd) as connection:
            return await report_store.load_learner_status(
                connection, vpd, people, is_planning=bool(trust and trust.is_planning)
            )
