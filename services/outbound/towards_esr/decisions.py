"""Carries out an operator's decision on completions."""

from services.outbound.towards_esr.desk import CompletionDesk
from shared.contracts.outbound import CompletionDecision
from shared.json_types import Json

__all__ = ["CompletionDecision", "decide_on"]


async def decide_on(desk: CompletionDesk, vpd: str, request: CompletionDecision) -> Json:
    """Carry out a decision. Raises DecisionError."""
    if request.decision == "resend":
        return await desk.resend(vpd, request.why, reference=request.reference, file=request.file, code=request.code)
    return await desk.decide(
        vpd, request.decision, request.why, reference=request.reference, person_id=request.person_id, key=request.key
    )
