"""Reading a service's routes and metrics."""

from collections.abc import Iterable, Iterator

import httpx2
from fastapi.routing import APIRoute
from starlette.routing import BaseRoute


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
