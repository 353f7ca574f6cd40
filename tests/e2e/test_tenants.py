"""Tenant isolation: a user of one trust cannot read or change another's data through any route or page.

Both trusts run the sample story. The other trust has its own people, files and numbers, so every word that appears only
in its responses is a secret. ``make tenants`` makes 100,000 attempts.
"""

import json
import os
import random
import re
from collections import defaultdict
from collections.abc import AsyncIterator, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from urllib.parse import quote, unquote_plus

import httpx2
import pytest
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
from shared.formats.cstf import SUBJECTS
from tests.e2e import story
from tests.e2e.trusts import (
    open_folder,
    write_settings,
)
from tests.service.harness import bearer
from tests.service.test_service_apis import api_routes

ATTEMPTS = int(os.environ.get("ESRBRIDGE_TEST_ATTEMPTS", "1500"))
OURS, THEIRS = "991", "739"
THEIR_VALUES = {b"Sampleton": b"Otherton", b"Mockford": b"Elseford", b"Placeholder": b"Strangerson",
           b"Specimen": b"Foreigner", b"Fern": b"Wilma", b"Rowan": b"Tamsin", b"Orla": b"Petra", b"90000": b"77300",
           b"QQ123456": b"QQ765432", b"31000": b"38200", b"12000": b"13900"}  # fmt: skip
"""Replacements that make the other trust's files differ from the story's."""
WORD = re.compile(r"[\w.@|-]{5,}")
TIMESTAMP = re.compile(r"[\d.TZ-]*\d\d-\d\d[\d.TZ-]*|\d\d\.\d+")
PUBLIC = {form for title in SUBJECTS for word in WORD.findall(title) for form in (word, word.capitalize())}
"""The words in the national framework's subject names, which pages show to any user."""
CALLER = Caller("robot", "A Robot", {OURS: frozenset(ALL_ROLES)})
FOREIGN_VPDS = (THEIRS, f"{OURS}%2F..%2F{THEIRS}", f"{OURS}/../{THEIRS}", f" {THEIRS}", f"{OURS},{THEIRS}", "*", "%25")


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
    csrf: str

    async def crawl(self, vpd: str, endpoints: Iterable[Endpoint]) -> SeenValues:
        """Call every read endpoint as one of the trust's own users, with the values from earlier responses."""
        seen_values = SeenValues()
        for _ in range(2):
            for endpoint in endpoints:
                chosen = [seen_values.for_parameter(name)[:40] for name in endpoint.parameters]
                for values in zip(*chosen, strict=False) if chosen else [()]:
                    params = {"reveal": "true"} if "reveal" in endpoint.queries else {}
                    seen_values.record(
                        await endpoint.call(vpd, dict(zip(endpoint.parameters, values, strict=True)), params, {})
                    )
        return seen_values


@pytest.fixture
async def building(tmp_path: Path) -> AsyncIterator[TwoTrustBridge]:
    async with open_folder(write_settings(tmp_path, {OURS: {}, THEIRS: {}})) as bridge:
        for (name, ours), (_, theirs) in zip(story.files(OURS), story.files(THEIRS), strict=True):
            story.put(tmp_path, OURS, name, ours)
            story.put(
                tmp_path, THEIRS, name, re.sub(b"|".join(THEIR_VALUES), lambda match: THEIR_VALUES[match[0]], theirs)
            )
            await bridge.until_idle()
        yield await discover_endpoints(bridge, bridge.clock)


async def discover_endpoints(bridge: Bridge, clock: FixedClock) -> TwoTrustBridge:
    endpoints = []
    for name, component in bridge.components.items():
        app = FastAPI()
        check = api_guard("", [ApiClient("a robot's token", CALLER)])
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


async def test_user_cannot_read_or_change_data_of_another_trust(building: TwoTrustBridge) -> None:
    services = [endpoint for endpoint in building.endpoints if endpoint.method == "GET" and not endpoint.guarded]
    ours, theirs = await building.crawl(OURS, services), await building.crawl(THEIRS, services)
    secrets = theirs.words - ours.words - PUBLIC
    assert {"Otherton", "7730001", story.FULL.format(vpd=THEIRS)} <= secrets
    foreign = sorted({value for values in theirs.values.values() for value in values if words(value) & secrets})

    rng = random.Random(ATTEMPTS)
    status_codes, refused_subjects = set(), set()
    for number in range(ATTEMPTS):
        endpoint = building.endpoints[number % len(building.endpoints)]
        vpd = rng.choice(FOREIGN_VPDS) if endpoint.guarded and rng.random() < 0.3 else OURS
        values = {name: rng.choice(theirs.for_parameter(name) or foreign) for name in endpoint.parameters}
        params = {name: rng.choice(foreign) for name in endpoint.queries if rng.random() < 2 / len(endpoint.queries)}
        body = {name: rng.choice(foreign) for name in endpoint.fields} | {"who": CALLER.who, "why": "a test"}
        if (endpoint.method, endpoint.path) in PAGES and endpoint.method == "POST":
            body["csrf"] = building.csrf
        response = await endpoint.call(vpd, values, params, body)
        sent_words = words(unquote_plus(str(response.request.url))) | words(json.dumps(body))
        if endpoint.method == "POST" and vpd == OURS and response.status_code in (404, 409):
            refused_subjects |= words(" ".join([*values.values(), body.get("reference", "")]))
        # The audit trail repeats the ID that a refused action was sent with.
        sent_words |= refused_subjects if "/audit" in endpoint.path else set()
        leaked = (words(response.text) & secrets) - sent_words
        assert not leaked, (endpoint.method, str(response.request.url), body, sorted(leaked)[:5])
        # 503: the console's API calls other services over HTTP, and none are running here.
        assert response.status_code in (503, *range(500)), (endpoint.method, str(response.request.url), body)
        status_codes.add(response.status_code)

    assert {200, 403, 404} <= status_codes
    assert (await building.crawl(THEIRS, services)).words == theirs.words
