"""The console's API for the issues that need attention."""

from collections.abc import Mapping
from typing import Any

import httpx2
from fastapi import FastAPI

from services.console import attention
from services.console.attention_api import make_attention_router
from tests.service.console.web.rig import open_console_rig

LATE = {"vpd": "991", "what": "file-late", "code": "", "number": 1, "since": None}
HELD = {"vpd": "991", "what": "suspensions", "code": "", "number": 11, "since": None}
TRANSIENT = {"vpd": "991", "what": "lms-waits", "code": "LMS_UNAVAILABLE", "number": 1, "since": "2026-03-04T11:59:00Z"}


async def test_issues_of_all_services_are_merged_with_the_worst_first(
    module_database: str, passwords: Mapping[str, str]
) -> None:
    async with open_console_rig(module_database, passwords["console"]) as console:
        console.responses |= {
            "ingest/attention": [LATE],
            "outbound/attention": [TRANSIENT, HELD],
            "people/attention": 503,
        }
        await console.add_dead_letter()
        context: Any = console.site
        app = FastAPI()
        app.include_router(make_attention_router(context, console.site.client, attention.create_issue_check(dict)))
        async with httpx2.AsyncClient(transport=httpx2.ASGITransport(app), base_url="http://console") as client:
            body = (await client.get("/v1/trusts/991/needs")).json()
            unknown_trust = await client.get("/v1/trusts/993/needs")
    assert (body["name"], body["unread"]) == ("Example Hospital", ["people"])
    assert [(issue["what"], issue["number"]) for issue in body["needs_somebody"]] == [
        ("suspensions", 11), ("file-late", 1), ("dead-letters", 1),
    ]  # fmt: skip
    assert body["needs_somebody"][0]["advice"].startswith("Ask HR whether these people have left")
    assert unknown_trust.status_code == 404
