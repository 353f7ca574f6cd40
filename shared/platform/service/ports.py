"""A service's ports, and the filter for the public one: ingest's sender routes, and the console's pages and tokens.

Sender routes have the trust in the middle of the path, which neither an Ingress nor an HTTPRoute can match portably.
The service therefore filters requests itself, and a reverse proxy can safely forward everything to this port.
"""

import socket
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from typing import Final

from starlette.datastructures import Headers
from starlette.responses import JSONResponse
from starlette.routing import BaseRoute, Match, Mount, compile_path
from starlette.types import ASGIApp, Receive, Scope, Send

from shared.errors import ConfigurationError
from shared.platform.service.authentication import is_same_token
from shared.platform.service.component import Component

HEALTH_ROUTE: Final = ("GET", "/health/serving")
"""Served for load balancers, which probe the port they forward to. The response identifies no trust."""

_ON_PUBLIC_PORT: Final = "esrbridge.on_public_port"

PublicFilter = Callable[[Scope], bool]


def is_api_path(path: str) -> bool:
    """Return whether a path belongs to the API, which answers in JSON even if it has no such route."""
    return path == "/v1" or path.startswith("/v1/")


def is_on_public_port(scope: Scope) -> bool:
    """Return whether a request came to the public port."""
    return _ON_PUBLIC_PORT in scope


def create_public_filter(component: Component, routes: Sequence[BaseRoute]) -> PublicFilter:
    """Create a predicate for whether a request is public. ``routes`` must list all of the service's routes."""
    allowed = [(method, compile_path(path)[0]) for method, path in (*component.sender_routes, HEALTH_ROUTE)]
    private = [route for route in routes if not isinstance(route, Mount)]

    def is_public(scope: Scope) -> bool:
        if any(scope["method"] == method and path.fullmatch(scope["path"]) for method, path in allowed):
            return True
        if is_api_path(scope["path"]):
            token = Headers(scope=scope).get("authorization", "").partition(" ")[2]
            return any(is_same_token(token, own) for own in component.public_tokens)
        return component.pages is not None and all(route.matches(dict(scope))[0] is Match.NONE for route in private)

    return is_public


class PublicPortMiddleware:
    """Returns 404 for requests to non-public routes on the public port."""

    def __init__(self, app: ASGIApp, port: int, is_public: PublicFilter) -> None:
        self._app = app
        self._port = port
        self._is_public = is_public

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Handle a request, taking the port from the socket address in ``server``, which headers cannot spoof."""
        app = self._app
        if scope["type"] == "http" and scope["server"][1] == self._port:
            scope[_ON_PUBLIC_PORT] = True
            if not self._is_public(scope):
                app = JSONResponse({"detail": "Not Found"}, 404)
        await app(scope, receive, send)


@contextmanager
def bind_ports(host: str, ports: Iterable[int]) -> Iterator[list[socket.socket]]:
    """Bind each port on every address of ``host``, and close the sockets afterwards.

    The sockets refuse connections until uvicorn has started the application and listens on them, as probes expect.
    Raises ConfigurationError if a port cannot be bound.
    """
    with ExitStack() as stack:
        sockets = []
        for port in ports:
            try:
                addresses = socket.getaddrinfo(host or None, port, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE)
                for family, kind, protocol, _, address in dict.fromkeys(addresses):
                    try:
                        listener = stack.enter_context(socket.socket(family, kind, protocol))
                    except OSError:
                        if len(addresses) == 1:
                            raise
                        continue  # "localhost" may resolve to ::1 on a machine without IPv6
                    listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                    if family == socket.AF_INET6:
                        listener.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
                    listener.bind(address)
                    sockets.append(listener)
            except OSError as error:
                raise ConfigurationError(
                    f"Cannot listen on {host} port {port}: {error.strerror}. "
                    "Check ESRBRIDGE_HOST, ESRBRIDGE_PORT and ESRBRIDGE_PUBLIC_PORT."
                ) from error
        yield sockets
