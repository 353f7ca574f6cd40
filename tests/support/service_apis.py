"""Reading a service's routes and metrics, and calling every route."""

from collections.abc import Iterable, Iterator

import httpx2
from fastapi import FastAPI
from fastapi.routing import APIRoute
from starlette.routing import BaseRoute

from tests.service.harness import OPERATOR, RunningService
from tests.support.requests import make_sample

STEPS = {
    "ingest": "files-due",
    "people": "new-day",
    "competency": "new-day",
    "outbound": "completion-file",
    "confirmations": "answers-due",
    "console": "retention",
}
"""One scheduled step of each service."""
NOT_FOR_THE_SHARED_TOKEN = {f"/v1/trusts/{{vpd}}/approvals/plan-{{number}}/{verb}" for verb in ("approve", "reject")}
"""Routes that need a named caller. ``test_console_web_rights.py`` tests them."""
COMPLETION = {"reference": "1", "person_id": "1", "certification_idnumber": "1", "completed_at": "2026-03-03T10:00:00"}
VOLUNTEER = {
    "reference": "1",
    "kind": "volunteer",
    "first_name": "Fern",
    "last_name": "Placeholder",
    "start": "2026-03-03",
}
BODIES = {"/completions": {"completions": [COMPLETION]}, "/non-staff": {"people": [VOLUNTEER]}}
"""The bodies that a handler of ``ingest`` reads itself, by path suffix."""


def parse_metrics(response: httpx2.Response) -> dict[str, float]:
    lines = [line for line in response.text.splitlines() if line and not line.startswith("#")]
    return {name: float(value) for name, _, value in (line.rpartition(" ") for line in lines)}


def api_routes(all_routes: Iterable[BaseRoute]) -> Iterator[APIRoute]:
    """Every route with its whole path; FastAPI may keep included routers as branches of a tree."""
    for route in all_routes:
        if isinstance(route, APIRoute):
            yield route
        else:
            branch = getattr(route, "original_router", route)
            yield from api_routes(getattr(branch, "routes", ()))


def is_own(route: APIRoute) -> bool:
    """Whether the service answers it itself. ``test_action_rights.py`` tests what the console forwards."""
    return route.endpoint.__module__ != "services.console.gateway"


def routes(app: FastAPI, word: str = "a") -> list[tuple[str, str]]:
    """Every method and path under ``/v1``, for trust 991, parameters filled in so that only the token is missing."""
    receipt = "0" * 32 if word == "a" else word
    filled = {"vpd": "991", "name": word, "line": "1", "person_id": word, "letter": word, "receipt": receipt}
    filled |= {"one": word, "other": f"{word}x", "number": "1", "hold": "suspensions" if word == "a" else word}
    if word == "a" and app.title.endswith("competency"):
        filled["name"] = "mappings"
    step = STEPS.get(app.title.rpartition(" ")[2], "")
    filled |= {"step": step if word == "a" else word, "day": "2026-03-03", "checksum": word}
    filled |= {"set_id": word, "table": "people" if word == "a" else word}
    requests = [
        (method, route.path.replace(":path", "").format(**filled))
        for route in api_routes(app.routes)
        if route.path.startswith("/v1") and route.path not in NOT_FOR_THE_SHARED_TOKEN and is_own(route)
        for method in sorted(route.methods or ())
    ]
    assert len(requests) >= 2
    return requests


async def send_request(running: RunningService, method: str, path: str) -> httpx2.Response:
    """Send a request with a valid body."""
    if method == "GET":
        return await running.client.get(path)
    route = path.partition("?")[0]
    operation = next(
        found.endpoint.operation
        for found in api_routes(running.app.routes)
        if method in found.methods and found.path_regex.match(route)
    )
    body = next((body for suffix, body in BODIES.items() if route.endswith(suffix)), None)
    if body is None or operation.service != "ingest":
        body = make_sample("", operation.request)
    if operation.is_decision:
        return await running.relayed.post(path, json=body | ({"who": OPERATOR} if "who" in body else {}))
    return await running.client.post(path, json=body)
