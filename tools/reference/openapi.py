"""Builds the OpenAPI documents of what users may call: the console's API, and the routes for senders.

An operation's declaration says whether it is offered, and to whom. The route of the service that carries it out has its
purpose, parameters and responses.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from importlib import import_module
from pathlib import Path
from typing import Final

from fastapi import FastAPI
from fastapi.openapi.utils import get_openapi
from fastapi.routing import RouteContext, iter_route_contexts

from services.console.gateway import list_forwarded_operations
from services.console.web.access import rights
from shared.common.clock import SystemClock
from shared.common.json_types import Json
from shared.common.release import RELEASE
from shared.config import BridgeConfig
from shared.contracts.operation import AnyOperation
from shared.contracts.rights import Right
from shared.db.engine import TrustReader, make_engine
from shared.db.releases import SERVICES
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.memory import MemoryBroker
from shared.platform.features.declaration import load_service
from shared.platform.service.component import Context
from shared.platform.service.loops import ServiceLoops
from shared.platform.service.ports import is_api_path
from shared.platform.service.web import create_http_app
from shared.settings.config_source import StaticConfigSource
from tools.reference.markdown import format_codes

_CONSOLE: Final = (
    "Everything that people and scripts may call at the console's address. Send a console token, which has the roles "
    "of its grants. Where a route has several media types, its parameter `format` chooses. The public port answers "
    "404 instead of 401, and does not take the shared token."
)
_SENDERS: Final = "What a trust's LMS or volunteer system may call at the address of `ingest`, with a sender token."

_ERROR: Final = {"$ref": "#/components/schemas/ErrorResponse"}
_INVALID_FIELDS: Final = {"$ref": "#/components/schemas/HTTPValidationError"}


@dataclass(frozen=True, slots=True)
class _OfferedRoute:
    route: RouteContext
    callers: str


def build_documents() -> dict[str, Json]:
    """Return the documents, by the name of their file."""
    routes = {service: _list_routes(service) for service in SERVICES}
    for_console = [route for route in routes["console"] if _is_offered(route)]
    for operation in list_forwarded_operations():
        for_console += [route for route in routes[operation.service] if _get_operation(route) is operation]
    console = [_OfferedRoute(route, _describe_callers(route)) for route in for_console]
    senders = [
        _OfferedRoute(route, "shared token, sender token") for route in routes["ingest"] if _is_for_senders(route)
    ]
    return {
        "console": _build_document("ESR Bridge", _CONSOLE, console),
        "senders": _build_document("ESR Bridge: senders", _SENDERS, senders),
    }


def build_offline_app(service: str) -> FastAPI:
    """Return a service's application for inspection. Nothing is started, so the engine never connects."""
    engine, broker, clock = make_engine("postgresql://unused", name=service), MemoryBroker(), SystemClock()
    config = BridgeConfig.model_validate({"trusts": [{"vpd": "999"}]})
    work, reader = UnitOfWorkFactory(service, engine, broker, clock), TrustReader(engine, service)
    context = Context(config, work, broker, clock, reader, files=Path("files"), archive=Path("archive"), embedded=False)
    component = import_module(f"services.{service}.main").build(context)
    return create_http_app(context, component, ServiceLoops(component, 1.0), StaticConfigSource(config), token="")


def _list_routes(service: str) -> list[RouteContext]:
    """Return the routes that a service answers itself."""
    routes = iter_route_contexts(build_offline_app(service).routes)
    return [route for route in routes if getattr(route, "include_in_schema", False)]


def _get_operation(route: RouteContext) -> AnyOperation | None:
    return getattr(route.endpoint, "operation", None)


def _is_offered(route: RouteContext) -> bool:
    if not is_api_path(route.path or ""):
        return True
    operation = _get_operation(route)
    return operation is not None and operation.right is not Right.INTERNAL


def _is_for_senders(route: RouteContext) -> bool:
    return any((method, route.path) in load_service("ingest").sender_routes for method in route.methods or ())


def _describe_callers(route: RouteContext) -> str:
    operation = _get_operation(route)
    if operation is None or operation.right is Right.INTERNAL:
        return "anyone"
    roles = _list_roles(operation.right)
    callers = format_codes(roles)
    if not operation.is_decision and operation.right in rights.SHARED_TOKEN_RIGHTS:
        callers = f"shared token, {callers}"
    revealing = _list_roles(operation.reveal_right)
    if revealing and revealing != roles:
        callers += f"; with `reveal`, {format_codes(revealing)}"
    return callers


def _list_roles(right: Right) -> list[str]:
    return [role for role, granted in rights.ROLES.items() if right in granted]


def _build_document(title: str, description: str, offered: Sequence[_OfferedRoute]) -> Json:
    routes = [item.route for item in offered]
    document = get_openapi(title=title, version=RELEASE, description=description, routes=routes)
    for item in offered:
        (method,) = item.route.methods or set()
        described = document["paths"][item.route.path_format][method.lower()]
        described["description"] += f"\n\nCallers: {item.callers}."
        described["x-callers"] = item.callers
        if "security" in described:
            _add_refusals(described["responses"])
        if "parameters" in described:
            described["parameters"] = _drop_accept(described["parameters"])
    document["paths"] = dict(sorted(document["paths"].items()))
    return document


def _add_refusals(responses: Json) -> None:
    """Add the errors that FastAPI cannot see: the guard's 403, and a 422 whose detail is a sentence."""
    responses["403"] = {
        "description": "The token may not make this request",
        "content": {"application/json": {"schema": _ERROR}},
    }
    for status, response in responses.items():  # FastAPI gives an error the media type of its route's success
        if status >= "400" and "content" in response:
            response["content"] = {"application/json": next(iter(response["content"].values()))}
    if "422" in responses:
        invalid = responses["422"]["content"]["application/json"]
        if invalid["schema"] == _INVALID_FIELDS:
            invalid["schema"] = {"anyOf": [_INVALID_FIELDS, _ERROR]}


def _drop_accept(parameters: Iterable[Json]) -> list[Json]:
    """Leave out the header ``Accept``, which the console does not pass on."""
    return [parameter for parameter in parameters if (parameter["in"], parameter["name"]) != ("header", "accept")]
