"""A test rig: the console's pages on a real database, without a socket, with the other services stubbed."""

import json
import re
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from html import unescape
from typing import Any
from urllib.parse import parse_qsl

import httpx2
from fastapi import FastAPI, HTTPException, Request
from jinja2 import MemcachedBytecodeCache
from sqlalchemy import delete, select

from esrbridge.embedded import as_role
from services.console.dead_letters.intake import store_letters
from services.console.peers import SERVICES
from services.console.schema import ATTEMPTS, LETTERS, SESSIONS, SIGN_INS
from services.console.web.access.demo import DemoAccounts
from services.console.web.access.oidc import IdentityProvider
from services.console.web.access.rights import Caller
from services.console.web.access.sessions import SessionStore
from services.console.web.app import create_pages_app
from services.console.web.context import SEARCH_PARAMETER, ConsoleContext
from services.console.web.headers import SecurityHeaders
from shared import records
from shared.audit.entry import describe_action
from shared.audit.hashes import hash_person_id
from shared.audit.schema import AUDIT
from shared.common.clock import LONDON, FixedClock
from shared.config import BridgeConfig, TrustConfig
from shared.config.console import ConsoleSettings, RoleName
from shared.db.engine import TrustReader, make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.network.service_client import ServiceClient
from tests.service.console.dead_letters.rig import clear_audit_tables
from tests.support.responses import fill_response
from tests.support.trust_settings import build_trust_config

ADDRESS = "https://console.example"
NOON = datetime(2026, 3, 4, 12, tzinfo=LONDON)
FILE = "CS_991_CST_CSC_20260304_00000003.DAT"
FIELDS = {"person_id": "1000001", "last_name": "Placeholder", "date_from": "not a date"}
_DONE = re.compile(r'nhsuk-notification-banner__heading">(.*?)</p>', re.DOTALL)
_CSRF = re.compile(r'name="csrf" value="([^"]+)"')

HEALTHY_RESPONSES: dict[str, Any] = {
    "ingest/files": [
        {
            "vpd": "991", "name": FILE, "received_at": "2026-03-04T06:10:00+00:00", "kind": "CSC",
            "status": "complete", "code": "", "reason": "", "faults": [], "warned_records": 0,
            "repeats": 0, "records": 3, "accounted": {"applied": 2, "dead_lettered": 1}, "reasons": {},
            "adds_up": True, "released": False, "answered": True, "sha256": "0" * 64,
        }
    ],
    "ingest/alarms": [],
    "ingest/staff-list": {"source": "none"},
    "POST ingest/staff-list/preview": {},
    "people/post-coverage": {},
    "ingest/feed-days": [],
    "confirmations/completions": [],
    "confirmations/completions/nights": [],
    "confirmations/completions/unmatched": {"unmatched": [], "next": ""},
    "confirmations/completions/files": {"files": [], "next": ""},
    "confirmations/completions/ledger": {"completions": [], "next": ""},
    "outbound/answers/stopped-completions": {},
    "outbound/completion-worklist": [],
    "competency/recalls": [],
    "outbound/decisions": [],
    "people/duplicates": [],
    **{f"competency/compliance{path}": {"rules": {}} for path in ("", "/people", "/matrix", "/people-matrix")},
    "competency/compliance/pack": {"rules": {}, "notes": ["Based on today's staff and training."]},
    "competency/compliance/differences": {"rules": {}},
    "competency/exemptions": [],
    "competency/compliance/imports": {},
    "confirmations/completions/refused": [],
    "outbound/approvals": {"holds": []},
    "people/approvals/restriction": {},
    "competency/mappings": {},
    "competency/requirements": {},
    "outbound/guards/upcoming-suspensions": [],
    "outbound/matches": [],
    "outbound/site": {"waits": False, "code": "", "failures": 0, "findings": []},
    **{f"{name}/attention{part}": [] for name in SERVICES for part in ("", "/causes")},
}  # fmt: skip
"""The services' responses when there are no issues, by service and path."""

PostedRequests = list[tuple[str, dict[str, Any]]]
"""The POST requests that the services received: service and path, and the body."""


Uploads = list[tuple[str, str, bytes]]
"""The uploaded files: name, origin and content."""


def create_services(
    responses: Mapping[str, Any], posted: PostedRequests | None = None, uploads: Uploads | None = None
) -> dict[str, httpx2.AsyncClient]:
    """Create stub services that return the given responses, and 404 for anything else.

    An integer is an HTTP status, and a string is the detail of a 409. The key ``service/path?name=value`` matches
    requests with that query, and ``POST service/path`` matches actions. Keys and recorded requests have plain person
    IDs. The lookup takes a text for a person ID, unless the key ``lookup TEXT`` has the IDs that it means, or a status.
    """
    recorded_posts: PostedRequests = [] if posted is None else posted
    recorded_uploads: Uploads = [] if uploads is None else uploads

    def service(name: str) -> FastAPI:
        app = FastAPI()

        @app.get("/v1/{route}")
        def of_all_trusts(route: str, request: Request) -> Any:
            return _respond(name, request, responses.get(f"{name}/{route}"))

        @app.get("/v1/trusts/{vpd}/{path:path}")
        def answer(vpd: str, path: str, request: Request) -> Any:
            path = _remove_kind(path)
            query = set(_remove_kind(dict(request.query_params)).items())
            prefix = f"{name}/{path}?"
            matching_keys = [
                key for key in responses if key.startswith(prefix) and set(parse_qsl(key[len(prefix) :])) <= query
            ]
            return _respond(name, request, responses.get(matching_keys[0] if matching_keys else f"{name}/{path}"))

        @app.post("/v1/trusts/{vpd}/people/lookup")
        async def look_up(vpd: str, request: Request) -> Any:
            return _look_up(vpd, await request.json(), responses)

        @app.post("/v1/trusts/{vpd}/people/held")
        async def list_held(vpd: str) -> Any:
            return []

        @app.post("/v1/trusts/{vpd}/files")
        async def take(vpd: str, name: str, origin: str, request: Request) -> Any:
            recorded_uploads.append((name, origin, await request.body()))
            return _respond("ingest", request, {"name": name})

        @app.post("/v1/trusts/{vpd}/labels")
        async def list_labels(vpd: str, request: Request) -> Any:
            """It is no action, so it is not recorded. The stubbed names are returned only on request."""
            wants_names = (await request.json()).get("reveal")
            return _respond(name, request, responses.get(f"POST {name}/labels") if wants_names else {})

        @app.post("/v1/trusts/{vpd}/{path:path}")
        async def do(vpd: str, path: str, request: Request) -> Any:
            path = _remove_kind(path)
            recorded_posts.append((f"{name}/{path}", _remove_kind(await request.json())))
            return _respond(name, request, responses.get(f"POST {name}/{path}"))

        return app

    names = ("ingest", "people", "competency", "outbound", "confirmations")
    return {
        name: httpx2.AsyncClient(transport=httpx2.ASGITransport(service(name)), base_url=f"http://{name}")
        for name in names
    }


def _remove_kind(value: Any) -> Any:
    return json.loads(re.sub(r'(?<=["/])id:', "", json.dumps(value)))


def _look_up(vpd: str, query: dict[str, Any], responses: Mapping[str, Any]) -> dict[str, Any]:
    text = _remove_kind(query["text"])
    meant = responses.get(f"lookup {query['text']}", [text])
    if query["hash_key"]:
        profiled = [key.split("/")[2] for key in responses if key.endswith("/profile")]
        meant = [key for key in profiled if hash_person_id(bytes.fromhex(query["hash_key"]), vpd, key) == text]
    if isinstance(meant, int):
        raise HTTPException(meant)
    found: dict[str, Any] = {"answer": "nobody"}
    if len(meant) == 1:
        found = {"answer": "one", "person_id": meant[0], "person_ids": meant}
    elif meant:
        candidates = [{"person_id": person_id, "kind": "id"} for person_id in meant]
        found = {"answer": "choice", "candidates": candidates, "total": len(meant)}
    return {"found": found, "unmatched": []}


def _respond(service: str, request: Request, stubbed: Any) -> Any:
    if stubbed is None:
        raise HTTPException(404)
    if isinstance(stubbed, int):
        raise HTTPException(stubbed)
    if isinstance(stubbed, str):
        raise HTTPException(409, stubbed)
    return fill_response(service, request.method, request.url.path, stubbed)


@dataclass(slots=True)
class SessionClock:
    """A controllable clock for sessions."""

    now: datetime = field(default_factory=lambda: datetime.now(UTC))

    def __call__(self) -> datetime:
        return self.now

    def advance(self, **duration: float) -> None:
        self.now += timedelta(**duration)


@dataclass(slots=True)
class ConsoleRig:
    """The console's pages, the stub services and an HTTP client without cookies."""

    site: ConsoleContext
    pages: SecurityHeaders
    browser: httpx2.AsyncClient
    session_clock: SessionClock
    responses: dict[str, Any]
    posted: PostedRequests = field(default_factory=list)
    uploads: Uploads = field(default_factory=list)
    services: dict[str, httpx2.AsyncClient] = field(default_factory=dict)

    async def sign_in(
        self, *roles: RoleName, vpd: str = "991", who: str = "person-1", organisations: tuple[str, ...] = ("1",)
    ) -> None:
        """Sign in. ``organisations`` limits the role ``manager``."""
        caller = Caller(who, "A Person", {vpd: frozenset(roles)} if roles else {}, {vpd: organisations})
        self.browser.cookies.set(self.site.cookie_name("session"), await self.site.sessions.open(caller))

    async def form(self, page: str, to: str, **fields: str) -> httpx2.Response:
        """Submit a form with the CSRF token from ``page``. For a search, return its results."""
        response = await self.browser.post(to, data={"csrf": await self.csrf(page), **fields})
        location = response.headers.get("location", "")
        return await self.browser.get(location) if f"?{SEARCH_PARAMETER}=" in location else response

    async def read_done(self, response: httpx2.Response) -> str:
        """Follow an action's redirect, and return what the page says was done."""
        page = await self.browser.get(response.headers["location"])
        match = _DONE.search(page.text)
        return unescape(match[1]) if match else ""

    async def form_without_page(self, to: str, **fields: str) -> httpx2.Response:
        """Submit a form with an invalid CSRF token."""
        return await self.browser.post(to, data={"csrf": "made up", **fields})

    async def csrf(self, page: str) -> str:
        match = _CSRF.search((await self.browser.get(page)).text)
        assert match is not None
        return match.group(1)

    async def audit_events(self) -> list[tuple[str, str, str, str, str]]:
        async with self.site.work.engine.connect() as connection:
            rows = await connection.execute(select(AUDIT).order_by(AUDIT.c.id))
            return [
                (row.vpd, row.who, describe_action(row.action, row.outcome), " ".join(row.columns), row.why)
                for row in rows
            ]

    async def add_dead_letter(
        self,
        number: int = 1,
        vpd: str = "991",
        code: str = "R103",
        kind: str = "element.upsert",
        fields: Mapping[str, str] = FIELDS,
        replay: int = 0,
    ) -> str:
        """Store a dead letter and return its ID."""
        message = Message(
            exchange="", type=kind, message_id=f"letter-{number}", vpd=vpd, body=records.encode(dict(fields)),
            stream="feed", file=FILE.replace("991", vpd), file_no=3, line=number, code=code,
            reason="date_from is not a valid date", queue="competency.records", replay=replay,
        )  # fmt: skip
        async with self.site.work.engine.begin() as connection:
            await store_letters(connection, [message], NOON)
        return message.message_id


class _MemoryCache(dict):
    set = dict.__setitem__


_COMPILED_TEMPLATES = MemcachedBytecodeCache(_MemoryCache(), ignore_memcache_errors=False)
"""Every test has its own console, which would otherwise compile the templates again."""


@asynccontextmanager
async def open_console_rig(
    database: str,
    password: str,
    *,
    responses: Mapping[str, Any] | None = None,
    demo: bool = False,
    console: ConsoleSettings | None = None,
    provider: IdentityProvider | None = None,
    base: str = ADDRESS,
    mode: str = "live",
    trust: TrustConfig | None = None,
) -> AsyncIterator[ConsoleRig]:
    """Open the console on the module's database, and clear its tables afterwards."""
    engine = make_engine(as_role(database, "console", password), name="test", pool=6)
    trusts = (
        trust or build_trust_config(vpd="991", name="Example Hospital", mode=mode),
        build_trust_config(vpd="992", name="Other Hospital"),
    )
    config = BridgeConfig(trusts=trusts, console=console or ConsoleSettings(address=ADDRESS))
    clock, session_clock = FixedClock(NOON), SessionClock()
    stubbed = dict(HEALTHY_RESPONSES if responses is None else responses)
    posted: PostedRequests = []
    uploads: Uploads = []
    services = create_services(stubbed, posted, uploads)
    site = ConsoleContext(
        config,
        UnitOfWorkFactory("console", engine, MemoryBroker(), clock),
        TrustReader(engine, "console"),
        clock,
        ServiceClient(services.__getitem__),
        SessionStore(engine, config.console.session, session_clock),
        provider=provider,
        demo=DemoAccounts(config) if demo else None,
    )
    site.templates.bytecode_cache = _COMPILED_TEMPLATES
    pages = create_pages_app(site)
    transport = httpx2.ASGITransport(pages, raise_app_exceptions=False)
    try:
        async with httpx2.AsyncClient(transport=transport, base_url=base) as browser:
            yield ConsoleRig(site, pages, browser, session_clock, stubbed, posted, uploads, services)
    finally:
        async with engine.begin() as connection:
            for table in (SESSIONS, SIGN_INS, ATTEMPTS, LETTERS):
                await connection.execute(delete(table))
        await engine.dispose()
        await clear_audit_tables(database)
