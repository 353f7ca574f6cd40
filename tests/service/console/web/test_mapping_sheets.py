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
from services.console.web.pages.mappings.sheet import HEADINGS, SheetError, read_with_warnings, to_rows
from shared.config.mappings import Acceptance, MappingRow, MappingSet, mappings_from_json, mappings_to_json
from shared.contracts.training.mappings import CertificationChoice
from shared.formats.spreadsheets import write_csv
from tests.service.console.web.rig import ConsoleRig, open_console_rig
from tests.support.console.mappings import (
    CHECKSUM,
    CONTENT,
    FIRE,
    MAPPINGS,
    MAPPINGS_PAGE,
    SGA,
    posted_draft,
    seen_hash,
)

PAGE = f"{MAPPINGS_PAGE}/spreadsheet"
NAMES = DisplayNames(
    {"100": "Fire", "200": "Safeguarding"},
    {
        "FIRE": CertificationChoice(idnumber="FIRE", name="Fire safety", period="2 year"),
        "A": CertificationChoice(idnumber="A", name="The same", period=""),
        "B": CertificationChoice(idnumber="B", name="The same", period=""),
    },
)


def read(content, existing, names):
    return read_with_warnings(content, existing, names)[0]


@pytest.fixture
async def site(module_database: str, passwords: Mapping[str, str]) -> AsyncIterator[ConsoleRig]:
    async with open_console_rig(module_database, passwords["console"]) as console:
        console.responses |= MAPPINGS
        await console.sign_in("learning manager")
        yield console


async def upload(site: ConsoleRig, file: bytes, **overrides: str) -> httpx2.Response:
    data = {"csrf": await site.csrf(PAGE), "seen": await seen_hash(site, PAGE), "why": "by sheet"} | overrides
    return await site.browser.post(PAGE, data=data, files={"file": ("mappings.xlsx", file)})


async def test_a_suggestion_in_the_download_is_mapped_only_with_a_yes(site: ConsoleRig) -> None:
    workbook = (await site.browser.get(f"{PAGE}/download")).content
    book = load_workbook(io.BytesIO(workbook))
    assert (book.sheetnames, book["Certifications"].max_row) == (["Mappings", "Certifications"], 6)
    csv_response = await site.browser.get(f"{PAGE}/download?format=csv")
    assert csv_response.content.startswith(b"\xef\xbb\xbfCompetence ID,Competence in ESR,Certification in the LMS")
    for file in (workbook, csv_response.content):
        await upload(site, file)
        assert (posted_draft(site), site.posted[-1][1]["based_on"]) == (CONTENT, CHECKSUM)
    response = await upload(site, csv_response.content.replace(b',,"The same', b',YES,"The same'))
    assert (response.status_code, response.headers.get("location")) == (303, f"{MAPPINGS_PAGE}/preview")
    assert posted_draft(site) == CONTENT | {
        "mappings": [FIRE, SGA, {"competence_id": "3100003", "certification": "SGA2"}]
    }


async def test_errors_give_row_and_column_and_change_nothing(site: ConsoleRig) -> None:
    header = b"Competence ID;Certification in the LMS;Direction;First day\n"
    rejected = await upload(site, header + b"1;FIRE;sideways;\n2;FIRE;;soon\n")
    assert rejected.status_code == 422
    assert (
        "row 2, Direction: enter one of Both ways, To the LMS, To ESR; row 3, First day: enter the date in the format "
        "31/03/2026" in (rejected.text)
    )
    assert "no row contains the required headings" in (await upload(site, b"a,b\n1,2\n")).text
    assert "Select a spreadsheet" in (await upload(site, b"")).text
    assert (await upload(site, header, why="")).status_code == 422
    assert (await upload(site, b"PK\x03\x04 broken")).status_code == 422
    assert site.posted == []


def read_mappings(file: str | bytes, existing: MappingSet | None = None) -> list[dict[str, Any]]:
    content = file.encode() if isinstance(file, str) else file
    rows = read(content, existing or MappingSet(), NAMES).mappings
    return [row.model_dump(mode="json", by_alias=True, exclude_defaults=True) for row in rows]


def test_certification_is_matched_by_name_idnumber_or_list_label() -> None:
    header = "Competence ID,Certification in the LMS\n"
    for cell in ("FIRE", "fire safety", "Fire\u200b safety", '"Fire safety (FIRE), 2 years"'):
        assert read_mappings(f"{header}100,{cell}\n") == [{"competence_id": "100", "certification": "FIRE"}]
    assert (
        read_mappings(f"{header}100,The same\n")[0]["certification"] == "The same"
    )  # ambiguous name; the check reports it
    assert read_mappings(f"My trust\n\n{header}100,\n,,\n") == []


def test_errors_beyond_the_limit_are_only_counted() -> None:
    with pytest.raises(SheetError, match=r"row 6, .*; and 3 more"):
        read_mappings("Competence ID,Certification in the LMS,Direction\n" + "1,FIRE,x\n" * 8)


def test_workbook_date_and_number_cells_are_read() -> None:
    book = Workbook()
    sheet = book.worksheets[0]
    sheet.append(["Competence ID", "Certification in the LMS", "First day"])
    sheet.append([100.0, "FIRE", date(2026, 3, 31)])
    buffer = io.BytesIO()
    book.save(buffer)
    assert read_mappings(buffer.getvalue()) == [{"competence_id": "100", "certification": "FIRE", "from": "2026-03-31"}]


@given(st.binary(max_size=200))
def test_invalid_workbook_is_rejected(content: bytes) -> None:
    with pytest.raises(SheetError):
        read_mappings(b"PK\x03\x04" + content)


def _is_plain_text(text: str) -> bool:
    return text != "" and not text.startswith("'")


names = (
    st.text(st.characters(min_codepoint=32, max_codepoint=126), min_size=1, max_size=20)
    .map(str.strip)
    .filter(_is_plain_text)
)
mapping_rows = st.builds(
    MappingRow,
    competence_id=st.sampled_from(["100", "200", "", "777"]),
    competence=names,
    certification=st.sampled_from(["FIRE", "A", "B"]) | names.map("not listed {}".format),
    direction=st.sampled_from(["both", "to-lms", "to-esr"]),
    starts=st.none() | st.dates(),
    accept=st.none() | st.just(Acceptance(max_age_months=3)),
    expiry=st.sampled_from(["lms", "esr", "never"]),
)


@given(
    st.lists(
        mapping_rows,
        max_size=5,
        unique_by=(lambda row: row.competence_reference, lambda row: row.competence_id or row.competence_reference),
    )
)
def test_mappings_round_trip_through_csv(rows: list[MappingRow]) -> None:
    existing = mappings_from_json({"for_esr": ["3100900"]}).model_copy(update={"mappings": tuple(rows)})
    written = write_csv([HEADINGS, *to_rows(existing, NAMES, CHECKSUM)]).decode("utf-8-sig")
    assert read(written.encode(), existing, NAMES) == existing


RULED = {"competence_id": "100", "certification": "FIRE", "accept": {"max_age_months": 3}, "until": "2027-01-31"}
BY_NAME = {"competence": "Safeguarding", "certification": "A", "expiry": "local", "period": "1 year"}


def edit_download(changes, without=(), names=NAMES):
    """Change cells of the first row of a download, reverse the rows, and leave out some columns."""
    existing = mappings_from_json({"mappings": [RULED, BY_NAME]})
    rows = [dict(zip(HEADINGS, row, strict=True)) for row in to_rows(existing, NAMES, CHECKSUM)]
    rows[0] |= changes
    headings = [heading for heading in HEADINGS if heading not in without]
    content = write_csv([headings, *([row[heading] for heading in headings] for row in reversed(rows))])
    return mappings_to_json(read(content, existing, names))["mappings"]


@pytest.mark.parametrize("without", [(), ("Reference",), ("Last day", "Expiry sent to ESR", "Own period")])
@pytest.mark.parametrize(
    ("changes", "expected"),
    [({}, {}), ({"Direction": "to esr"}, {"direction": "to-esr"}), ({"First day": "1/2/26"}, {"from": "2026-02-01"})],
)
def test_only_the_edited_cell_changes(changes, expected, without):
    assert edit_download(changes, without) == [RULED | expected, BY_NAME]


def test_names_that_changed_since_the_download_are_no_edit():
    renamed = DisplayNames(
        {"100": "Fire 2", "300": "Fire"}, {"FIRE": CertificationChoice(idnumber="FIRE", name="New", period="")}
    )
    assert edit_download({}, names=renamed) == [RULED, BY_NAME]


@pytest.mark.parametrize("without", [(), ("Reference",)])
@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"Competence in ESR": "Safeguarding"}, "row 3: 'Safeguarding' is not the name of competence 100"),
        ({"Competence in ESR": "Safegarding"}, "row 3: 'Safegarding' is not the name of competence 100"),
        ({"Competence ID": "200"}, "row 3: 'Fire' is not the name of competence 200"),
        ({"Expiry sent to ESR": "Own period"}, "row 3, Own period: enter a period"),
        ({"Certification in the LMS": "", "Use the suggestion": "yes"}, "row 3, Use the suggestion: there is no"),
    ],
)
def test_a_row_that_contradicts_itself_is_refused(changes, message, without):
    with pytest.raises(SheetError, match=message):
        edit_download(changes, without)


def read_last_days(*rows: str, heading: str = "Last day") -> list[date | None]:
    content = "\n".join([f"Competence ID,Certification in the LMS,{heading}", *rows]).encode()
    return [row.until for row in read(content, MappingSet(), NAMES).mappings]


@pytest.mark.parametrize("written", ["31/03/26", "31-Mar-26", "31 March 2026", "46112", "2026-03-31 00:00:00"])
def test_common_date_formats_are_accepted(written: str) -> None:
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
def test_ambiguous_or_damaged_values_are_rejected(rows: list[str], message: str) -> None:
    with pytest.raises(SheetError, match=message):
        read_last_days(*rows)


async def test_the_draft_names_the_columns_that_were_ignored(site: ConsoleRig) -> None:
    response = await upload(site, b"Competence ID,Certification in the LMS,Review\n3100003,SGA2,31/03/2026\n")
    assert response.status_code == 303
    assert "replaces all the mappings; these columns are ignored: C ('Review'))" in str(site.posted).replace("\\", "")


async def test_a_sheet_with_only_headings_leads_to_a_warning(site: ConsoleRig) -> None:
    response = await upload(site, b"Competence ID,Certification in the LMS\n")
    assert response.headers["location"].endswith("/draft")
    assert "so this draft has no mappings" in str(site.posted)


def test_a_mapping_above_the_headings_is_not_taken_for_a_title() -> None:
    with pytest.raises(SheetError, match="row 1 looks like data"):
        read(b"100,FIRE\nCompetence ID,Certification in the LMS\n101,RESUS\n", MappingSet(), NAMES)


def test_a_competence_id_written_as_a_decimal_is_a_whole_number() -> None:
    content = b"Competence ID,Certification in the LMS\n100.0,FIRE\n"
    assert [row.competence_id for row in read(content, MappingSet(), NAMES).mappings] == ["100"]
