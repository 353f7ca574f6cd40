"""A form that one kind of table may have, every kind may have. What one refuses, all refuse for the same reason."""

import csv
import io
import tempfile
from pathlib import Path

import pytest
import xlsxwriter

from esrbridge.readiness.lms_exports import USERS
from services.console.web.pages.mappings import sheet
from shared.errors import BridgeError
from shared.esr.reports.columns import COMPETENCE_REPORT, STAFF_LIST_WITH_PEOPLE
from shared.esr.reports.reading import read_report
from shared.lms.files import check_lms_file, native_profile, non_staff_profile, read_completions
from shared.lms.products.totara.hr_import.log import read_log
from shared.sheets import figure_reader
from shared.sheets.match_sheet import read_decisions
from shared.sheets.merger_sheet import read_pairs

CHOICE = {"employee_number": "Employee Number", "competence": "Competence Name", "achieved": "Date Awarded"}


def read_by_profile(profile, content):
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder) / "table"
        path.write_bytes(content)
        for fault in check_lms_file(path, profile).faults:
            raise ValueError(fault.text)
        return [(row.fields, row.faults) for row in read_completions(path, profile)]


KINDS = {
    "completions": (
        lambda content: read_by_profile(native_profile(), content),
        (
            "reference,user_idnumber,certification_idnumber,completed_at\n"
            "C1,999-1,Café,2026-02-11\nC2,999-2,FIRE,2026-02-12"
        ),
    ),
    "people": (
        lambda content: read_by_profile(non_staff_profile(), content),
        "reference,kind,first_name,last_name,start\nV-1,bank,Zoë,Mock,02/01/2026\nV-2,bank,Fern,Total,03/01/2026",
    ),
    "report": (
        lambda content: [
            (row.values, row.faults) for row in read_report(io.BytesIO(content), COMPETENCE_REPORT, CHOICE)
        ],
        "Employee Number,Competence Name,Date Awarded\n20001,Café,25/03/2026\n20002,Fire,26/03/2026",
    ),
    "mappings": (
        lambda content: list(sheet.parse(content).rows.values()),
        "Competence in ESR,Certification in the LMS,Direction\nCafé hygiene,CAFE,Both ways\nHip total,HIP,To ESR",
    ),
    "decisions": (read_decisions, "Person ID,LMS ID,Decision,Note\n11,7,link,Zoë\n12,8,link,Seen"),
    "merger": (
        lambda content: [(pair.old_employee_number, pair.new_employee_number) for pair in read_pairs(content)],
        "Old number,New number\n20000001,30000001\n20000002,30000002",
    ),
    "HR Import's log": (
        read_log,
        "id,Element,Log type,Action,Info,Run ID\n1,user,Info,create,created user Zoë,4\n2,user,Info,sync,finished,4",
    ),
    "figures": (
        lambda content: [(row.month, row.percents) for row in figure_reader.read_rows(content)],
        "Month,Overall,Café\nMarch 2025,87.5,80\nApril 2025,88,81",
    ),
}


def save_text(rows, encoding="utf-8", **dialect):
    text = io.StringIO(newline="")
    csv.writer(text, **dialect).writerows(rows)
    return text.getvalue().encode(encoding)


def save_workbook(*sheets):
    content = io.BytesIO()
    with xlsxwriter.Workbook(content) as book:
        for rows in sheets:
            tab = book.add_worksheet()
            for number, row in enumerate(rows):
                tab.write_row(number, 0, row)
    return content.getvalue()


def add_ditto_marks(content):
    headings, first, second, third = content.splitlines()
    return b"\r\n".join([headings + b",Remarks", first + b',"', second + b",", third + b',"', b""])


FORMS = {
    "semicolons": lambda rows: save_text(rows, delimiter=";"),
    "bars": lambda rows: save_text(rows, delimiter="|"),
    "Windows-1252": lambda rows: save_text(rows, "cp1252"),
    "CSV UTF-8": lambda rows: save_text(rows, "utf-8-sig", quoting=csv.QUOTE_ALL),
    "Unicode text": lambda rows: save_text(rows, "utf-16", delimiter="\t"),
    "UTF-16 without a mark": lambda rows: save_text(rows, "utf-16-be"),
    "old line ends": lambda rows: save_text(rows, lineterminator="\r"),
    "no last line end": lambda rows: save_text(rows).rstrip(),
    "end-of-file mark": lambda rows: save_text(rows) + b"\x1a",
    "separator hint": lambda rows: b"sep=;\r\n" + save_text(rows, delimiter=";"),
    "title": lambda rows: save_text([["Our trust, all sites"], [], *rows], delimiter=";"),
    "blank rows": lambda rows: save_text([[""] * 9, rows[0], [], rows[1], [" ", ""], rows[2], []]),
    "formatted rows": lambda rows: save_text([[*row, *[""] * 16_000] for row in rows]),
    "footer": lambda rows: save_text([*rows, [], ["Total", "2"], ["Generated on 03/03/2026"], ["Page 1 of 1"]]),
    "remark": lambda rows: save_text([*rows, [], ["Please do not forward this"]]).rstrip(),
    "filters": lambda rows: save_text([*rows, [], ["Applied filters:"], ["Ward is Ash"]]),
    "headings on each page": lambda rows: save_text([*rows[:2], ["Page 1 of 2"], rows[0], rows[2]]),
    "two files joined": lambda rows: save_text(rows[:2], "utf-8-sig") + save_text([rows[0], rows[2]], "utf-8-sig"),
    "signed": lambda rows: save_text([*rows, [], ["Prepared by", "Jo Sampleton"], ["Printed", "10/01/2027"]]),
    "workbook": save_workbook,
    "workbook with notes": lambda rows: save_workbook([["Read me"]], [["Our trust"], [], *rows, ["Confidential"]]),
}

PAGE = "<html><table><tr><td>{}</td></tr></table></html>"
REFUSED = {
    "a web page": (lambda rows: PAGE.format(rows[0][0]).encode(), "web page"),
    "a web page from Windows": (lambda rows: f"\r\n {PAGE}".format(rows[0][0]).encode("utf-16"), "web page"),
    "an old workbook": (lambda _: b"\xd0\xcf\x11\xe0" + bytes(600), "old .xls"),
    "nothing": (lambda _: b"\r\n", "empty|no row contains"),
    "two encodings": (lambda rows: save_text(rows) + "é\r\n".encode() + "é\r\n".encode("cp1252"), "mixes UTF-8"),
}
INCOMPLETE = {
    "a notice": (lambda rows: save_text([*rows, [], ["Results truncated at 2 rows"]]), "left out some of the data"),
    "a higher count": (lambda rows: save_text([*rows, [], ["Showing 2 of 50 records"]]), "says that it has 50 rows"),
    "a count in the title": (lambda rows: save_text([["Our list (9 rows)"], *rows]), "says that it has 9 rows"),
    "ditto marks": (lambda rows: add_ditto_marks(save_text([*rows, rows[1]])), "rows 2 to 4 are read as one"),
    "swapped headings": (lambda rows: save_text([*rows[:2], rows[0][::-1], rows[2][::-1]]), "starts another table"),
    "a cut": (lambda rows: save_text(rows) + rows[1][0].encode(), "cut off"),
    "a second sheet": (lambda rows: save_workbook(rows, rows), "more than 1 sheet"),
    "a sheet without headings": (lambda rows: save_workbook(rows[:2], rows[2:]), "continue on a sheet"),
    "data above the headings": (lambda rows: save_text([rows[2], rows[0], rows[1]]), "looks like data"),
}


def load(kind):
    read, text = KINDS[kind]
    return read, [line.split(",") for line in text.splitlines()]


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("form", FORMS)
def test_every_form_gives_the_rows_of_the_plain_one(kind, form):
    read, rows = load(kind)
    plain = read(save_text(rows))
    assert len(plain) == 2
    assert read(FORMS[form](rows)) == plain


@pytest.mark.parametrize(
    ("kind", "form"),
    [(kind, form) for kind in KINDS for form in REFUSED]
    # Figures may be in several tables, and across the top.
    + [(kind, form) for kind in KINDS for form in INCOMPLETE if kind != "figures"],
)
def test_every_kind_is_refused_for_the_same_reason(kind, form):
    read, rows = load(kind)
    save, reason = (REFUSED | INCOMPLETE)[form]
    with pytest.raises((BridgeError, ValueError), match=reason):
        read(save(rows))


@pytest.mark.parametrize("kind", ["report", "decisions", "merger"])
def test_a_persons_number_is_restored_or_refused_alike(kind):
    read, (headings, row, _) = load(kind)
    plain = read(save_text([headings, ["20000001", *row[1:]]]))
    for number in ("20,000,001", "20000001.0", "'20000001", '="20000001"', "2.0000001E+07", "２0000001"):
        assert read(save_text([headings, [number, *row[1:]]])) == plain, number
    try:
        rounded = str(read(save_text([headings, ["2E+07", *row[1:]]])))
    except BridgeError as error:
        rounded = str(error)
    assert "a spreadsheet" in rounded


def test_a_value_of_several_lines_with_commas_is_one_value():
    read, rows = load("decisions")
    assert len(read(save_text([rows[0], [*rows[1][:3], "Flat 1, 2 Ash Row,\nSampleton, Mockshire,\nZZ9"]]))) == 1


@pytest.mark.parametrize("kind", ["decisions", "merger"])
def test_a_table_of_ids_may_be_in_any_code_page(kind):
    read, rows = load(kind)
    assert read(save_text([["Müller's list"], *rows], "cp850")) == read(save_text(rows))


@pytest.mark.parametrize(("ending", "reason"), [(b"May 2025,88,8", "cut off"), (b"Results truncated\r\n", "left out")])
def test_figures_that_are_cut_off_are_refused(ending, reason):
    read, rows = load("figures")
    with pytest.raises(BridgeError, match=reason):
        read(save_text(rows) + ending)


def test_a_footer_is_no_account_of_an_lms():
    content = b"Username,Last name\r\nfern,Sampleton\r\n\r\nPrepared by,Jo Mock\r\nPrinted,10/01/2027\r\n"
    rows = read_report(io.BytesIO(content), USERS, {"username": "Username", "last_name": "Last name"})
    assert [row.values["username"] for row in rows] == ["fern"]


def test_a_sheet_with_another_table_gets_a_warning(tmp_path):
    _, rows = load("people")
    (tmp_path / "list").write_bytes(save_workbook(rows, [["Ref", "Type", "Given", "Family", "Since"], rows[1]]))
    assert [warning.code for warning in check_lms_file(tmp_path / "list", non_staff_profile()).warnings] == ["L305"]


@pytest.mark.parametrize("row", ["Page,20002,Fire", "Mock,20002,Reflective log (5 entries)", "Run,20002,Fire"])
def test_a_short_row_whose_names_read_like_a_footer_is_data(row):
    content = f"Surname,Employee Number,Position Title\r\nSampleton,20001,Nurse\r\n{row}\r\n".encode()
    choice = {"last_name": "Surname", "employee_number": "Employee Number", "position": "Position Title"}
    rows = read_report(io.BytesIO(content), STAFF_LIST_WITH_PEOPLE, choice)
    assert [row.values["employee_number"] for row in rows] == ["20001", "20002"]


@pytest.mark.parametrize("kind", ["decisions", "merger"])
def test_an_id_that_could_be_11_or_11000_links_nobody(kind):
    read, (headings, row, _) = load(kind)
    with pytest.raises(BridgeError, match="could be thousands or decimals"):
        read(save_text([headings, [row[0], "11.000", *row[2:]]]))
