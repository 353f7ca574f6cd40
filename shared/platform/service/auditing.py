"""Records each call of a route that acts, or whose response is about people."""

from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextvars import ContextVar
from dataclasses import dataclass, replace
from typing import Any, Final
from urllib.parse import unquote

from fastapi import HTTPException, Request

from shared.audit.entry import Outcome
from shared.audit.people import find_people, is_empty
from shared.audit.scope import AuditScope, classify_status, name_route, use_scope
from shared.audit.trail import record
from shared.common.credentials import AUDITED_HEADER, WHO_HEADER, get_actor, get_token_name, use_actor
from shared.contracts.base import RequestModel
from shared.contracts.operation import AnyOperation
from shared.platform.service.authentication import is_relayed
from shared.platform.service.component import Component

UNKNOWN_ACTOR: Final = "unknown"


@dataclass(frozen=True, slots=True)
class _Call:
    component: Component
    path_parameters: Mapping[str, Any]
    is_audited_by_caller: bool


_CALL: Final[ContextVar[_Call | None]] = ContextVar("audited call", default=None)


def create_audit_dependency(component: Component, *, is_in_process: bool) -> Callable[[Request], AsyncIterator[None]]:
    """Create the FastAPI dependency that enables auditing for a service's routes."""

    async def open_call(request: Request) -> AsyncIterator[None]:
        # Anyone else could use the header to stay out of the trail.
        is_audited = AUDITED_HEADER in request.headers and (is_in_process or is_relayed(request))
        reset = _CALL.set(_Call(component, request.path_params, is_audited))
        actor = get_actor()
        try:
            with use_actor(replace(actor, who=actor.who or unquote(request.headers.get(WHO_HEADER, "")))):
                yield
        finally:
            _CALL.reset(reset)

    return open_call


async def audit_call(
    operation: AnyOperation, arguments: Mapping[str, object], run: Callable[[], Awaitable[object]]
) -> object:
    """Run a handler and record what came of it before its result is returned, so that no data leaves unrecorded."""
    call = _CALL.get()
    if call is None:
        return await run()
    scope = _open_scope(call, operation, arguments)

    async def finish(outcome: Outcome, shown: set[str]) -> None:
        if entries := [] if call.is_audited_by_caller else scope.list_entries(outcome, shown):
            async with call.component.work.engine.begin() as connection:
                await record(connection, *entries)

    try:
        with use_scope(scope):
            result = await run()
    except Exception as error:
        await finish(classify_status(error.status_code if isinstance(error, HTTPException) else 500), set())
        raise
    shown = set() if call.is_audited_by_caller else find_people(result, scope.vpd)
    is_fruitless = operation.is_view and not shown and is_empty(result)
    await finish("nothing found" if is_fruitless else "done", shown)
    return result


def _open_scope(call: _Call, operation: AnyOperation, arguments: Mapping[str, object]) -> AuditScope:
    values: dict[str, object] = {"service": call.component.name}
    for argument in arguments.values():
        if isinstance(argument, RequestModel):
            values |= argument.model_dump(mode="json")
    values |= call.path_parameters
    who = get_token_name() or values.get("who") or get_actor().who
    scope = AuditScope(str(values.get("vpd", "")), str(who or UNKNOWN_ACTOR), f"viewed {name_route(operation.path)}")
    scope.declare(operation, values)
    return scope
