"""Choosing a staff list's columns on the pages and by command, against the real services."""

import asyncio
import re
from datetime import date
from pathlib import Path
from types import SimpleNamespace

import pytest

from tests.dialects.esr.records import Person
from tests.dialects.esr.system import SmallEsr
from tests.dialects.known import EXAMPLE
from tests.service.console.guarded_bridge import get_token, open_guarded_bridge
from tests.service.harness import listening
from tests.support.cli import run_cli

pytestmark = pytest.mark.usefixtures("reused_database")

PROFILE = str(Path(__file__).parents[3] / "docs/examples/example-esr.yaml")
PAGE = "/trusts/991/staff-list"
LIST = "Employee Number,Department,Position Title,Salary\n29900001,<b>Ash</b>,Porter,£31234\n29900002,Elm,Cook,£31234\n"


@pytest.fixture
async def site(tmp_path):
    esr = SmallEsr(EXAMPLE, tmp_path, "991")
    esr.records.people["Fern"] = Person(1, "Fern", "Sampleton", {date(2020, 4, 1): "EMP"})
    esr.send_feed(date(2026, 3, 4))
    async with open_guarded_bridge(tmp_path, profile=PROFILE, posts={"source": "staff-list"}) as guarded:
        await guarded.bridge.until_idle()
        yield guarded


async def get_status(site):
    await site.bridge.until_idle()
    return (await site.connect(get_token("viewer")).get(f"/v1{PAGE}")).json()


def read_form(page):
    shown = dict(re.findall(r'name="(shown\.\w+)" value="([^"]*)"', page))
    return shown | {name.removeprefix("shown."): heading for name, heading in shown.items()}


async def test_manager_is_told_why_nobody_is_shown_without_a_list(site):
    browser, csrf = await site.sign_in("manager")
    search = await browser.post("/trusts/991/people", data={"csrf": csrf, "text": "Sampleton"}, follow_redirects=True)
    for page in (search, await browser.get("/trusts/991/starters")):
        assert re.search("data-post-gap>No wards are known.*Ask your", page.text)
        assert "0 of 0" not in page.text


async def test_columns_are_seen_before_they_are_saved(site):
    browser, csrf = await site.sign_in("operator")
    signed = {"csrf": csrf, "why": "first list"}
    assert "There is no staff list to read" in (await browser.get(f"{PAGE}/columns")).text
    await browser.post("/trusts/991/hand-in", data=signed | {"origin": "posts"}, files={"file": ("a.csv", LIST)})
    assert (await get_status(site))["newest"]["status"] == "quarantined"
    assert f'href="{PAGE}"' in (await browser.get("/trusts/991/files/a.csv")).text

    page = (await browser.get(f"{PAGE}/columns")).text
    assert ("&lt;b&gt;Ash" in page, "Porter" in page, "£31234" in page) == (True, True, False)
    changed = await browser.post(f"{PAGE}/columns/save", data=read_form(page) | signed | {"position": ""})
    assert (changed.status_code, "Porter" in changed.text) == (409, False)
    unusable = {"employee_number": "", "shown.employee_number": ""}
    assert "were not saved" in (await browser.post(f"{PAGE}/columns/save", data=signed | unusable)).text
    assert (await get_status(site))["columns"] == {}

    await browser.post(f"{PAGE}/columns/save", data=read_form(changed.text) | signed)
    status = await get_status(site)
    assert status["columns"] == {"employee_number": "Employee Number", "organisation": "Department"}
    assert status["newest"]["status"] == "complete"
    assert "Rows that match nobody: 1" in (await browser.get(PAGE)).text
    assert (await browser.get(f"{PAGE}/download")).content.startswith(b"PK")
    viewer, _ = await site.sign_in("viewer")
    page = (await viewer.get(PAGE)).text
    assert ("a.csv" in page, "29900002" in page) == (True, False)
    actions = {entry["deed"] for entry in await site.list_audit_entries()}
    assert actions >= {"revealed rows of the staff list", "staff list: choose columns"}


async def test_command_follows_a_renamed_heading(site, tmp_path):
    first, second = tmp_path / "first.csv", tmp_path / "second.csv"
    first.write_text(LIST, encoding="utf-8")
    second.write_text(LIST.replace("Department", "Whereabouts"), encoding="utf-8")
    save = ("--save", "--why", "checked")
    async with listening(SimpleNamespace(app=site.apps["console"])) as address:

        async def run(command, *options, code=0):
            arguments = ("people", "staff-list", command, address.url, "--trust", "991", *options)
            environment = {"ESRBRIDGE_API_TOKEN": get_token("operator")}
            result = await asyncio.to_thread(run_cli, *arguments, code=code, env=environment)
            await site.bridge.until_idle()
            return result.output

        assert "These columns are saved" in await run("columns", first, *save)
        assert "These columns are not saved" in await run("columns", second)
        assert re.search("quarantined.*Department", await run("status"), re.DOTALL)
        assert "no column 'Where'" in await run("columns", "--column=organisation=Where", *save, code=2)
        await run("columns", "--column=organisation=Whereabouts", *save)
        assert re.search("second.csv.*complete.*match nobody: 1", await run("status"), re.DOTALL)


@pytest.mark.parametrize(("source", "advice"), [("", "has no staff list"), ("esr-go-gdw", "no columns to choose")])
async def test_trust_without_a_list_is_told_why(tmp_path, source, advice):
    async with open_guarded_bridge(tmp_path, profile=PROFILE, posts={"source": source}) as site:
        browser, _ = await site.sign_in("operator")
        for path in (PAGE, f"{PAGE}/columns"):
            assert advice in (await browser.get(path)).text
