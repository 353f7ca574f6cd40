"""A bridge with two trusts, and the endpoints that must keep them apart."""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import quote

import httpx2
from fastapi import Depends, FastAPI
from fastapi.routing import APIRoute

from esrbridge.console import create_console_app
from esrbridge.embedded import Bridge
from services.console.web.access.demo import DemoAccounts
from services.console.web.access.guard import ApiClient, api_guard
from services.console.web.access.rights import ALL_ROLES, Caller
from services.console.web.access.sessions import SessionStore
from services.console.web.app import PAGES
from shared.common.clock import FixedClock
from shared.contracts.rights import Right
from tests.service.harness import bearer
from tests.support.service_apis import api_routes

OURS, THEIRS = "991", "739"
WORD = re.compile(r"[\w.@|-]{5,}")
TIMESTAMP = re.compile(r"[\d.TZ-]*\d\d-\d\d[\d.TZ-]*|\d\d\.\d+")
CALLER = Caller("robot", "A Robot", {OURS: frozenset(ALL_ROLES)})


def words(text: str) -> set[str]:
    return {word for word in WORD.findall(text) if not TIMESTAMP.fullmatch(word)}


@dataclass
class SeenValues:
    """The values seen in responses, by JSON key."""

    values: dict[str, set[str]] = field(default_factory=lambda: defaultdict(set))
    words: set[str] = field(default_factory=set)

    def record(self, response: httpx2.Response) -> None:
        self.words |= words(response.text)
        if response.headers.get("content-type", "").startswith("application/json"):
            for name, value in leaves(response.json()):
                self.values[name].add(value)

    def for_parameter(self, parameter: str) -> list[str]:
        """Return candidate values for a path parameter, whose name may differ from the JSON key."""
        names = {"letter": ("id",), "one": ("person_id",), "other": ("person_id",), "person": ("person_id",)}
        candidates = {value for name in names.get(parameter, (parameter,)) for value in self.values[name]}
        return sorted(candidates | ({"1", "2", "3"} if parameter in ("number", "line", "version") else set()))


def leaves(value: Any, name: str = "") -> Iterator[tuple[str, str]]:
    if isinstance(value, Mapping):
        for key, child in value.items():
            yield from leaves(child, str(key))
    elif isinstance(value, list):
        for child in value:
            yield from leaves(child, name)
    elif isinstance(value, str | int) and not isinstance(value, bool) and value != "":
        yield name, str(value)


@dataclass(frozen=True)
class Endpoint:
    """A service route, a route of the console's API, or a page."""

    client: httpx2.AsyncClient
    method: str
    path: str
    queries: tuple[str, ...]
    fields: tuple[str, ...] = ()
    guarded: bool = True
    """Whether it checks rights at the trust. The services' own routes are open only to the bridge itself."""

    async def call(
        self, vpd: str, values: Mapping[str, str], params: Mapping[str, str], body: Mapping[str, str]
    ) -> Any:
        path = self.path.replace("{vpd}", vpd)
        for name, value in values.items():
            path = re.sub(rf"{{{name}(:path)?}}", quote(value, safe=""), path)
        form = {"data": body} if "csrf" in body else {"json": body}
        return await self.client.request(self.method, path, params=params, **({} if self.method == "GET" else form))

    @property
    def parameters(self) -> list[str]:
        return [name for name in re.findall(r"{(\w+)(?::path)?}", self.path) if name != "vpd"]


def body_fields(route: APIRoute) -> tuple[str, ...]:
    """Return the fields of a JSON body."""
    models = [param.field_info.annotation for param in route.dependant.body_params]
    return tuple(name for model in models for name in getattr(model, "model_fields", ()))


@dataclass
class TwoTrustBridge:
    """Two trusts on one bridge, and all its endpoints."""

    bridge: Bridge
    endpoints: list[Endpoint]
    csrf: str = ""

    async def crawl(self, vpd: str, endpoints: Iterable[Endpoint]) -> SeenValues:
        """Call every read endpoint as one of the trust's own users, with the values from earlier responses.

        The second round has the values that the first found too late. Only the audit trail is read again with the same
        values, because reading adds to it.
        """
        seen_values, calls = SeenValues(), set()
        for _ in range(2):
            for endpoint in endpoints:
                chosen = [seen_values.for_parameter(name)[:40] for name in endpoint.parameters]
                for values in zip(*chosen, strict=False) if chosen else [()]:
                    if (endpoint, values) in calls and "/audit" not in endpoint.path:
                        continue
                    calls.add((endpoint, values))
                    params = {"reveal": "true"} if "reveal" in endpoint.queries else {}
                    seen_values.record(
                        await endpoint.call(vpd, dict(zip(endpoint.parameters, values, strict=True)), params, {})
                    )
        return seen_values


def list_api_endpoints(bridge: Bridge) -> list[Endpoint]:
    endpoints = []
    for name, component in bridge.components.items():
        app = FastAPI()
        check = api_guard("", [ApiClient("a robot's token", CALLER)], None)
        app.include_router(component.router, dependencies=[Depends(check)] if name == "console" else [])
        client = httpx2.AsyncClient(
            transport=httpx2.ASGITransport(app), base_url=f"http://{name}", headers=bearer("a robot's token")
        )
        for route in api_routes(component.router.routes):
            queries = tuple(param.name for param in route.dependant.query_params)
            endpoints += [
                Endpoint(client, method, route.path, queries, body_fields(route), guarded=name == "console")
                for method in sorted(route.methods)
            ]
    return endpoints


async def discover_endpoints(bridge: Bridge, clock: FixedClock) -> TwoTrustBridge:
    """Return the bridge with its pages too. Each page is read to learn the names of its fields."""
    endpoints = list_api_endpoints(bridge)
    pages = create_console_app(bridge, clock, DemoAccounts(bridge.config))
    browser = httpx2.AsyncClient(transport=httpx2.ASGITransport(pages), base_url="http://console")
    sessions = SessionStore(bridge.components["console"].work.engine, bridge.config.console.session)
    browser.cookies.set("esrbridge-session", await sessions.open(CALLER))
    texts = [(await browser.get(path.replace("{vpd}", OURS))).text for (method, path) in PAGES if method == "GET"]
    names = re.findall(r'name="(\w+)"|[?&;](\w+)=', "".join(texts))
    field_names = tuple(sorted({form_name or query_name for form_name, query_name in names} - {"csrf"}))
    endpoints += [
        Endpoint(browser, method, path, field_names, field_names)
        for (method, path), page in PAGES.items()
        if isinstance(page.right, Right)
    ]
    [csrf] = {token for text in texts for token in re.findall(r'name="csrf" value="([^"]+)"', text)}
    return TwoTrustBridge(bridge, endpoints, csrf)
