"""Factory functions for all HTTP clients.

External calls (to an LMS, the identity provider or a webhook) honour ``HTTP_PROXY``, ``HTTPS_PROXY``, ``ALL_PROXY`` and
``NO_PROXY``. Internal calls carry the shared API token and never use a proxy. Both kinds trust the CAs from ``tls``,
and neither follows redirects.
"""

import ipaddress
import ssl
from collections.abc import Mapping
from typing import Final
from urllib.request import getproxies_environment

import httpx2

from shared.common.fencing import check_fences
from shared.errors import ConfigurationError
from shared.network.limited_client import LimitedClient
from shared.network.tls import get_shared_ssl_context

_DEFAULT_PORTS: Final = {"http": 80, "https": 443}
_POOLED: Final = httpx2.Limits(max_connections=100, max_keepalive_connections=20)
_UNPOOLED: Final = httpx2.Limits(max_keepalive_connections=0)


def create_external_client(
    *,
    timeout: float,
    base_url: str = "",
    headers: Mapping[str, str] | None = None,
    transport: httpx2.AsyncBaseTransport | None = None,
) -> httpx2.AsyncClient:
    """Create a client for an external server.

    ``transport`` can be a wrapper around ``create_external_transport()``, such as a throttle, or an in-process
    application.
    """
    transport = transport or create_external_transport()
    return LimitedClient(base_url=base_url, headers=headers, timeout=timeout, transport=transport, trust_env=False)


def create_internal_client(
    *,
    timeout: float,
    base_url: str = "",
    headers: Mapping[str, str] | None = None,
    transport: httpx2.AsyncBaseTransport | None = None,
) -> httpx2.AsyncClient:
    """Create a client for one of the bridge's services. It does not pool connections, so it need not be closed."""
    transport = transport or _RoutingTransport(use_proxy=False, limits=_UNPOOLED)
    return httpx2.AsyncClient(base_url=base_url, headers=headers, timeout=timeout, transport=transport, trust_env=False)


def create_external_transport() -> httpx2.AsyncBaseTransport:
    """Create a transport that selects its own proxy.

    This is needed because httpx2 ignores the proxy variables when given a custom transport.
    """
    return _RoutingTransport(use_proxy=True, limits=_POOLED)


def find_proxy(url: httpx2.URL | str) -> str | None:
    """Return the URL of the proxy for an external call, or None to connect directly."""
    url = httpx2.URL(url)
    proxies = getproxies_environment()
    proxy = proxies.get(url.scheme) or proxies.get("all")
    host, port = url.host.rstrip("."), url.port or _DEFAULT_PORTS.get(url.scheme)
    # A proxy cannot reach our loopback address, so always connect directly to local servers such as the sandbox or a
    # sidecar.
    exceptions = ["localhost", "127.0.0.0/8", "::1", *proxies.get("no", "").lower().replace(",", " ").split()]
    if not proxy or any(_matches_exception(entry, host, port) for entry in exceptions):
        return None
    return proxy if "://" in proxy else f"http://{proxy}"


def _matches_exception(entry: str, host: str, port: int | None) -> bool:
    """Return whether a ``NO_PROXY`` entry matches a host.

    An entry is ``*``, a domain, an IP address or a network, with an optional port.
    """
    if entry == "*":
        return True
    entry = entry.rpartition("://")[2]
    if entry.count(":") == 1 or "]:" in entry:
        entry, _, entry_port = entry.rpartition(":")
        if entry_port != str(port):
            return False
    try:
        return ipaddress.ip_address(host) in ipaddress.ip_network(entry.strip("[]"), strict=False)
    except ValueError:
        domain = entry.lstrip("*").strip(".")
        return host == domain or host.endswith(f".{domain}")


class _RoutingTransport(httpx2.AsyncBaseTransport):
    """Keeps one connection pool per proxy and SSL context, so that replacing a CA file needs no restart."""

    def __init__(self, *, use_proxy: bool, limits: httpx2.Limits) -> None:
        self._use_proxy = use_proxy
        self._limits = limits
        self._pools: dict[tuple[str | None, ssl.SSLContext | None], httpx2.AsyncBaseTransport] = {}

    async def handle_async_request(self, request: httpx2.Request) -> httpx2.Response:
        request.extensions["trace"] = _check_fences_before_sending
        proxy = find_proxy(request.url) if self._use_proxy else None
        # Loading the system's certificates is slow, so skip it for plain HTTP.
        needs_tls = request.url.scheme == "https" or (proxy or "").lower().startswith("https:")
        try:
            context = get_shared_ssl_context() if needs_tls else None
            if (proxy, context) not in self._pools:
                self._pools[proxy, context] = self._create_pool(proxy, context)
        except ConfigurationError as error:  # callers expect httpx2 errors; ``describe_failure`` finds the cause
            raise httpx2.ConnectError(error.sentence, request=request) from error
        return await self._pools[proxy, context].handle_async_request(request)

    def _create_pool(self, proxy_url: str | None, context: ssl.SSLContext | None) -> httpx2.AsyncBaseTransport:
        proxy = _parse_proxy(proxy_url, context) if proxy_url else None
        verify = context or ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)  # an empty context trusts no server
        return httpx2.AsyncHTTPTransport(verify=verify, proxy=proxy, limits=self._limits)

    async def aclose(self) -> None:
        while self._pools:
            await self._pools.popitem()[1].aclose()


async def _check_fences_before_sending(event: str, _: object) -> None:
    """Check at the last moment, because waiting for a connection and opening it can take long."""
    if event.endswith(("send_request_headers.started", "send_request_body.started")):
        check_fences()


def _parse_proxy(proxy_url: str, context: ssl.SSLContext | None) -> httpx2.Proxy:
    try:
        url = httpx2.URL(proxy_url)
    except httpx2.InvalidURL:
        url = httpx2.URL()
    if url.scheme not in _DEFAULT_PORTS or not url.host:  # never echo the URL, which may contain a password
        raise ConfigurationError("HTTPS_PROXY, HTTP_PROXY or ALL_PROXY must be a URL such as http://proxy.example:3128")
    return httpx2.Proxy(url, ssl_context=context if url.scheme == "https" else None)
