"""An approver decides on a provisional month, in a real Chromium."""

from contextlib import AsyncExitStack, asynccontextmanager
from datetime import date
from types import SimpleNamespace

import httpx2
import pytest
from fastapi import APIRouter, FastAPI
from playwright.sync_api import expect

from services.competency.reporting.month_closing.api import add_month_routes
from services.competency.reporting.month_closing.store.open_months import open_month
from tests.browser.page_checks import open_console_page, sign_in
from tests.service.competency.compliance_rig import VPD, running_rig
from tests.support.trust_settings import build_bridge_config


@asynccontextmanager
async def attach_months(site, database, passwords):
    async with running_rig(database, passwords, None) as rig:
        async with rig.work.engine.begin() as connection:
            await open_month(connection, VPD, date(2026, 1, 31), {"waits": ["The LMS had not been read."]})
        config = build_bridge_config({"trusts": [{"vpd": VPD}]})
        router, app = APIRouter(), FastAPI()
        add_month_routes(router, SimpleNamespace(work=rig.work, reader=rig.reader, clock=rig.work.clock, config=config))
        app.include_router(router)
        async with httpx2.AsyncClient(transport=httpx2.ASGITransport(app), base_url="http://competency") as client:
            site.services["competency"] = client
            yield


@pytest.fixture
def served(console, database, passwords):
    stack = AsyncExitStack()
    console.run(stack.enter_async_context(attach_months(console.site, database, passwords)))
    yield console
    console.run(stack.aclose())


def test_a_month_is_left_out_and_then_restated(browser, axe, served):
    with open_console_page(browser, axe, served) as checker:
        page = checker.page
        sign_in(served, page.context, "approver")
        page.goto(f"/trusts/{VPD}/compliance/months")
        expect(page.get_by_text("The LMS had not been read.")).to_be_visible()
        checker.check("months")
        page.get_by_role("link", name="January 2026").click()
        for choice in ("Leave it out", "Count it again, with today's"):
            page.get_by_label(choice).check()
            page.locator("#why").fill("The <b>LMS</b> was moved")
            page.get_by_role("button", name="Confirm").click()
            expect(page.get_by_text("The <b>LMS</b> was moved.")).to_be_visible()
            checker.check("month")
            page.reload()
        expect(page.get_by_text("Being counted.", exact=True)).to_be_visible()
