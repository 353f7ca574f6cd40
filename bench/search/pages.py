"""HTTP queries, made in-process without a socket: ingest's routes and complete console pages."""

import random
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from datetime import UTC, datetime, timedelta
from typing import Final
from urllib.parse import quote

import httpx2
from fastapi import FastAPI

from bench.search import letters as dead
from bench.search.lines import FILES, SMALL_FILES, get_file_name
from bench.search.seeding import PEOPLE, PER_FILE, VPD
from bench.search.timing import Query, RunQuery
from esrbridge.console import create_console_app
from esrbridge.embedded import Bridge
from services.console.web.access.demo import DemoAccounts
from services.console.web.access.rights import ALL_ROLES, Caller
from services.console.web.access.sessions import SessionStore
from shared.common.clock import Clock

TRUST: Final = f"/trusts/{VPD}"
RNG: Final = random.Random(2)


@asynccontextmanager
async def route_queries(bridge: Bridge, lines: int) -> AsyncIterator[list[Query]]:
    """Yield the queries for the routes of ``ingest``."""
    app = FastAPI()
    app.include_router(bridge.components["ingest"].router)
    transport = httpx2.ASGITransport(app)

    def file() -> str:
        return f"/files/{get_file_name(RNG.randrange(1, FILES))}"

    paths: dict[str, Callable[[], str]] = {
        "files": lambda: "/files",
        "files without those of requests": lambda: "/files?requests=false&limit=200",
        "a page of files in the middle": lambda: f"/files?after={_random_cursor()}",
        "files that are not settled": lambda: "/files?unsettled=true",
        "files that were refused": lambda: "/files?status=quarantined",
        "files in a state that none is in": lambda: "/files?status=discarded",
        "one file and its account": file,
        "the largest file": lambda: f"/files/{get_file_name(0)}",
        "one line's fate": lambda: f"{file()}/lines/{RNG.randrange(1, 2_000)}",
        "a line's fate in the largest file": lambda: f"/files/{get_file_name(0)}/lines/{RNG.randrange(1, lines // 5)}",
        "a dead line's fate": lambda: f"{file()}/lines/4",
        "a dead line's fate in the largest file": lambda: f"/files/{get_file_name(0)}/lines/4",
        "a file that is not there": lambda: "/files/other.DAT",
        "people left out": lambda: "/absent",
        "alarms of the calendar": lambda: "/alarms",
        "requests for full files": lambda: "/snapshot-requests",
    }
    async with httpx2.AsyncClient(transport=transport, base_url=f"http://ingest/v1{TRUST}") as client:
        # A pending line has no outcome yet, so 404 is a valid response too.
        yield [Query("lines and files", name, _get(client, path, 404)) for name, path in paths.items()]


@asynccontextmanager
async def page_queries(bridge: Bridge, clock: Clock, letters: int) -> AsyncIterator[list[Query]]:
    """Yield the queries for the console's pages, as a signed-in user."""
    app = create_console_app(bridge, clock, DemoAccounts(bridge.config))
    sessions = SessionStore(bridge.components["console"].work.engine, bridge.config.console.session)
    cookie = await sessions.open(Caller("person-1", "A Person", {VPD: frozenset(ALL_ROLES)}))
    transport = httpx2.ASGITransport(app)

    def file() -> str:
        return dead.get_file_name(RNG.randrange(letters // 10 // PER_FILE, letters // PER_FILE))

    paths: dict[str, Callable[[], str]] = {
        "Tonight": lambda: "/tonight",
        "Dead letters": lambda: "/dead-letters",
        "Dead letters by file and line": lambda: f"/dead-letters?file={file()}&line={RNG.randrange(2, PER_FILE)}",
        "Dead letters by cause": lambda: f"/dead-letters?cause={dead.RARE_CAUSE}",
        "One dead letter": lambda: f"/dead-letters/{dead.random_letter_id()}",
        "Plans and runs": lambda: "/dead-letter-runs",
        "A plan of nearly all": lambda: "/dead-letter-runs/2",
        "Files": lambda: "/files",
        "A line's fate": lambda: f"/files/{get_file_name(RNG.randrange(FILES))}?line={RNG.randrange(1, 2_000)}",
        "Audit": lambda: "/audit",
    }
    async with httpx2.AsyncClient(transport=transport, base_url=f"http://console{TRUST}") as client:
        client.cookies.set("esrbridge-session", cookie)
        token = (await client.get("/dead-letters")).text.partition('name="csrf" value="')[2].partition('"')[0]

        async def by_staff() -> None:
            form = {"csrf": token, "staff": str(RNG.randrange(PEOPLE))}
            _check_status(await client.post("/dead-letters", data=form))

        queries = [Query("pages", name, _get(client, path)) for name, path in paths.items()]
        yield [*queries, Query("pages", "Dead letters by staff number", by_staff)]


def _random_cursor() -> str:
    timestamp = datetime.now(UTC) - timedelta(minutes=RNG.randrange(SMALL_FILES))
    return quote(f"{timestamp.isoformat()}~x~x")


def _get(client: httpx2.AsyncClient, path: Callable[[], str], *also_allowed: int) -> RunQuery:
    async def run() -> None:
        _check_status(await client.get(path()), *also_allowed)

    return run


def _check_status(response: httpx2.Response, *also_allowed: int) -> None:
    """Raise SystemExit on an unexpected status: a redirect to the sign-in page would look fast."""
    if response.status_code not in (200, *also_allowed):
        raise SystemExit(f"{response.request.url} answered {response.status_code}")
