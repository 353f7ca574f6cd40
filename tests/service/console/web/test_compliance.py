"""Compliance pages: statistics and charts for everyone, names only for learning managers who give a reason."""

import csv
import io
import re
from collections.abc import AsyncIterator, Mapping
from dataclasses import replace
from typing import Any
from xml.etree import ElementTree as ET

import httpx2
import pytest
from fastapi import APIRouter, FastAPI
from hypothesis import given
from hypothesis import strategies as st
from openpyxl import load_workbook
from sqlalchemy import text

from esrbridge.embedded import as_role
from services.competency.compliance.api import add_compliance_routes
from services.console.web.app import create_pages_app
from services.console.web.pages.compliance.plot import HEIGHT, WIDTH, build_plot
from services.console.web.pages.compliance.query import UNASSIGNED, ComplianceQuery
from shared.contracts.compliance import ComplianceMonth
from shared.db.engine import TrustReader, make_engine
from shared.network.service_client import ServiceClient
from tests.service.console.web.rig import ADDRESS, Web, web
from tests.support.responses import build_model

PAGE = "/trusts/991/compliance"
PEOPLE = f"{PAGE}/people"
COUNTS = {"compliant": 5, "due_30": 1, "due_60": 1, "due_90": 1, "expired": 1, "never": 1}
ROW = {
    "key": "fire_safety",
    "name": "Fire safety",
    "people": 10,
    "lacking_people": 2,
    "required": 10,
    "valid": 8,
    "percent": 80.0,
}
TOTAL = ROW | {"key": "", "name": "", "people": 12345}
FIGURES = {"day": "2026-03-04", "by": "subject", "rows": [ROW | COUNTS], "total": TOTAL | COUNTS}
SOMEBODY = {
    "person_id": "1000001", "employee_number": "E77", "organisation_id": "100234", "organisation": "Ward 2",
    "staff_group": "Estates", "position": "Ward Manager", "subject": "fire_safety", "requirement": "Fire safety",
    "status": "due_30", "expires_on": "2026-03-20",
}  # fmt: skip
NAME = "Zzyzx-Placeholder"
MONTHS = [
    {"day": f"{day}-04", "required": 10, "valid": 6, "percent": percent, "ahead": percent == 40.0}
    for day, percent in (("2025-12", 60.0), ("2026-01", 62.5), ("2026-02", 65.0), ("2026-03", 70.0), ("2026-04", 40.0))
]


def listed(number: int, **more: str) -> dict[str, Any]:
    rows = [SOMEBODY | {"requirement": f"Fire safety {one}"} | more for one in range(1, number + 1)]
    return {"day": "2026-03-04", "status": "due", "total": number, "rows": rows}


@pytest.fixture
async def site(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[Web]:
    async with web(module_database, passwords["console"]) as made:
        await made.sign_in("learning manager", who="manages-learning")
        made.said["competency/compliance"] = FIGURES
        made.said["competency/compliance/people"] = listed(1)
        made.said["competency/compliance/people?reveal=true"] = listed(1, name=NAME)
        yield made


async def text_of(site: Web, path: str, status: int = 200) -> str:
    answer = await site.browser.get(path)
    assert (path, answer.status_code) == (path, status)
    return answer.text


async def named(site: Web) -> list[tuple[str, str, str]]:
    return [(who, deed, why) for _, who, deed, _, why in await site.deeds() if "names" in deed]


async def test_figures_are_a_chart_with_words_and_a_table_behind_it(site: Web) -> None:
    body = await text_of(site, PAGE)
    bars = [ET.fromstring(one) for one in re.findall(r"<svg class=\"app-bar\".*?</svg>", body, re.DOTALL)]
    assert len(bars) == 1
    assert bars[0].attrib["aria-label"] == (
        "80.0% valid, including 30.0% that expires within 90 days. 20.0% expired or never achieved"
    )
    spans = [(float(one.attrib["x"]), float(one.attrib["width"])) for one in bars[0] if "width" in one.attrib]
    assert (spans, bars[0][-1].attrib["x1"]) == ([(0, 50), (50, 30), (80, 20)], "85")
    assert ("style=" in body, "12,345" in body, "Compliance on 4 March 2026" in body) == (False, True, True)
    assert f'href="{PEOPLE}?status=lacking&amp;subject=fire_safety">2 people need this training' in body


async def test_figures_are_asked_for_by_day_group_and_what_they_are_narrowed_to(site: Web) -> None:
    asked = "by=staff-group&day=2026-06-01&subject=fire_safety&organisation=100234&staff_group=Estates"
    site.said[f"competency/compliance?{asked}"] = FIGURES | {"day": "2026-06-01"}
    body = await text_of(site, f"{PAGE}?{asked}")
    assert ("Compliance on 1 June 2026" in body, "Figures by staff group" in body) == (True, True)
    assert ("100234" in body, "Show everyone" in body) == (True, True)
    assert "Compliance on 1 June 2026" in await text_of(site, f"{PAGE}?{asked.replace('2026-06-01', '1/6/2026')}")
    assert ComplianceQuery(organisation=UNASSIGNED).params == {"organisation": ""}
    for odd in ("?by=nonsense", "?page=x", "?status=nonsense"):
        await text_of(site, PAGE + odd)


async def test_a_day_that_is_none_is_said_at_its_field(site: Web) -> None:
    for path in (PAGE, f"{PAGE}/download", PEOPLE):
        for odd in ("tomorrow", "2026-02-30", "1.6"):
            assert "Enter the date in the format 31/03/2026" in await text_of(site, f"{path}?day={odd}", 422)


async def test_where_nothing_is_required_the_page_says_so(site: Web) -> None:
    for total in ({}, TOTAL | COUNTS | {"required": 0}):
        site.said["competency/compliance"] = FIGURES | {"rows": [], "total": total}
        body = await text_of(site, PAGE)
        assert ("No training is required for this group" in body, "<svg" in body) == (True, False)
    site.said["competency/compliance/people"] = listed(0)
    body = await text_of(site, PEOPLE)
    assert ("No people found." in body, "View names" in body) == (True, False)


async def test_a_board_sees_the_target_the_worst_first_and_the_course_over_months(site: Web) -> None:
    rows = [ROW | COUNTS | {"name": f"Ward {n}", "key": str(n), "percent": 80.0 + n} for n in range(20)]
    site.said["competency/compliance"] = FIGURES | {"rows": rows[::-1]}
    body = await text_of(site, f"{PAGE}?by=organisation")
    assert ('<svg class="app-plot"' in body, "5 of 20 organisations are below target" in body) == (False, True)
    assert body.index("Ward 0<") < body.index("Ward 1<") < body.index("Show 5 more") < body.index("Ward 19<")
    site.said["competency/compliance/trend"] = {"day": "2026-03-04", "target_percent": 85, "months": MONTHS}
    body = await text_of(site, PAGE)
    words = (
        "Valid training by month: 60.0% in December 2025, 70.0% now, forecast 40.0% in April 2026 with no further "
        "training. The target is 85%."
    )
    assert (words in body, "10.0 percentage points higher than 3 months ago" in body) == (True, True)


@given(
    st.lists(st.floats(0, 100).map(lambda one: round(one, 1)), min_size=1, max_size=61),
    st.integers(0, 3),
    st.floats(0, 100),
)
def test_whatever_the_shares_are_the_line_stays_in_the_picture(shares: list[float], ahead: int, target: float) -> None:
    months = [
        {"day": f"{2000 + n // 12}-{n % 12 + 1:02}-01", "percent": share, "ahead": n >= len(shares) - ahead}
        for n, share in enumerate(shares)
    ]
    drawn = build_plot(build_model(list[ComplianceMonth], months), target)
    if drawn is None:
        assert len(shares) - ahead < 2
        return
    points = [tuple(map(float, one.split(","))) for one in f"{drawn.past} {drawn.ahead}".split()]
    assert len(points) == len(shares) + bool(drawn.ahead)
    assert all(0 <= x <= WIDTH and 0 <= y <= HEIGHT for x, y in [*points, drawn.today, (0, drawn.target)])
    assert all(0 <= mark.at <= HEIGHT for mark in drawn.scale)


async def test_figures_are_downloaded_for_excel_or_as_csv_without_anybody_in_them(site: Web) -> None:
    site.said["competency/compliance"] = FIGURES | {"rows": [FIGURES["rows"][0] | {"name": "=ward"}]}  # type: ignore[index]
    answer = await site.browser.get(f"{PAGE}/download?by=organisation")
    rows = list(csv.DictReader(io.StringIO(answer.content.decode("utf-8-sig"))))
    assert [(row["Organisation"], row["Required"], row["Valid, %"]) for row in rows] == [
        ("'=ward", "10", "80.0"),
        ("Total", "10", "80.0"),
    ]
    workbook = await site.browser.get(f"{PAGE}/download?by=organisation&format=xlsx")
    heading, ward, _ = load_workbook(io.BytesIO(workbook.content)).worksheets[0].iter_rows(values_only=True)
    assert (heading[:2], ward[:2]) == (("Organisation", "Valid, %"), ("=ward", 80))
    assert 'filename="compliance-991-organisation-2026-03-04.csv"' in answer.headers["content-disposition"]


async def test_a_list_names_nobody_until_a_learning_manager_says_why(site: Web) -> None:
    masked = await text_of(site, f"{PEOPLE}?subject=fire_safety")
    assert not any(value in masked for value in (NAME, "1000001", "E77", "Ward Manager"))
    assert ("Ward 2" in masked, "20 March 2026" in masked) == (True, True)
    refused = await site.form(PEOPLE, PEOPLE, status="due", why=" ")
    assert (refused.status_code, NAME in refused.text, await named(site)) == (422, False, [])
    shown = await site.form(PEOPLE, PEOPLE, status="due", subject="fire_safety", why="a round of reminders")
    assert all(value in shown.text for value in (NAME, "1000001", "E77"))
    assert await named(site) == [("manages-learning", "revealed names of compliance", "a round of reminders")]
    taken = await site.form(PEOPLE, PEOPLE, status="due", why="a round of reminders", **{"as": "csv"})
    (row,) = csv.DictReader(io.StringIO(taken.content.decode("utf-8-sig")))
    assert (row["Name"], row["Person ID"], row["Status"]) == (NAME, "1000001", "Valid, expires within 30 days")
    taken = await site.form(PEOPLE, PEOPLE, status="due", why="a round of reminders", **{"as": "xlsx"})
    cells = list(load_workbook(io.BytesIO(taken.content)).worksheets[0].iter_rows(values_only=True))
    assert (cells[1][0], str(cells[1][-1])) == (NAME, "2026-03-20 00:00:00")
    assert (await named(site))[-1][1] == "downloaded names of compliance"
    assert NAME not in await text_of(site, PEOPLE)


async def test_nobody_else_sees_names(site: Web) -> None:
    site.browser.cookies.clear()
    await site.sign_in("viewer", "operator", "approver", "auditor", who="looks-only")
    csrf = await site.csrf("/trusts/991/tonight")
    assert "View names" not in await text_of(site, PEOPLE)
    answer = await site.browser.post(PEOPLE, data={"csrf": csrf, "status": "due", "why": "curious"})
    assert (answer.status_code, NAME in answer.text) == (403, False)


async def test_a_list_comes_in_pages(site: Web) -> None:
    site.said["competency/compliance/people?limit=50"] = listed(120) | {"rows": listed(50)["rows"]}
    site.said["competency/compliance/people?limit=150"] = listed(120)
    first, last = await text_of(site, PEOPLE), await text_of(site, f"{PEOPLE}?page=3")
    assert ("Page 2 of 3" in first, "Fire safety 50<" in first) == (True, True)
    assert ("Fire safety 101<" in last, "Fire safety 100<" in last, "Page 2 of 3" in last) == (True, False, True)


async def test_while_the_service_is_away_the_page_says_so(site: Web) -> None:
    site.said["competency/compliance"] = site.said["competency/compliance/people"] = 503
    for path in (PAGE, PEOPLE, f"{PAGE}/download"):
        assert "service did not respond" in await text_of(site, path, 503)


async def test_the_service_itself_answers_what_the_pages_ask(
    site: Web, module_database: str, passwords: Mapping[str, str]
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
        way = httpx2.ASGITransport(pages)
        async with httpx2.AsyncClient(transport=way, base_url=ADDRESS, cookies=site.browser.cookies) as browser:
            figures = await browser.get(f"{PAGE}?by=organisation")
            assert ">None<" in figures.text
            rows = await browser.get(f"{PEOPLE}?status=never&organisation={UNASSIGNED}&subject=fire_safety")
            assert ("1 entry." in rows.text, "Never achieved" in rows.text, "never achieved" in rows.text) == (
                True,
            ) * 3
            csrf = await site.csrf(PAGE)
            said = {"csrf": csrf, "status": "lacking", "why": "of a test", "as": "csv"}
            taken = await browser.post(PEOPLE, data=said)
            assert len(list(csv.DictReader(io.StringIO(taken.text)))) == 11
            assert "Monthly trend" in figures.text
            assert "Mockford" in taken.text
    await engine.dispose()
