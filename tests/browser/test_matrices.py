"""From the board's figure to a ward's people, against the real compliance service."""

import csv
from collections.abc import AsyncIterator, Iterator, Mapping
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path

import httpx2
import pytest
from fastapi import APIRouter, FastAPI
from playwright.sync_api import Browser, expect

from services.competency.reporting.compliance.api import add_compliance_routes
from tests.browser.conftest import RunningConsole
from tests.browser.page_checks import open_console_page, sign_in
from tests.service.competency.compliance_rig import VPD, running_rig
from tests.support.competency.hospital import seed_hospital
from tests.support.trust_settings import build_bridge_config

PAGE = f"/trusts/{VPD}/compliance"


@asynccontextmanager
async def open_service(database: str, passwords: Mapping[str, str]) -> AsyncIterator[httpx2.AsyncClient]:
    """Serve a small hospital in which everyone needs the eleven subjects."""
    async with running_rig(database, passwords) as rig:
        await seed_hospital(rig)
        app, router = FastAPI(), APIRouter()
        add_compliance_routes(router, rig.reader, build_bridge_config({"trusts": [{"vpd": VPD}]}), rig.work.clock)
        app.include_router(router)
        async with httpx2.AsyncClient(transport=httpx2.ASGITransport(app), base_url="http://competency") as client:
            yield client


@pytest.fixture
def hospital(console: RunningConsole, database: str, passwords: Mapping[str, str]) -> Iterator[RunningConsole]:
    stack = AsyncExitStack()
    console.site.services["competency"] = console.run(stack.enter_async_context(open_service(database, passwords)))
    yield console
    console.run(stack.aclose())


def test_drill_down_from_divisions_to_a_wards_people(
    browser: Browser, axe: str, hospital: RunningConsole, tmp_path: Path
) -> None:
    with open_console_page(browser, axe, hospital) as checker:
        page = checker.page
        sign_in(hospital, page.context, "learning manager")
        page.goto(PAGE)
        for name in ("By division", "Medicine", "Wards by subject"):
            page.get_by_role("link", name=name, exact=True).click()
        expect(page.get_by_role("rowheader")).to_have_text(["Ash", "Elm", "Medicine (itself)", "Total"])
        expect(page.get_by_role("row", name="Ash")).to_contain_text("1 absent")
        expect(page.get_by_text("career break, are counted: 1 person.")).to_be_visible()
        checker.check("compliance-matrix")
        page.get_by_role("row", name="Ash").get_by_role("link", name="below target").nth(3).click()
        expect(page.get_by_role("row", name="Fern Mockford2")).to_contain_text("Fire safety")
        expect(page.locator("#shown")).to_contain_text("1 entry.")
        page.go_back()
        page.get_by_role("link", name="Ash", exact=True).click()
        expect(page.get_by_role("row", name="Fern Mockford1")).to_contain_text("Due 20/03/26")
        expect(page.get_by_role("row", name="Fern Mockford2")).to_contain_text("Absent")
        checker.check("compliance-people-matrix")
        with page.expect_download() as download:
            page.get_by_role("link", name="Download all as CSV").click()
        download.value.save_as(tmp_path / "people.csv")
    first, _ = csv.DictReader((tmp_path / "people.csv").read_text("utf-8-sig").splitlines())
    assert (first["Email address"], first["Manager"]) == ("one@trust.example", "Fern Mockford5")
    assert first["Fire safety, expires on"] == "2027-01-01"


def test_manager_sees_only_their_organisations_on_every_page_and_download(hospital: RunningConsole) -> None:
    site = hospital.site
    hospital.run(site.sign_in("manager", organisations=("ash",)))
    for path in (page + part for page in ("", "/matrix", "/people", "/people-matrix") for part in ("", "/download")):
        body = hospital.run(site.browser.get(f"{PAGE}{path}?by=organisation&status=lacking&within=oak")).text
        assert (path, "Ash" in body, any(ward in body for ward in ("Elm", "Oak", "Stray"))) == (path, True, False)
    assert [action for _, _, action, _, _ in hospital.run(site.audit_events())][1:] == [
        "revealed names in a compliance list", "downloaded names in a compliance list",
    ] * 2  # fmt: skip
