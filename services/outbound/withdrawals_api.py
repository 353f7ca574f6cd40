"""HTTP API for withdrawals that wait for approval. Each decision is audited."""

from collections.abc import Awaitable, Callable
from typing import Final

from fastapi import APIRouter, HTTPException

from services.outbound.decision_log import AuditedDecision, record_decision
from services.outbound.learning import guard as lms_guard
from services.outbound.to_esr import withdrawal_guard as esr_guard
from shared.common.json_types import Json
from shared.config import BridgeConfig, TrustConfig
from shared.contracts import withdrawals as contract
from shared.db.engine import TrustReader
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.errors import DecisionError
from shared.platform.service.routing import Vpd, handle

_LIMITS: Final = (esr_guard.LIMIT, lms_guard.LIMIT)

_ACTIONS: Final[dict[tuple[str, str], Callable[[UnitOfWork, TrustConfig], Awaitable[int]]]] = {
    ("esr", "approve"): esr_guard.approve,
    ("esr", "reject"): esr_guard.reject,
    ("lms", "approve"): lms_guard.approve,
    ("lms", "reject"): lms_guard.reject,
}


async def decide_withdrawals(
    work: UnitOfWorkFactory, trust: TrustConfig, verdict: str, request: contract.WithdrawalDecision
) -> int:
    """Approve or reject the withdrawals on hold. Raises DecisionError, rolling back, if their number differs."""
    async with work.unit() as uow:
        count = await _ACTIONS[request.system, verdict](uow, trust)
        if count != request.expected:
            raise DecisionError(
                f"the number of withdrawals on hold is not {request.expected}. Check them again before you decide"
            )
        subject = f"{request.system}-withdrawals"
        decision = AuditedDecision(subject, verdict, request.who, request.why, {"withdrawals": count})
        await record_decision(uow.connection, trust.vpd, decision, work.clock.now())
    return count


def make_withdrawals_router(reader: TrustReader, config: BridgeConfig, work: UnitOfWorkFactory) -> APIRouter:
    """Return the routes."""
    router = APIRouter()

    def get_trust(vpd: str) -> TrustConfig:
        trust = config.trust(vpd)
        if trust is None:
            raise HTTPException(404, "trust not found on this bridge")
        return trust

    @handle(router, contract.GET_WITHDRAWALS)
    async def get_withdrawals(vpd: Vpd, query: contract.WithdrawalQuery) -> Json:
        """Count the withdrawals from ESR and from the LMS that are on hold, and list a sample."""
        policy = get_trust(vpd).reconciliation
        async with reader.trust(vpd) as connection:
            return {limit.system: await limit.describe(connection, vpd, policy, query.limit) for limit in _LIMITS}

    @handle(router, contract.APPROVE_WITHDRAWALS, refusal_code=False)
    async def approve_withdrawals(vpd: Vpd, body: contract.WithdrawalDecision) -> Json:
        """Approve the held withdrawals from one system. Returns 409 if their count differs from ``expected``."""
        return {"approved": await decide_withdrawals(work, get_trust(vpd), "approve", body)}

    @handle(router, contract.REJECT_WITHDRAWALS, refusal_code=False)
    async def reject_withdrawals(vpd: Vpd, body: contract.WithdrawalDecision) -> Json:
        """Keep the records in that system. Those kept in ESR are also written back to the LMS.

        Returns 409 if their count differs from ``expected``.
        """
        trust = get_trust(vpd)
        count = await decide_withdrawals(work, trust, "reject", body)
        is_restoring = body.system == "esr" and trust.lms.learning_driver is not None
        return {"rejected": count, "restoring": count if is_restoring else 0}

    return router
