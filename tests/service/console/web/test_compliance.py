"""Compliance pages: statistics and charts for everyone, names only for roles that work with them."""

import csv
import io
import re
from collections.abc import AsyncIterator, Mapping
from dataclasses import replace
from xml.etree import ElementTree as ET

import httpx2
import pytest
from fastapi import APIRouter, FastAPI
from openpyxl import load_workbook
from sqlalchemy import text

from esrbridge.embedded import as_role
from services.competency.reporting.compliance.api import add_compliance_routes
from services.console.web.app import create_pages_app
from services.console.web.pages.compliance.query import UNASSIGNED, ComplianceQuery
from shared.db.engine import TrustReader, make_engine
from shared.network.service_client import ServiceClient
from tests.service.console.web.rig import ADDRESS, ConsoleRig, open_console_rig
from tests.support.console.compliance import COUNTS, FIGURES, HISTORY, NAME, ROW, TOTAL, people_list

PAGE = "/trusts/991/compliance"
PEOPLE = f"{PAGE}/people"


@pytest.fixture
async def site(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[ConsoleRig]:
    async with open_console_rig(module_database, passwords["console"]) as console:
        await console.sign_in("learning manager", who="manages-learning")
        console.responses["competency/compliance"] = FIGURES
        console.responses["competency/compliance/people"] = people_list(1)
        console.responses["competency/compliance/people?reveal=true"] = people_list(1, name=NAME)
        yield console


async def get_text(site: ConsoleRig, path: str, status: int = 200) -> str:
    response = await site.browser.get(path)
    assert (path, response.status_code) == (path, status)
    return response.text


async def name_audit_events(site: ConsoleRig) -> list[tuple[str, str, str]]:
    return [(who, action, why) for _, who, action, _, why in await site.audit_events() if "names" in action]


async def test_statistics_are_shown_as_a_labelled_chart_and_a_table(site: ConsoleRig) -> None:
    body = await get_text(site, PAGE)
    bars = [ET.fromstring(svg) for svg in re.findall(r"<svg class=\"app-bar\".*?</svg>", body, re.DOTALL)]
    assert len(bars) == 1
    assert bars[0].attrib["aria-label"] == (
        "80.0% valid, including 30.0% that expires within 90 days. 20.0% expired or never achieved"
    )
    spans = [
        (float(element.attrib["x"]), float(element.attrib["width"])) for element in bars[0] if "width" in element.attrib
    ]
    assert (spans, bars[0][-1].attrib["x1"]) == ([(0, 50), (50, 30), (80, 20)], "85")
    assert ("style=" in body, "12,345" in body, "Compliance on 4 March 2026" in body) == (False, True, True)
    assert f'href="{PEOPLE}?status=lacking&amp;subject=fire_safety">2 people lack this training' in body


async def test_a_subject_is_compared_with_its_own_target(site: ConsoleRig) -> None:
    rules = {
        "exclude_absent": False, "starter_grace_days": 0, "target_percent": 75, "targets": {"fire_safety": 95},
        "esr_requirements": "added", "higher_levels": False, "absent_people": 0, "left_out_absent": 0,
        "left_out_starters": 0,
    }  # fmt: skip
    site.responses["competency/compliance"] = FIGURES | {"rules": rules}
    body = await get_text(site, PAGE)
    assert ("Fire safety (target 95%)" in body, "is below target" in body) == (True, True)


async def test_statistics_are_queried_by_date_grouping_and_filters(site: ConsoleRig) -> None:
    query = "by=staff-group&day=2026-06-01&subject=fire_safety&organisation=100234&staff_group=Estates"
    site.responses[f"competency/compliance?{query}"] = FIGURES | {"day": "2026-06-01"}
    body = await get_text(site, f"{PAGE}?{query}")
    assert ("Compliance on 1 June 2026" in body, "Figures by staff group" in body) == (True, True)
    assert ("100234" in body, "Show everyone" in body) == (True, True)
    assert "Compliance on 1 June 2026" in await get_text(site, f"{PAGE}?{query.replace('2026-06-01', '1/6/2026')}")
    assert ComplianceQuery(organisation=UNASSIGNED).params == {"organisation": ""}
    for invalid in ("?by=nonsense", "?page=x", "?status=nonsense"):
        await get_text(site, PAGE + invalid)


async def test_invalid_date_shows_a_field_error(site: ConsoleRig) -> None:
    for path in (PAGE, f"{PAGE}/download", PEOPLE):
        for invalid in ("tomorrow", "2026-02-30", "1.6"):
            assert "Enter the date in the format 31/03/2026" in await get_text(site, f"{path}?day={invalid}", 422)


async def test_empty_state_when_no_training_is_required(site: ConsoleRig) -> None:
    for total in ({}, TOTAL | COUNTS | {"required": 0}):
        site.responses["competency/compliance"] = FIGURES | {"rows": [], "total": total}
        body = await get_text(site, PAGE)
        assert ("No training is required for this group" in body, "<svg" in body) == (True, False)
    site.responses["competency/compliance/people?reveal=true"] = people_list(0)
    body = await get_text(site, PEOPLE)
    assert ("No people found." in body, "Download all" in body) == (True, False)


async def test_page_shows_target_worst_groups_first_and_monthly_trend(site: ConsoleRig) -> None:
    rows = [
        ROW | COUNTS | {"name": f"Ward {n}", "key": str(n), "required": 100, "valid": 80 + n, "percent": 80.0 + n}
        for n in range(20)
    ]
    site.responses["competency/compliance"] = FIGURES | {"rows": rows[::-1]}
    body = await get_text(site, f"{PAGE}?by=organisation")
    assert ('<svg class="app-chart"' in body, "5 of 20 organisations are below target" in body) == (False, True)
    assert body.index("Ward 0<") < body.index("Ward 1<") < body.index("Showing the 15 lowest of 20 organisations.")
    whole = await get_text(site, f"{PAGE}?by=organisation&show=all")
    assert (body.count('class="app-bar"'), whole.count('class="app-bar"'), "lowest of" in whole) == (15, 20, False)
    site.responses["competency/compliance/history"] = HISTORY
    body = await get_text(site, PAGE)
    assert (body.count('<svg class="app-chart"'), "Source: &lt;the papers&gt;." in body) == (1, True)
    assert "February 2026: 65%. Mean 63.8%, limits 57.1% to 70.4%." in body


async def test_heading_and_downloads_say_whose_figures_they_are_and_that_they_are_recalculated(
    site: ConsoleRig,
) -> None:
    marks = {"covers": "<Medicine>", "basis": "recalculated", "notes": ["Recalculated from today's staff."]}
    matrix = {"subjects": [], "rows": [ROW | COUNTS | {"cells": []}], "total": TOTAL | COUNTS | {"cells": []}}
    reports = {
        "": FIGURES,
        "/matrix": FIGURES | matrix,
        "/people": people_list(1),
        "/people-matrix": people_list(1, cells=[]) | {"subjects": []},
    }
    for path, report in reports.items():
        site.responses[f"competency/compliance{path}{'?reveal=true' * ('people' in path)}"] = report | marks
        body = await get_text(site, f"{PAGE}{path}")
        assert ("&lt;Medicine&gt;, " in body.partition("<h1>")[2].partition("</h1>")[0], "Recalculated" in body) == (
            True,
            True,
        )
        rows = csv.DictReader(io.StringIO(await get_text(site, f"{PAGE}{path}/download")))
        assert {row["Basis"] for row in rows} == {"recalculated"}


async def test_statistics_download_as_excel_or_csv_without_personal_data(site: ConsoleRig) -> None:
    site.responses["competency/compliance"] = FIGURES | {"rows": [FIGURES["rows"][0] | {"name": "=ward"}]}  # type: ignore[index]
    response = await site.browser.get(f"{PAGE}/download?by=organisation")
    rows = list(csv.DictReader(io.StringIO(response.content.decode("utf-8-sig"))))
    assert [(row["Organisation"], row["Required"], row["Valid, %"]) for row in rows] == [
        ("'=ward", "10", "80.0"),
        ("Total", "10", "80.0"),
    ]
    workbook = await site.browser.get(f"{PAGE}/download?by=organisation&format=xlsx")
    heading, ward, _ = load_workbook(io.BytesIO(workbook.content)).worksheets[0].iter_rows(values_only=True)
    assert (heading[:2], ward[:2]) == (("Organisation", "Valid, %"), ("=ward", 80))
    assert 'filename="compliance-991-organisation-2026-03-04.csv"' in response.headers["content-disposition"]


async def test_names_are_shown_and_downloaded_without_a_reason_and_audited(site: ConsoleRig) -> None:
    contacts = {"email": "z@trust.example", "manager": "=Boss", "manager_email": "boss@trust.example"}
    site.responses["competency/compliance/people?reveal=true"] = people_list(1, name=NAME, absent=True, **contacts)
    body = await get_text(site, f"{PEOPLE}?subject=fire_safety")
    assert all(value in body for value in (NAME, "E77", "Ward 2", "20 March 2026", ">Absent<"))
    download = await site.browser.get(f"{PEOPLE}/download?status=due")
    (row,) = csv.DictReader(io.StringIO(download.content.decode("utf-8-sig")))
    assert (row["Name"], row["Person ID"], row["Status"]) == (NAME, "1000001", "Valid, expires within 30 days")
    assert list(row.values())[-5:] == ["2026-03-20", "Yes", "z@trust.example", "'=Boss", "boss@trust.example"]
    assert await name_audit_events(site) == [
        ("manages-learning", "revealed names in a compliance list", ""),
        ("manages-learning", "downloaded names in a compliance list", ""),
    ]


async def test_audit_records_filters_only_if_they_match_someone(site: ConsoleRig) -> None:
    await get_text(site, f"{PEOPLE}?staff_group=Estates")
    site.responses["competency/compliance/people?reveal=true"] = people_list(0)
    await get_text(site, f"{PEOPLE}?staff_group={NAME}")
    async with site.site.work.engine.connect() as connection:
        subjects = await connection.scalars(
            text("SELECT subject FROM settings.audit WHERE action LIKE '%names%' ORDER BY id")
        )
        assert list(subjects) == ["due, Estates"]


async def test_other_roles_can_neither_list_people_nor_follow_a_link_to_them(site: ConsoleRig) -> None:
    site.browser.cookies.clear()
    await site.sign_in("viewer", "approver", "auditor", who="looks-only")
    board = await get_text(site, PAGE)
    assert ("People by subject" in board, f'href="{PEOPLE}' in board) == (False, False)
    for path in (PEOPLE, f"{PEOPLE}/download", f"{PAGE}/people-matrix", f"{PAGE}/people-matrix/download"):
        await get_text(site, path, 403)


async def test_people_list_is_paginated(site: ConsoleRig) -> None:
    del site.responses["competency/compliance/people?reveal=true"]
    rows = people_list(120)["rows"]
    for offset in (0, 100, 150):
        page = people_list(120) | {"rows": rows[offset : offset + 50]}
        site.responses[f"competency/compliance/people?offset={offset}&limit=50"] = page
    first, last, beyond = [await get_text(site, f"{PEOPLE}?page={number}") for number in (1, 3, 4)]
    assert ("Next: page 2 of 3" in first, "Showing 1 to 50 of 120 entries" in first) == (True, True)
    assert ("Fire safety 101<" in last, "Showing 101 to 120 of 120" in last, "Next:" in last) == (True, True, False)
    assert "Previous: page 3 of 3" in beyond


async def test_pages_report_an_unavailable_service(site: ConsoleRig) -> None:
    site.responses["competency/compliance"] = site.responses["competency/compliance/people?reveal=true"] = 503
    for path in (PAGE, PEOPLE, f"{PAGE}/download"):
        assert "service did not respond" in await get_text(site, path, 503)


async def test_pages_work_against_the_real_service(
    site: ConsoleRig, module_database: str, passwords: Mapping[str, str]
) -> None:
    admin = make_engine(module_database, name="test", pool=2)
    async with admin.begin() as connection:
        await connection.execute(
            text(
                "INSERT INTO competency.staff (vpd, person_id, revision, human, traits, name, organisation_id) "
                "VALUES ('991', '1', 1, '1', ARRAY['everyone:'], 'Mockford', '')"
            )
        )
    await admin.dispose()
    engine = make_engine(as_role(module_database, "competency", passwords["competency"]), name="test", pool=2)
    router = APIRouter()
    add_compliance_routes(router, TrustReader(engine, "competency"), site.site.config, site.site.clock)
    app = FastAPI()
    app.include_router(router)
    async with httpx2.AsyncClient(transport=httpx2.ASGITransport(app), base_url="http://competency") as service:
        pages = create_pages_app(replace(site.site, client=ServiceClient({"competency": service}.__getitem__)))
        transport = httpx2.ASGITransport(pages)
        async with httpx2.AsyncClient(transport=transport, base_url=ADDRESS, cookies=site.browser.cookies) as browser:
            figures = await browser.get(f"{PAGE}?by=organisation")
            assert (">None<" in figures.text, "data-post-gap>No wards or staff" in figures.text) == (False, True)
            rows = await browser.get(f"{PEOPLE}?status=never&organisation={UNASSIGNED}&subject=fire_safety")
            assert ("1 entry." in rows.text, "Never achieved" in rows.text, "never achieved" in rows.text) == (
                True,
            ) * 3
            download = await browser.get(f"{PEOPLE}/download?status=lacking&format=csv")
            assert len(list(csv.DictReader(io.StringIO(download.text)))) == 11
            assert "Mockford" in download.text

            await site.sign_in("manager")
            browser.cookies = site.browser.cookies
            for path in (PAGE, PEOPLE, f"{PAGE}/matrix", f"{PAGE}/people-matrix"):
                page = (await browser.get(path)).text
                assert ("data-post-gap>No wards" in page, "None of your people" in page) == (True, False)
    await engine.dispose()


async def test_help_desk_cannot_list_the_whole_trust(site):
    await site.sign_in("help desk")
    assert (await site.browser.get(f"{PAGE}/people-matrix/download")).status_code == 403
