"""HTTP API for recalls."""

from collections.abc import AsyncIterator
from typing import Annotated

from fastapi import APIRouter, Depends, HTTPException, Path

from services.competency.training.derivation.deriver import DecisionDeriver
from services.competency.training.recalls import store
from services.competency.training.recalls.commands import RecallCommands, Recount
from services.competency.training.recalls.views import RecallViews
from shared.contracts.base import MAX_BIGINT
from shared.contracts.lms import approvals
from shared.contracts.lms.approvals import DecidedHold, HoldDecision, HoldDetails, HoldQuery, Verdict
from shared.contracts.training import recalls as contract
from shared.network.service_client import ServiceClient, ServiceError
from shared.platform.service.component import Context
from shared.platform.service.person_fields import resolve_among_keys
from shared.platform.service.routing import Vpd, handle

Number = Annotated[int, Path(ge=0, le=MAX_BIGINT)]


def make_recall_router(
    context: Context, deriver: DecisionDeriver, client: ServiceClient, recount: Recount
) -> APIRouter:
    """Return the routes."""
    router = APIRouter(dependencies=[Depends(_report_failed_peer)])
    commands = RecallCommands(context.work, context.config, client, recount)
    views = RecallViews(context, deriver, client)

    @handle(router, contract.LIST_RECALLS)
    async def list_recalls(vpd: Vpd) -> list[contract.Recall]:
        """List the recalls, newest first."""
        async with context.reader.trust(vpd) as connection:
            return await store.list_recalls(connection, vpd)

    @handle(router, contract.OPEN_RECALL, refusal_code=False)
    async def open_recall(vpd: Vpd, body: contract.RecallRequest) -> contract.Recall:
        """Select training to recall, which then waits for approval. Returns 409 if nothing matches."""
        return await commands.open(vpd, body)

    @handle(router, contract.GET_RECALL, refusal_code=False)
    async def get_recall(vpd: Vpd, number: Number, query: contract.RecallQuery) -> contract.RecallDetails:
        """Show a recall's progress and one of its lists. Returns 409 if there is no such recall."""
        return await views.show(vpd, number, query)

    @handle(router, contract.UNDO_RECALL, refusal_code=False)
    async def undo_recall(vpd: Vpd, number: Number, body: contract.UndoRequest) -> contract.Recall:
        """Let recalled training count again, and write its copies back."""
        return await commands.undo(vpd, number, await _resolve_only(commands, vpd, number, body.only))

    @handle(router, approvals.GET_RECALL, refusal_code=False)
    async def get_recall_hold(vpd: Vpd, number: Number, query: HoldQuery) -> HoldDetails:
        """Show a page of a recall's waiting records."""
        return await views.show_hold(vpd, number, query)

    @handle(router, approvals.APPROVE_RECALL, refusal_code=False)
    async def approve_recall(vpd: Vpd, number: Number, body: HoldDecision) -> DecidedHold:
        """Recall the records that were shown with the checksum. Returns 409 if the list has changed."""
        return await _decide(commands, vpd, number, "approve", body)

    @handle(router, approvals.REJECT_RECALL, refusal_code=False)
    async def reject_recall(vpd: Vpd, number: Number, body: HoldDecision) -> DecidedHold:
        """Keep the records that were shown with the checksum. Returns 409 if the list has changed."""
        return await _decide(commands, vpd, number, "reject", body)

    return router


async def _decide(commands: RecallCommands, vpd: str, number: int, verdict: Verdict, body: HoldDecision) -> DecidedHold:
    only = await _resolve_only(commands, vpd, number, body.only)
    return await commands.decide(vpd, number, verdict, body.model_copy(update={"only": only}))


async def _resolve_only(commands: RecallCommands, vpd: str, number: int, only: list[str]) -> list[str]:
    return await resolve_among_keys(only, await commands.list_keys(vpd, number)) if only else []


async def _report_failed_peer() -> AsyncIterator[None]:
    try:
        yield
    except ServiceError as error:
        raise HTTPException(503, f"{error.sentence}. Try again in a moment") from None
