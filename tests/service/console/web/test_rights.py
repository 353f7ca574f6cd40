"""Every console route requires a right, and callers can reach only what their rights allow."""

from collections.abc import AsyncIterator, Mapping
from datetime import date
from pathlib import Path
from unittest.mock import AsyncMock

import httpx2
import pytest
from fastapi import Depends, FastAPI
from starlette.applications import Starlette
from starlette.routing import Mount, Route

from services.console.erasure.retention import Retention
from services.console.main import build
from services.console.web.access.guard import ApiClient, api_guard
from services.console.web.access.rights import ROLES, Caller, OpenAccess, create_caller
from services.console.web.app import PAGES
from services.console.web.headers import SecurityHeaders
from shared.catalogue import list_operations
from shared.config.console import RoleName, TokenGrant
from shared.contracts.rights import Right
from shared.contracts.staff.erasure import RetentionReport
from shared.messaging.memory import MemoryBroker
from shared.platform.service.component import Context
from tests.service.conftest import Serve
from tests.service.console.web.rig import ConsoleRig, open_console_rig
from tests.service.harness import bearer
from tests.support.service_apis import api_routes

RIGHTS = {route: page.right for route, page in PAGES.items()}
PUBLIC_PATHS = {"/static/{path:path}", "/health/live", "/health/ready", "/health/serving", "/metrics", "/openapi.json"}
"""Public endpoints that every service has. They return no personal data."""


@pytest.fixture
async def site(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[ConsoleRig]:
    async with open_console_rig(module_database, passwords["console"]) as console:
        yield console


def all_routes(app: FastAPI) -> set[tuple[str, str]]:
    """Return every method and path of the console's pages and API, including mounted apps."""
    routes = {(method, route.path) for route in api_routes(app.routes) for method in route.methods or ()}
    for route in app.routes:
        if isinstance(route, Mount):
            assert isinstance(route.app, SecurityHeaders)
            assert isinstance(route.app.app, Starlette)
            for page in route.app.app.routes:
                if isinstance(page, Mount):
                    routes.add(("GET", f"{page.path}/{{path:path}}"))
                else:
                    assert isinstance(page, Route)
                    routes |= {(method, page.path) for method in page.methods or () if method != "HEAD"}
        elif isinstance(route, Route):
            routes |= {(method, route.path) for method in route.methods or () if method != "HEAD"}
    return routes


async def test_every_route_requires_a_right(serve: Serve) -> None:
    async with serve("console") as running:
        offered = {(method, path) for method, path in all_routes(running.app) if path not in PUBLIC_PATHS}
    declared = {(op.method, op.path) for op in list_operations() if op.right is not Right.INTERNAL}
    assert offered - declared == PAGES.keys()


async def test_docs_pages_that_load_external_scripts_are_disabled(serve: Serve) -> None:
    async with serve("console") as running:
        for path in ("/docs", "/redoc"):
            assert (await running.anonymous.get(path)).status_code == 404
        assert (await running.anonymous.get("/openapi.json")).status_code == 200


async def test_unlisted_route_is_forbidden_even_with_the_shared_token() -> None:
    app = FastAPI()

    @app.get("/v1/trusts/{vpd}/new")
    def new(vpd: str) -> str:
        return vpd

    guarded_app = FastAPI()
    guarded_app.include_router(app.router, dependencies=[Depends(api_guard("a bridge's token", [], None))])
    async with httpx2.AsyncClient(transport=httpx2.ASGITransport(guarded_app), base_url="http://x") as client:
        assert (await client.get("/v1/trusts/991/new", headers=bearer("a bridge's token"))).status_code == 403


def fill_path(path: str, vpd: str = "991") -> str:
    values = {
        "{vpd}": vpd,
        "{letter}": "letter-1",
        "{name}": "a-file",
        "{path:path}": "console.css",
        "{number}": "1",
        "{reference}": "L991-0000000001",
        "{person}": "0" * 32,
        "{line}": "new",
        "{version}": "1",
    }
    for name, value in values.items():
        path = path.replace(name, value)
    return path


async def test_private_pages_redirect_to_sign_in_without_a_session(site: ConsoleRig) -> None:
    for (method, path), right in RIGHTS.items():
        response = await site.browser.request(method, fill_path(path))
        if right is not OpenAccess.PUBLIC:
            assert (path, response.status_code) == (path, 303)
            assert response.headers["location"].startswith("/sign-in")


async def test_no_page_fails_at_a_trust_without_data_or_with_an_empty_form(site: ConsoleRig) -> None:
    await site.sign_in(*(role for role in ROLES if role != "manager"))
    await site.add_dead_letter()
    csrf = await site.csrf("/accessibility")
    for (method, path), right in RIGHTS.items():
        if isinstance(right, Right):
            data = {"csrf": csrf} if method == "POST" else None
            response = await site.browser.request(method, fill_path(path), data=data)
            assert response.status_code in (200, 303, 404, 409, 422), path


async def test_a_trust_without_a_role_looks_as_if_it_did_not_exist(site: ConsoleRig) -> None:
    await site.sign_in("viewer", "operator", "auditor", "approver", "learning manager")
    csrf = await site.csrf("/trusts/991/tonight")
    bodies = set()
    for vpd in ("992", "123", "abc"):
        for (method, path), right in RIGHTS.items():
            if isinstance(right, Right):
                data = {"csrf": csrf} if method == "POST" else None
                response = await site.browser.request(method, fill_path(path, vpd), data=data)
                assert (path, response.status_code) == (path, 404)
                bodies.add(response.text.replace(csrf, ""))
    assert len(bodies) == 1
    assert (await site.browser.get("/switch?trust=992")).status_code == 404


async def test_the_trust_switcher_offers_only_trusts_with_a_role(site: ConsoleRig) -> None:
    await site.sign_in("viewer")
    assert "Other Hospital" not in (await site.browser.get("/trusts/991/tonight")).text
    caller = Caller("two", "Two", {"991": frozenset({"viewer"}), "992": frozenset({"viewer"})})
    site.browser.cookies.clear()
    site.browser.cookies.set(site.site.cookie_name("session"), await site.site.sessions.open(caller))
    assert "Other Hospital" in (await site.browser.get("/trusts/991/tonight")).text
    assert (await site.browser.get("/switch?trust=992")).headers["location"] == "/trusts/992/tonight"


# --- machines ---------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("method", "path", "status"),
    [
        ("GET", "/v1/trusts/991/dead-letters", 200),
        ("GET", "/v1/trusts/992/dead-letters", 200),
        ("GET", "/v1/trusts/993/dead-letters", 403),
        ("POST", "/v1/trusts/991/dead-letters/none/replay", 409),
        ("POST", "/v1/trusts/992/dead-letters/none/replay", 403),
        ("POST", "/v1/trusts/991/approvals/plan-1/approve", 403),
        ("GET", "/v1/trusts/991/dead-letters/audit", 403),
    ],
)
async def test_api_client_is_limited_to_its_roles(site: ConsoleRig, method: str, path: str, status: int) -> None:
    async with robot_client(site) as client:
        body = {"who": "robot", "why": "a test"} if method == "POST" else None
        assert (await client.request(method, path, json=body)).status_code == status


async def test_api_client_cannot_act_under_another_name(site: ConsoleRig) -> None:
    async with robot_client(site) as client:
        url = "/v1/trusts/991/dead-letters/none/discard"
        assert (await client.post(url, json={"who": "somebody", "why": "a test"})).status_code == 403
        assert (await client.post(url, json={"who": "robot", "why": "a test"})).status_code == 409
        assert (await client.post(url, content=b"{", headers={"Content-Type": "application/json"})).status_code == 422


async def test_refusal_says_that_the_trust_is_missing_or_may_not_be_served(site):
    async with robot_client(site) as client:
        unknown = await client.get("/v1/trusts/123/needs")
    assert unknown.status_code == 403
    assert "esrbridge check" in unknown.text


@pytest.mark.parametrize(
    ("grants", "listed", "hosting_test"),
    [
        ({"*": "operator"}, {"991", "992"}, 200),
        ({"*": "viewer"}, {"991", "992"}, 403),
        ({"991": "operator", "992": "operator"}, {"991", "992"}, 403),
        ({"992": "viewer", "991": "help desk"}, {"992"}, 403),
        ({"*": "help desk"}, None, 403),
    ],
)
async def test_routes_without_a_trust_follow_the_grants(site, grants, listed, hosting_test):
    async with robot_client(site, grants) as client:
        status = await client.get("/v1/needs")
        sent = await client.post("/v1/notices/test", json={"who": "a login name", "why": "a test"})
    assert (set(status.json()) - {""} if status.is_success else None) == listed
    assert "*" in grants or "" not in status.json()
    assert sent.status_code == hosting_test


@pytest.mark.parametrize(("role", "person_ids"), [("auditor", None), ("operator", ["9000007"])])
async def test_retention_lists_people_only_to_a_role_that_may_see_them(site, monkeypatch, role, person_ids):
    report = RetentionReport(
        days={"leavers_days": 30},
        counts={"leavers": 1},
        person_ids=["9000007"],
        postponed={"9000007": "a reason"},
        unfinished={"9000007": ["people"]},
        coming={"9000007": date(2026, 3, 1)},
        recorded={"9000007": "restored"},
    )
    monkeypatch.setattr(Retention, "preview", AsyncMock(return_value=report))
    async with robot_client(site, {"991": role}) as client:
        response = await client.get("/v1/trusts/991/retention")
    assert (response.json()["counts"], response.json().get("person_ids")) == ({"leavers": 1}, person_ids)
    assert ("9000007" in response.text) == bool(person_ids)


async def test_shared_token_can_neither_replay_nor_approve(serve: Serve) -> None:
    async with serve("console") as running:
        body = {"who": "anybody", "why": "a test"}
        approved = await running.client.post("/v1/trusts/991/approvals/plan-1/approve", json=body)
        replayed = await running.client.post("/v1/trusts/991/dead-letters/none/replay", json=body)
        refused = await running.anonymous.post("/v1/trusts/991/approvals/plan-1/approve", json=body)
    assert (approved.status_code, replayed.status_code) == (403, 403)
    assert (refused.status_code, refused.headers["www-authenticate"]) == (401, "Bearer")


def robot_client(site: ConsoleRig, roles: Mapping[str, RoleName] | None = None) -> httpx2.AsyncClient:
    """Return a client for a console API that has one API client configured."""
    component = build(
        Context(
            config=site.site.config,
            work=site.site.work,
            broker=MemoryBroker(),
            clock=site.site.clock,
            reader=site.site.reader,
            files=Path(),
            archive=Path(),
            embedded=True,
        )
    )
    app = FastAPI()
    grants = [
        TokenGrant(trust=trust, roles=(role,))
        for trust, role in (roles or {"991": "operator", "992": "viewer"}).items()
    ]
    caller = create_caller("robot", "A robot", grants, ["991", "992"])
    check = api_guard("", [ApiClient("a robot's token", caller, grants)], site.site.work.engine)
    app.include_router(component.router, dependencies=[Depends(check)])
    return httpx2.AsyncClient(
        transport=httpx2.ASGITransport(app), base_url="http://x", headers=bearer("a robot's token")
    )
