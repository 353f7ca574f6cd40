"""Mappings survive export to a spreadsheet and re-import, as saved by Excel and other programs."""

import io
from collections.abc import AsyncIterator, Mapping
from datetime import date
from typing import Any

import httpx2
import pytest
from hypothesis import given
from hypothesis import strategies as st
from openpyxl import Workbook, load_workbook

from services.console.web.pages.mappings.naming import DisplayNames
from services.console.web.pages.mappings.sheet import HEADINGS, SheetError, read, to_rows
from shared.config.mappings import Acceptance, MappingRow, MappingSet, mappings_from_json
from shared.contracts.mappings import CertificationChoice
from shared.formats.spreadsheets import write_csv
from tests.service.console.web.rig import Web, web
from tests.service.console.web.test_mappings import CONTENT, FIRE, HERE, MAPPINGS, SGA, drafted, sealed

PAGE = f"{HERE}/spreadsheet"
NAMES = DisplayNames(
    {"100": "Fire", "200": "Safeguarding"},
    {
        "FIRE": CertificationChoice(idnumber="FIRE", name="Fire safety", period="2 year"),
        "A": CertificationChoice(idnumber="A", name="The same", period=""),
        "B": CertificationChoice(idnumber="B", name="The same", period=""),
    },
)


@pytest.fixture
async def site(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[Web]:
    async with web(module_database, passwords["console"]) as made:
        made.said |= MAPPINGS
        await made.sign_in("learning manager")
        yield made


async def put(site: Web, file: bytes, **more: str) -> httpx2.Response:
    data = {"csrf": await site.csrf(PAGE), "seen": await sealed(site, PAGE), "why": "by sheet"} | more
    return await site.browser.post(PAGE, data=data, files={"file": ("mappings.xlsx", file)})


async def test_a_spreadsheet_goes_out_with_the_proposal_and_comes_back_as_the_draft(site: Web) -> None:
    workbook = (await site.browser.get(f"{PAGE}/download")).content
    book = load_workbook(io.BytesIO(workbook))
    assert (book.sheetnames, book["Certifications"].max_row) == (["Mappings", "Certifications"], 6)
    plain = await site.browser.get(f"{PAGE}/download?format=csv")
    assert plain.content.startswith(b"\xef\xbb\xbfCompetence ID,Competence in ESR,Certification in the LMS")
    for file in (workbook, plain.content):
        answer = await put(site, file)
        assert (answer.status_code, answer.headers.get("location")) == (303, f"{HERE}/preview")
        new = {"competence_id": "3100003", "certification": "SGA2"}
        assert drafted(site) == CONTENT | {"mappings": [FIRE, SGA, new]}


async def test_what_is_wrong_with_a_spreadsheet_is_told_with_row_and_column_and_nothing_changes(site: Web) -> None:
    head = b"Competence ID;Certification in the LMS;Direction;First day\n"
    wrong = await put(site, head + b"1;FIRE;sideways;\n2;FIRE;;soon\n")
    assert wrong.status_code == 422
    assert (
        "row 2, Direction: enter one of Both ways, To the LMS, To ESR; row 3, First day: enter the date in the format "
        "31/03/2026" in (wrong.text)
    )
    assert "no row contains the required headings" in (await put(site, b"a,b\n1,2\n")).text
    assert "Select a spreadsheet" in (await put(site, b"")).text
    assert (await put(site, head, why="")).status_code == 422
    assert (await put(site, head, seen="another")).status_code == 409
    assert (await put(site, b"PK\x03\x04 broken")).status_code == 422
    assert site.posted == []


def said(file: str | bytes, held: MappingSet | None = None) -> list[dict[str, Any]]:
    content = file.encode() if isinstance(file, str) else file
    rows = read(content, held or MappingSet(), NAMES).mappings
    return [row.model_dump(mode="json", by_alias=True, exclude_defaults=True) for row in rows]


def test_a_certification_is_understood_by_its_name_its_id_number_or_as_the_list_writes_it() -> None:
    head = "Competence ID,Certification in the LMS\n"
    for cell in ("FIRE", "fire safety", '"Fire safety (FIRE), 2 years"'):
        assert said(f"{head}100,{cell}\n") == [{"competence_id": "100", "certification": "FIRE"}]
    assert said(f"{head}100,The same\n")[0]["certification"] == "The same"  # ambiguous name; the check reports it
    assert said(f"My trust\n\n{head}100,\n,,\n") == []


def test_more_faults_than_can_be_read_are_counted() -> None:
    with pytest.raises(SheetError, match=r"row 6, .*; and 3 more"):
        said("Competence ID,Certification in the LMS,Direction\n" + "1,FIRE,x\n" * 8)


def test_a_workbook_says_days_and_numbers_as_people_write_them() -> None:
    book = Workbook()
    sheet = book.worksheets[0]
    sheet.append(["Competence ID", "Certification in the LMS", "First day"])
    sheet.append([100.0, "FIRE", date(2026, 3, 31)])
    saved = io.BytesIO()
    book.save(saved)
    assert said(saved.getvalue()) == [{"competence_id": "100", "certification": "FIRE", "from": "2026-03-31"}]


@given(st.binary(max_size=200))
def test_bytes_that_are_no_workbook_are_refused(content: bytes) -> None:
    with pytest.raises(SheetError):
        said(b"PK\x03\x04" + content)


def _plain(text: str) -> bool:
    return text != "" and not text.startswith("'")


names = (
    st.text(st.characters(min_codepoint=32, max_codepoint=126), min_size=1, max_size=20).map(str.strip).filter(_plain)
)
mapped = st.builds(
    MappingRow,
    competence_id=st.sampled_from(["100", "200", "", "777"]),
    competence=names,
    certification=st.sampled_from(["FIRE", "A", "B"]) | names.map("not listed {}".format),
    direction=st.sampled_from(["both", "to-lms", "to-esr"]),
    starts=st.none() | st.dates(),
    accept=st.none() | st.just(Acceptance(max_age_months=3)),
    expiry=st.sampled_from(["lms", "esr", "local"]),
)


@given(st.lists(mapped, max_size=5, unique_by=(lambda row: row.said, lambda row: row.competence_id or row.said)))
def test_what_goes_out_comes_back_as_it_was(rows: list[MappingRow]) -> None:
    held = mappings_from_json({"for_esr": ["3100900"]}).model_copy(update={"mappings": tuple(rows)})
    written = write_csv([HEADINGS, *to_rows(held, NAMES)])
    assert read(written.encode(), held, NAMES) == held


def read_last_days(*rows: str, heading: str = "Last day") -> list[date | None]:
    content = "\n".join([f"Competence ID,Certification in the LMS,{heading}", *rows]).encode()
    return [row.until for row in read(content, MappingSet(), NAMES).mappings]


@pytest.mark.parametrize("written", ["31/03/26", "31-Mar-26", "31 March 2026", "46112", "2026-03-31 00:00:00"])
def test_days_are_read_as_in_every_other_table(written: str) -> None:
    assert read_last_days(f"100,FIRE,{written}") == [date(2026, 3, 31)]


def test_the_last_day_is_read_under_its_usual_headings() -> None:
    assert read_last_days("100,FIRE,31/03/2026", heading="End date") == [date(2026, 3, 31)]


@pytest.mark.parametrize(
    ("rows", "message"),
    [
        (["100,FIRE,03-02-2026", "200,A,03-25-2026"], "row 3, Last day: dates have the month before the day"),
        (["100,#N/A,"], "row 2, Certification in the LMS: a spreadsheet has damaged the value"),
        (["1.2E+07,FIRE,"], "row 2, Competence ID: a spreadsheet has damaged the value"),
        (["100,Fire, level 1,31/03/2026"], "row 2: wrong number of columns"),
    ],
)
def test_what_would_be_misread_is_refused(rows: list[str], message: str) -> None:
    with pytest.raises(SheetError, match=message):
        read_last_days(*rows)


async def test_the_draft_names_the_columns_that_were_ignored(site: Web) -> None:
    answer = await put(site, b"Competence ID,Certification in the LMS,Review\n3100003,SGA2,31/03/2026\n")
    assert answer.status_code == 303
    assert "by sheet (these columns are ignored: C ('Review'))" in str(site.posted).replace("\\", "")


def test_a_competence_id_written_as_a_decimal_is_a_whole_number() -> None:
    content = b"Competence ID,Certification in the LMS\n100.0,FIRE\n"
    assert [row.competence_id for row in read(content, MappingSet(), NAMES).mappings] == ["100"]
