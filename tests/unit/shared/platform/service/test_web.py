"""HTTP behaviour that every service has in addition to its own routes."""

import pytest

from shared.platform.service.web import WakeTasksMiddleware


@pytest.mark.parametrize(
    ("scope", "woken"),
    [
        ({"type": "http", "method": "POST"}, ["answered", "woken"]),
        ({"type": "http", "method": "GET"}, ["answered"]),
        ({"type": "http", "method": "HEAD"}, ["answered"]),
        ({"type": "lifespan"}, ["answered"]),
    ],
    ids=lambda value: value.get("method", value["type"]) if isinstance(value, dict) else "",
)
async def test_write_request_wakes_background_tasks_after_the_response(scope: dict, woken: list[str]) -> None:
    events: list[str] = []

    async def app(*_: object) -> None:
        events.append("answered")

    await WakeTasksMiddleware(app, lambda: events.append("woken"))(scope, None, None)
    assert events == woken
