"""Compliance over HTTP and from the command line: JSON, CSV and XLSX, with the same results either way."""

import codecs
import csv
import io
import json
from collections.abc import Iterator
from datetime import date
from pathlib import Path
from typing import Any

import openpyxl
import pytest
from sqlalchemy import text

from services.competency.reporting.compliance.export import MEDIA_TYPES, as_csv, as_xlsx
from shared.contracts.reporting.compliance import CompliancePeople
from shared.db.engine import make_engine
from tests.e2e import feed, story
from tests.service.conftest import Serve
from tests.service.harness import listening
from tests.support.cli import run_cli
from tests.support.embedded import reuse_database
from tests.support.trust_settings import format_settings

BASE = "/v1/trusts/991/compliance"
NAME = '=HYPERLINK("http://x.example")'


@pytest.fixture
async def seeded_compliance(module_database: str) -> None:
    """Two employees of trust 991, one in a ward whose name looks like a formula, and one of trust 992."""
    engine = make_engine(module_database, name="test")
    async with engine.begin() as connection:
        for vpd, person_id, ward in (("991", "1", NAME), ("991", "2", "Ward 2"), ("992", "3", "Ward 3")):
            await connection.execute(
                text(
                    "INSERT INTO competency.staff (vpd, person_id, revision, human, traits, name, organisation_id, "
                    "organisation_name) VALUES (:vpd, :one, 1, :one, ARRAY['everyone:'], '@Mockford', :one, :ward) "
                    "ON CONFLICT DO NOTHING"
                ),
                {"vpd": vpd, "one": person_id, "ward": ward},
            )
    await engine.dispose()


def cells(content: bytes) -> list[list[Any]]:
    """Return the values of a workbook's first sheet, and check that no cell is a formula."""
    rows = list(openpyxl.load_workbook(io.BytesIO(content)).worksheets[0].iter_rows())
    assert [cell for row in rows for cell in row if cell.data_type == "f"] == []
    return [[cell.value for cell in row] for row in rows]


@pytest.mark.usefixtures("seeded_compliance")
async def test_statistics_are_returned_as_json_csv_or_xlsx_as_requested(serve: Serve) -> None:
    async with serve("competency") as service:

        async def get(path: str, accept: str = "", status: int = 200) -> Any:
            response = await service.client.get(BASE + path, headers={"Accept": accept} if accept else {})
            assert response.status_code == status, response.text
            return response

        plain = (await get("?by=organisation")).json()
        assert (plain["total"]["people"], plain["total"]["required"], plain["total"]["never"]) == (2, 22, 22)
        assert [row["name"] for row in plain["rows"]] == [NAME, "Ward 2"]
        for request in (
            ("?by=organisation&format=csv", ""),
            ("?by=organisation", f"image/png, {MEDIA_TYPES['csv']};q=0.9"),
        ):
            response = await get(*request)
            assert response.headers["content-type"].startswith("text/csv")
            read = list(csv.DictReader(io.StringIO(response.text)))
            assert [(row["name"], row["required"]) for row in read] == [
                (f"'{NAME}", "11"),
                ("Ward 2", "11"),
                ("total", "22"),
            ]
        for request in (("?by=organisation&format=xlsx", "text/csv"), ("?by=organisation", MEDIA_TYPES["xlsx"])):
            response = await get(*request)
            assert response.headers["content-type"] == MEDIA_TYPES["xlsx"]
            assert response.headers["content-disposition"].endswith('.xlsx"')
            assert cells(response.content)[1][1] == NAME
        assert (await get("", "*/*")).headers["content-type"] == "application/json"
        await get("", "image/png", status=406)
        await get("?by=colour", status=422)
        await get("?format=pdf", status=422)
        await get("?organisation=a%00b", status=422)
        await get("/people?status=odd", status=422)


@pytest.mark.usefixtures("seeded_compliance")
async def test_people_are_listed_with_names_only_on_request(serve: Serve) -> None:
    async with serve("competency") as service:
        response = await service.client.get(f"{BASE}/people?status=never&limit=3&organisation=1")
        assert (response.json()["total"], len(response.json()["rows"])) == (11, 3)
        assert "Mockford" not in response.text
        shown = await service.client.get(f"{BASE}/people?status=never&reveal=true&format=csv&subject=fire_safety")
        assert shown.content.startswith(codecs.BOM_UTF8)
        assert [(row["person_id"], row["name"]) for row in csv.DictReader(io.StringIO(shown.text[1:]))] == [
            ("1", "'@Mockford"),
            ("2", "'@Mockford"),
        ]
        assert (await service.client.get(f"{BASE}/people?status=valid")).json()["rows"] == []
        empty = await service.client.get(f"{BASE}/people?status=valid&format=xlsx")
        assert cells(empty.content)[0][0] == "person_id"


LIST = CompliancePeople.model_validate({
    "day": "2026-03-03", "status": "all", "total": 1,
    "rows": [{"person_id": "+1", "name": "-2+3", "employee_number": "", "organisation_id": "\tW1", "organisation": "@x",
              "staff_group": "a=b", "position": "'quoted", "subject": "\rx", "requirement": "=1+1", "status": "due_30",
              "expires_on": "2026-03-31"}],
})  # fmt: skip


def test_no_csv_cell_starts_like_a_formula() -> None:
    (row,) = csv.DictReader(io.StringIO(as_csv(LIST).decode("utf-8-sig"), newline=""))
    assert [value[0] for value in row.values() if value and value[0] in "=+-@\t\r\n"] == []
    assert (row["name"], row["staff_group"], row["position"]) == ("'-2+3", "a=b", "'quoted")


def test_xlsx_keeps_text_unchanged_and_dates_as_dates() -> None:
    (heading, row) = cells(as_xlsx(LIST))
    assert heading[:2] == ["person_id", "name"]
    assert row[:2] == ["+1", "-2+3"]
    assert row[heading.index("expires_on")].isoformat() == "2026-03-31T00:00:00"


def run(*arguments: str, code: int = 0) -> str:
    result = run_cli("reports", "compliance", *arguments, code=code)
    return result.stdout if code == 0 else result.stderr


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """A folder with the story's full file applied and two subjects required of everybody."""
    folder = tmp_path_factory.mktemp("compliance")
    trust = story.trust("999", {"driver": "files"})
    rules = [{"subject": "fire_safety"}, {"subject": "safeguarding_adults"}]
    trust["compliance"] = {"esr_requirements": "ignored", "rules": rules}
    (folder / "bridge.yaml").write_text(format_settings({"trusts": [trust]}))
    story.put(folder, "999", story.FULL, story.sample("999", story.FULL))
    with reuse_database(folder):
        run_cli("once", folder, "--now", "2026-03-02T06:00")
        yield folder


def test_command_prints_the_same_statistics_as_bars_and_as_json(folder: Path) -> None:
    arguments = (str(folder), "--now", "2026-03-02T06:00")
    report = json.loads(run(*arguments, "--by", "subject", "--format", "json"))
    assert report["day"] == "2026-03-02"
    assert [row["name"] for row in report["rows"]] == ["Fire safety", "Safeguarding adults"]
    assert report["total"]["valid"] > 0
    shown = run(*arguments, "--by", "subject")
    assert "total" in shown
    assert f"{report['total']['percent']:.1f} %" in shown
    (line,) = [line for line in shown.splitlines() if "total" in line]
    assert sum(line.count(sign) for sign in "█▒░") == 24
    later = json.loads(run(*arguments, "--day", "2040-01-01", "--format", "json"))
    assert (later["day"], later["total"]["valid"]) == ("2040-01-01", 0)


def test_the_command_lists_people_and_writes_files(folder: Path) -> None:
    arguments = (str(folder), "--now", "2026-03-02T06:00", "--list", "all")
    report = json.loads(run(*arguments, "--format", "json"))
    assert report["total"] == len(report["rows"]) > 0
    assert "Sampleton" not in json.dumps(report)
    assert "Sampleton" in run(*arguments, "--format", "csv", "--reveal")
    assert report["rows"][0]["person_id"] in run(*arguments, "--limit", "1")
    sheet = folder / "list.xlsx"
    assert run(*arguments, "--format", "xlsx", "--output", str(sheet)).startswith(f"{sheet}: {report['total']} rows")
    assert len(cells(sheet.read_bytes())) == report["total"] + 1
    for output_format in ("csv", "json", "text"):
        run(*arguments, "--format", output_format, "--output", str(folder / f"list.{output_format}"))
    assert json.loads((folder / "list.json").read_text("utf-8")) == report
    assert (folder / "list.text").read_text("utf-8").startswith("all on 2026-03-02")
    assert len((folder / "list.csv").read_text("utf-8").splitlines()) == report["total"] + 1
    assert list(folder.glob(".list*")) == []


def test_xlsx_format_requires_an_output_file(folder: Path) -> None:
    assert "--output" in run(str(folder), "--format", "xlsx", code=2)


@pytest.mark.usefixtures("seeded_compliance")
async def test_command_against_a_running_service_matches_the_api(serve: Serve) -> None:
    async with serve("competency") as service, listening(service) as address:

        async def command_json(*options: str) -> Any:
            return json.loads(await address.run("reports compliance", "--trust", "991", "--format", "json", *options))

        query = "?by=organisation&organisation=2&day=2026-03-03"
        statistics_options = ("--by", "organisation", "--organisation", "2", "--day", "2026-03-03")
        assert await command_json(*statistics_options) == (await service.client.get(BASE + query)).json()
        listed = await command_json("--list", "never", "--reveal", "--subject", "fire_safety")
        assert [row["name"] for row in listed["rows"]] == ["@Mockford", "@Mockford"]


def test_command_prints_matrices_and_states_its_rules(folder: Path) -> None:
    arguments = (str(folder), "--now", "02/03/2026 06:00")
    wards = run(*arguments, "--matrix", "organisation", "--day", "1 March 2026")
    assert all(words in wards for words in ("on 2026-03-01", "2  Safeguarding adults", "Recalculated from today's"))
    people = run_cli("reports", "compliance", *arguments, "--matrix", "person", "--reveal", "--format", "csv")
    assert ("Sampleton" in people.stdout, "no grace period" in people.stdout) == (True, False)
    assert "Starters have no grace period." in people.stderr
    assert "cannot be combined" in run(*arguments, "--matrix", "person", "--list", "all", code=2)
    assert "requires --organisation" in run(*arguments, "--direct", code=2)


def test_once_stores_a_month_end_that_has_passed_after_applying_waiting_files(folder: Path, tmp_path: Path) -> None:
    fresh = tmp_path / "bridge"
    fresh.mkdir()
    (fresh / "bridge.yaml").write_text((folder / "bridge.yaml").read_text())
    with reuse_database(fresh):
        run_cli("once", fresh, "--now", "2026-03-31T06:00", code=None)
        story.put(fresh, "999", story.FULL, story.sample("999", story.FULL))
        april = date(2026, 4, 1)
        story.put(fresh, "999", feed.name("999", april, 2), feed.feed("999", april, 2, [], since=date(2026, 3, 2)))
        run_cli("once", fresh, "--now", "2026-04-01T06:00", code=None)
        arguments = (str(fresh), "--now", "2026-04-01T07:00", "--format", "json")
        stored, current = (json.loads(run(*arguments, "--day", day)) for day in ("31/03/2026", "01/04/2026"))
    assert (stored["basis"], stored["stored_on"]) == ("stored", "2026-04-01")
    assert (stored["total"]["valid"], stored["total"]["people"]) == (
        current["total"]["valid"],
        current["total"]["people"],
    )
    assert stored["total"]["valid"] > 0
