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
    ids=lambda said: said.get("method", said["type"]) if isinstance(said, dict) else "",
)
async def test_whatever_may_have_changed_something_wakes_jobs_once_it_is_done(scope: dict, woken: list[str]) -> None:
    said: list[str] = []

    async def app(*_: object) -> None:
        said.append("answered")

    await WakeTasksMiddleware(app, lambda: said.append("woken"))(scope, None, None)
    assert said == woken
