"""Workbooks written as raw XML: for forms that no library writes, and for large ones, which libraries write slowly."""

import zipfile
from collections.abc import Iterable
from pathlib import Path

MAIN = "http://schemas.openxmlformats.org/spreadsheetml/2006/main"
OFFICE = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
PACKAGE = "http://schemas.openxmlformats.org/package/2006/relationships"
NON_STAFF_HEADINGS = (
    "reference", "action", "kind", "first_name", "middle_names", "last_name", "email", "birth_date", "start", "end",
    "organisation_id", "position_name",
)  # fmt: skip


def write_workbook(path: Path, sheet: Iterable[str], strings: Iterable[str] = (), sheet_part="worksheets/sheet1.xml"):
    """Write a workbook with one sheet. ``sheet`` is its XML in pieces; ``strings`` are the shared strings."""
    path.parent.mkdir(parents=True, exist_ok=True)
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED, compresslevel=1) as package:
        package.writestr(
            "_rels/.rels",
            f'<Relationships xmlns="{PACKAGE}">'
            f'<Relationship Id="r1" Type="{OFFICE}/officeDocument" Target="xl/workbook.xml"/></Relationships>',
        )
        package.writestr(
            "xl/workbook.xml",
            f'<workbook xmlns="{MAIN}" xmlns:r="{OFFICE}"><sheets><sheet name="List" sheetId="1" r:id="r1"/></sheets>'
            "</workbook>",
        )
        package.writestr(
            "xl/_rels/workbook.xml.rels",
            f'<Relationships xmlns="{PACKAGE}"><Relationship Id="r1" Type="{OFFICE}/worksheet" Target="{sheet_part}"/>'
            f'<Relationship Id="r2" Type="{OFFICE}/sharedStrings" Target="sharedStrings.xml"/></Relationships>',
        )
        with package.open(f"xl/{sheet_part}", "w") as part:
            part.writelines(piece.encode() for piece in sheet)
        items = "".join(f"<si><t>{text}</t></si>" for text in strings)
        package.writestr("xl/sharedStrings.xml", f'<sst xmlns="{MAIN}">{items}</sst>')
    return path


def write_large_list(path: Path, people: int, *, shared_strings: bool) -> Path:
    """Write a non-staff list with all 12 columns filled, 7 of them with a different text in each row."""
    strings: dict[str, int] = {}

    def cell(reference: str, text: str) -> str:
        if shared_strings:
            return f'<c r="{reference}" t="s"><v>{strings.setdefault(text, len(strings))}</v></c>'
        return f'<c r="{reference}" t="inlineStr"><is><t>{text}</t></is></c>'

    def pieces():
        yield f'<worksheet xmlns="{MAIN}"><sheetData>'
        for row in range(1, people + 2):
            texts = NON_STAFF_HEADINGS if row == 1 else _volunteer(row)
            cells = "".join(cell(f"{column}{row}", text) for column, text in zip("ABCDEFGHIJKL", texts, strict=True))
            yield f'<row r="{row}">{cells}</row>'
        yield "</sheetData></worksheet>"

    return write_workbook(path, pieces(), strings)


def _volunteer(number: int) -> tuple[str, ...]:
    return (
        f"V-{number}", "put", "volunteer", f"Fern{number}", f"Ivy{number}", f"Sampleton{number}",
        f"v{number}@mail.example", "1990-01-15", "2026-01-05", "2027-01-04", str(500_000 + number), f"Guide {number}",
    )  # fmt: skip
