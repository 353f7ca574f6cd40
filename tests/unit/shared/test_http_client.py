"""The proxy rules, and that no client is made outside the factory."""

import ast
from pathlib import Path

import httpx2
import pytest

from shared.network.http_client import create_external_client, find_proxy
from shared.network.tls import describe_failure

ROOT = Path(__file__).parents[3]
PROXY = "http://proxy.example:3128"

CONSTRUCTORS = {
    *(f"httpx2.{name}" for name in ("AsyncClient", "Client", "AsyncHTTPTransport", "HTTPTransport")),
    *(f"{module}.{verb}" for module in ("httpx2", "requests") for verb in ("get", "post", "request", "stream")),
    *("requests.Session", "urllib.request.urlopen", "http.client.HTTPConnection", "http.client.HTTPSConnection"),
    *("httpx2.create_ssl_context", "ssl.create_default_context", "ssl.SSLContext"),
}
FACTORIES = {"shared/network/http_client.py", "shared/network/tls.py", "shared/messaging/tracing/spans.py"}


@pytest.fixture(autouse=True)
def only_https_proxy(monkeypatch):
    for name in ("no_proxy", "http_proxy", "https_proxy", "all_proxy"):
        monkeypatch.delenv(name, raising=False)
        monkeypatch.delenv(name.upper(), raising=False)
    monkeypatch.setenv("HTTPS_PROXY", "proxy.example:3128")


@pytest.mark.parametrize(
    ("no_proxy", "url", "expected"),
    [
        ("", "https://lms.example", PROXY),
        ("", "http://lms.example", None),
        ("", "https://localhost:8443", None),
        ("", "https://[::1]", None),
        ("*", "https://lms.example", None),
        ("a.example, LMS.example", "https://www.lms.example", None),
        ("lms.example", "https://otherlms.example", PROXY),
        (".lms.example", "https://lms.example", None),
        ("*.example", "https://lms.example", None),
        ("lms.example:443", "https://lms.example", None),
        ("lms.example:8443", "https://lms.example", PROXY),
        ("192.0.2.0/24", "https://192.0.2.7", None),
        ("192.0.2.0/24", "https://198.51.100.7", PROXY),
        ("2001:db8::/32", "https://[2001:db8::7]", None),
        ("[2001:db8::7]:443", "https://[2001:db8::7]", None),
    ],
)
def test_no_proxy_names_domains_ports_and_networks(monkeypatch, no_proxy, url, expected):
    monkeypatch.setenv("NO_PROXY", no_proxy)
    assert find_proxy(url) == expected


async def test_an_unusable_proxy_is_named_without_its_password(monkeypatch):
    monkeypatch.setenv("HTTPS_PROXY", "socks5://bridge:canary@proxy.example")
    async with create_external_client(timeout=1) as client:
        with pytest.raises(httpx2.ConnectError) as failure:
            await client.get("https://lms.example")
    assert "HTTPS_PROXY" in describe_failure(failure.value)
    assert "canary" not in describe_failure(failure.value)


def list_calls(source):
    """Return the qualified names of everything that a module calls."""
    nodes = list(ast.walk(ast.parse(source)))
    names = {}
    for node in nodes:
        if isinstance(node, ast.Import | ast.ImportFrom):
            prefix = f"{node.module}." if isinstance(node, ast.ImportFrom) else ""
            for alias in node.names:
                name = alias.name if alias.asname else alias.name.partition(".")[0]
                names[alias.asname or name] = prefix + name
    calls = (ast.unparse(node.func).partition(".") for node in nodes if isinstance(node, ast.Call))
    return {names[first] + dot + rest for first, dot, rest in calls if first in names}


def calls_a_constructor(source):
    packages = {name.partition(".")[0] for name in CONSTRUCTORS}
    if not any(package in source for package in packages):  # parsing every module takes seconds
        return False
    return bool(list_calls(source) & CONSTRUCTORS)


def test_clients_and_tls_contexts_are_made_only_by_the_factories():
    assert list_calls("from httpx2 import AsyncClient as Client\nClient()") <= CONSTRUCTORS
    offenders = {
        str(path.relative_to(ROOT))
        for package in ("esrbridge", "services", "shared")
        for path in (ROOT / package).rglob("*.py")
        if calls_a_constructor(path.read_text())
    }
    assert offenders == FACTORIES, "use shared.network.http_client and shared.network.tls"
