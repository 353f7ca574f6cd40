"""Offers the other services' operations at the console's address, where the caller's roles are checked."""

import inspect
from collections.abc import Awaitable, Callable
from typing import Final

from fastapi import APIRouter, Depends, HTTPException, Request, Response
from fastapi.responses import JSONResponse

from services.console.peers import SERVICES
from shared.audit.scope import get_scope
from shared.catalogue import list_operations
from shared.contracts.base import NoParameters, RequestModel
from shared.contracts.operation import AnyOperation
from shared.contracts.personal import is_counts_only, withhold_people
from shared.contracts.rights import Right
from shared.network.service_client import RefusedError, ServiceClient, ServiceError
from shared.platform.service.person_fields import refer_to_fields, refer_to_path
from shared.platform.service.routing import handle, reject_nul_characters

_FORWARDED_HEADERS: Final = ("content-type", "content-disposition")


def list_forwarded_operations() -> list[AnyOperation]:
    """Return the operations that people may call in another service, fixed paths before those that they also match."""
    offered = (found for found in list_operations() if found.service in SERVICES and found.right is not Right.INTERNAL)
    return sorted(offered, key=lambda operation: operation.path.count("/{"))


def make_gateway_router(client: ServiceClient) -> APIRouter:
    """Return a route for each forwarded operation. The OpenAPI document describes it from its own service's."""
    router = APIRouter(dependencies=[Depends(reject_nul_characters)], include_in_schema=False)
    for operation in list_forwarded_operations():
        handle(router, operation, response_model=None)(_create_forwarder(client, operation))
    return router


def _create_forwarder(client: ServiceClient, operation: AnyOperation) -> Callable[..., Awaitable[Response]]:
    async def forward(request: Request, fields: RequestModel | None = None) -> Response:
        fields = await refer_to_fields(fields) if fields else None
        values = fields.model_dump(mode="json", exclude_unset=True, by_alias=True) if fields else {}
        content = request.stream() if operation.has_raw_body else None
        get_scope().is_passed_on = True
        try:
            forwarded = operation.at(*refer_to_path(request.path_params))
            response = await client.send(forwarded, values, content, is_parsed=is_counts_only())
        except RefusedError as error:
            raise HTTPException(error.status, error.detail) from None
        except ServiceError as error:
            outcome = "Try again in a moment" if operation.method == "GET" else "Check whether it was done"
            raise HTTPException(503, f"{error.sentence}. {outcome}") from None
        if is_counts_only() and response.headers.get("content-type") == "application/json":
            return JSONResponse(
                operation.to_json(withhold_people(operation.parse(response.json()))), response.status_code
            )
        headers = {name: response.headers[name] for name in _FORWARDED_HEADERS if name in response.headers}
        return Response(response.content, response.status_code, headers)

    models: dict[str, object] = {"request": Request}
    if operation.request is not NoParameters:
        models["fields"] = operation.request
    parameters = [inspect.Parameter(name, inspect.Parameter.KEYWORD_ONLY, annotation=m) for name, m in models.items()]
    vars(forward)["__signature__"] = inspect.Signature(parameters)
    return forward
