"""The console's API for the issues that need attention."""

from collections.abc import Mapping
from typing import Any

import httpx2
from fastapi import FastAPI

from services.console import attention
from services.console.issues.api import make_attention_router
from tests.service.console.web.rig import web

LATE = {"vpd": "991", "what": "file-late", "code": "", "number": 1, "since": None}
HELD = {"vpd": "991", "what": "suspensions", "code": "", "number": 11, "since": None}
PASSING = {"vpd": "991", "what": "lms-waits", "code": "LMS_UNAVAILABLE", "number": 1, "since": "2026-03-04T11:59:00Z"}


async def test_what_all_services_say_is_one_list_the_worst_first(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    async with web(module_database, passwords["console"]) as console:
        console.said |= {"ingest/attention": [LATE], "outbound/attention": [PASSING, HELD], "people/attention": 503}
        await console.letter()
        context: Any = console.site
        app = FastAPI()
        app.include_router(make_attention_router(context, console.site.client, attention.list_issues))
        async with httpx2.AsyncClient(transport=httpx2.ASGITransport(app), base_url="http://console") as client:
            said = (await client.get("/v1/trusts/991/needs")).json()
            stranger = await client.get("/v1/trusts/993/needs")
    assert (said["name"], said["unread"]) == ("Example Hospital", ["people"])
    assert [(one["what"], one["number"]) for one in said["needs_somebody"]] == [
        ("suspensions", 11), ("file-late", 1), ("dead-letters", 1),
    ]  # fmt: skip
    assert said["needs_somebody"][0]["advice"].startswith("Ask HR whether these people have left")
    assert stranger.status_code == 404
