"""An embedded bridge whose services are behind their real guards, with a console token for each role."""

import re
from contextlib import asynccontextmanager
from dataclasses import dataclass

import httpx2
from fastapi import FastAPI

from esrbridge.embedded import Bridge, open_bridge
from services.console import audit_trail, main
from services.console.audit_trail import AuditFilter
from services.console.web.access.rights import ROLES, Caller
from services.console.web.access.sessions import SessionStore
from shared.common.clock import FixedClock
from shared.platform.service.authentication import create_token_guard
from shared.platform.service.component import Context
from shared.platform.service.web import add_api_routes
from tests.service.console.web.rig import NOON
from tests.service.harness import bearer
from tests.support.requests import SAMPLES, make_sample
from tests.support.trust_settings import build_bridge_config

SHARED = "the token that the services share"
RELAY_KEY = "the key in the database"
WARD = "5000010"
COMBINED_ROLES = ("manager and viewer",)


def split_roles(role):
    return role.split(" and ")


def get_token(role):
    return f"the token of the role {role}"


def get_holder(role):
    return role.replace(" ", "-")


async def send(client, operation, who, vpd="991", **overrides):
    """Call an operation with sample values."""
    path = re.sub(r"\{(\w+)\}", lambda name: vpd if name[1] == "vpd" else SAMPLES.get(name[1], "1"), operation.path)
    fields = make_sample("", operation.request) | ({"reveal": True} if "reveal" in operation.fields else {})
    if operation.method == "GET" or operation.has_raw_body:
        return await client.request(operation.method, path, params=fields | overrides, content=b"x")
    return await client.post(path, json=fields | ({"who": who} if "who" in operation.fields else {}) | overrides)


@dataclass
class GuardedBridge:
    bridge: Bridge
    apps: dict[str, FastAPI]

    def connect(self, token, service="console", **headers):
        transport = httpx2.ASGITransport(self.apps[service])
        return httpx2.AsyncClient(transport=transport, base_url=f"http://{service}", headers=bearer(token) | headers)

    async def sign_in(self, role):
        """Return a browser with a session, and its CSRF token."""
        sessions = SessionStore(self.bridge.components["console"].work.engine, self.bridge.config.console.session)
        cookie = await sessions.open(
            Caller(get_holder(role), "A Person", {"991": frozenset(split_roles(role))}, {"991": (WARD,)})
        )
        transport, cookies = httpx2.ASGITransport(self.apps["console"]), {"__Host-esrbridge-session": cookie}
        browser = httpx2.AsyncClient(transport=transport, base_url="https://console", cookies=cookies)
        return browser, re.search(r'name="csrf" value="([^"]+)"', (await browser.get("/accessibility")).text)[1]

    async def list_audit_entries(self):
        """Return the trail as the Audit page lists it, newest first."""
        await self.bridge.until_idle()
        async with self.bridge.readers["console"].trust("991") as connection:
            page = await audit_trail.list_entries(connection, "991", AuditFilter(), limit=1000)
        return [entry.model_dump() for entry in page.entries]


def write_tokens(folder):
    """Return the settings of a token for each role, and for each pair in ``COMBINED_ROLES``."""
    tokens = []
    for role in (*ROLES, *COMBINED_ROLES):
        (folder / role).write_text(get_token(role), encoding="utf-8")
        grants = [
            {"trust": "991", "roles": [name], "organisations": [WARD] if name == "manager" else []}
            for name in split_roles(role)
        ]
        tokens.append({"name": get_holder(role), "token_file": folder / role, "grants": grants})
    return tokens


def guard_bridge(bridge):
    guarded, config = GuardedBridge(bridge, {}), bridge.config
    context = Context(
        config,
        bridge.components["console"].work,
        bridge.broker,
        bridge.clock,
        bridge.readers["console"],
        bridge.folder,
        bridge.folder,
        embedded=False,
        api_token=SHARED,
        relay_key=RELAY_KEY,
        peers=lambda service: guarded.connect(SHARED, service),
    )
    for name, component in {**bridge.components, "console": main.build(context)}.items():
        app = guarded.apps[name] = FastAPI()
        guard = component.guard or create_token_guard(SHARED, RELAY_KEY, config, component.sender_routes)
        add_api_routes(app, component, bridge.readers[name], lambda: config.trusts, guard)
        if component.pages:
            app.mount("/", component.pages)
    return guarded


@asynccontextmanager
async def open_guarded_bridge(folder, **trust_settings):
    console = {"tokens": write_tokens(folder)}
    config = build_bridge_config({"trusts": [{"vpd": "991"} | trust_settings, {"vpd": "992"}], "console": console})
    async with open_bridge(config, folder, FixedClock(NOON)) as bridge:
        yield guard_bridge(bridge)
