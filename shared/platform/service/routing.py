"""Binds a handler to the operation that declares its route."""

import inspect
from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from functools import wraps
from typing import Annotated, Any, Final, TypeVar

from fastapi import APIRouter, HTTPException, Path, Query, Request, Response

from shared.config import BridgeConfig, TrustConfig
from shared.contracts.base import RequestModel
from shared.contracts.operation import AnyOperation, Operation
from shared.contracts.personal import withhold_people
from shared.errors import DecisionError
from shared.platform.service.auditing import audit_call
from shared.platform.service.person_fields import resolve_arguments
from shared.platform.service.request_limits import LimitedRoute

VPD_PATTERN: Final = r"^[0-9]{3,4}$"
Vpd = Annotated[str, Path(pattern=VPD_PATTERN)]

TrustLookup = Callable[[str], TrustConfig]

Result = TypeVar("Result")
Handler = Callable[..., Awaitable[Result]]


@dataclass(frozen=True, slots=True)
class _SuppliedFields:
    operation: AnyOperation
    values: Mapping[str, str]


_SUPPLIED: Final[ContextVar[_SuppliedFields | None]] = ContextVar("supplied_fields", default=None)


@contextmanager
def supply_fields(operation: AnyOperation, values: Mapping[str, str]) -> Iterator[None]:
    """Let a guard set fields of the request that an operation's handler receives, whatever the caller sent."""
    reset = _SUPPLIED.set(_SuppliedFields(operation, values) if values else None)
    try:
        yield
    finally:
        _SUPPLIED.reset(reset)


def _apply_supplied_fields(operation: AnyOperation, argument: object) -> object:
    supplied = _SUPPLIED.get()
    if supplied and supplied.operation is operation and isinstance(argument, RequestModel):
        return argument.model_copy(update=supplied.values)
    return argument


def handle(
    router: APIRouter,
    operation: Operation[..., Result],
    *,
    refusal_code: bool = True,
    **options: Any,  # noqa: ANN401 - FastAPI's route options
) -> Callable[[Handler[Result | Response]], Handler[Result]]:
    """Return a decorator that registers a function as the handler of an operation.

    The handler receives the path parameters and the operation's request model, and must return its response
    model. A DecisionError becomes a 409 response, whose detail starts with the error code unless
    ``refusal_code`` is false. Calls are audited as declared by the operation. Where a request takes a person,
    the handler gets their person ID, whatever name or number was sent.
    """

    def bind(handler: Handler[Any]) -> Handler[Result]:
        @wraps(handler)
        async def endpoint(**arguments: object) -> object:
            arguments = {name: _apply_supplied_fields(operation, value) for name, value in arguments.items()}
            people = await resolve_arguments(operation, arguments)

            async def run() -> object:
                people.conclude()
                try:
                    result = await handler(**arguments)
                except DecisionError as error:
                    raise HTTPException(409, str(error) if refusal_code else error.sentence) from error
                return result if isinstance(result, Response) else withhold_people(validate_response(operation, result))

            return await audit_call(operation, arguments, run)

        signature = inspect.signature(handler)
        if operation.method == "GET" or operation.has_raw_body:
            signature = _read_request_from_query(signature, operation)
        vars(endpoint).update(__signature__=signature, operation=operation)
        router.add_api_route(
            operation.path,
            endpoint,
            methods=[operation.method],
            status_code=operation.status,
            response_model_exclude_unset=True,
            route_class_override=LimitedRoute,
            **{"response_model": operation.response, **options},
        )
        return handler

    return bind


def require_trust(config: BridgeConfig, vpd: str) -> TrustConfig:
    """Return a trust's settings, or answer 404."""
    if (trust := config.trust(vpd)) is None:
        raise HTTPException(404, "trust not found on this bridge")
    return trust


def join_routers(*routers: APIRouter) -> APIRouter:
    """Return one router with the routes of all. ``include_router`` would analyse every route again at each level."""
    joined = APIRouter()
    joined.routes.extend(route for router in routers for route in router.routes)
    return joined


def validate_response(operation: AnyOperation, result: object) -> object:
    """Convert a handler's result to the response model. Tests wrap this function to reject undeclared keys."""
    return operation.parse(result)


def _read_request_from_query(signature: inspect.Signature, operation: AnyOperation) -> inspect.Signature:
    in_query: object = Annotated[operation.request, Query()]
    parameters = [
        parameter.replace(annotation=in_query) if parameter.annotation is operation.request else parameter
        for parameter in signature.parameters.values()
    ]
    return signature.replace(parameters=parameters)


async def reject_nul_characters(request: Request) -> None:
    """Reject URLs containing NUL characters, which PostgreSQL cannot store."""
    values = (*request.path_params.values(), *request.query_params.values())
    if any("\0" in str(value) for value in values):
        raise HTTPException(422, "a value contains a character that cannot be stored")
