"""Applies operator decisions to completions."""

from services.outbound.to_esr.commands import CompletionCommands
from shared.common.json_types import Json
from shared.contracts.outbound import CompletionDecision

__all__ = ["CompletionDecision", "apply_decision"]


async def apply_decision(commands: CompletionCommands, vpd: str, request: CompletionDecision) -> Json:
    """Apply an operator's decision. Raises DecisionError."""
    if request.decision == "resend":
        return await commands.resend(
            vpd, request.why, reference=request.reference, file=request.file, code=request.code
        )
    return await commands.decide(
        vpd, request.decision, request.why, reference=request.reference, person_id=request.person_id, key=request.key
    )
