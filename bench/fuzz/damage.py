"""Damages valid inputs at random, without coverage guidance."""

import io
import random
import re
import zipfile
from typing import Final

import xlsxwriter

_MAX_PART_BYTES: Final = 24 * 1024 * 1024
_VALUES: Final = (
    "", "0", "-1", "1", "true", "1e400", "nan", "9" * 30, "9" * 5000, "2958466", "250000", "4294967296", "XFD1", "a1",
    "A0", "A1:XFD9999999", "B2:A1", "A2:F3", "s", "b", "e", "d", "str", "inlineStr", "hidden", "../..", "/", "%00",
    "00000", '"{0}"00', "[", "_xD800_", "_x0000_", "&#0;", "٣", "²", "31/12/9999 23:59", "0001-01-01T00:00+14:00",
    "\0", '"', "\r", ",", ";", "\ufeff", "<row>", "<c><v>1</v></c>", "<t>ab</t>", "<rPh/>", "<![CDATA[", "Total",
    "[", "{", "{a: ", "- ", "? ", "&a [*a]", "*a", "<<: ", "!!set", "!!python/name:x", "null", "[]", "{}", "~", "\x1b",
    "\\ud800", "(", "%", "%Y%Y", "x" * 300,
)  # fmt: skip
_SPANS: Final = tuple(
    re.compile(pattern, re.DOTALL)
    for pattern in (
        rb'(?<==")[^"]{0,99}', rb"(?<=>)[^<]{1,99}", rb"<(\w+)[^<>]{0,200}(?:/>|>.{0,999}?</\1>)",
        rb' \w{1,20}="[^"]*"',
        rb"[^,;\t\r\n]{1,99}", rb"[^\n]{0,200}\n", rb"(?<=: )[^\n]{1,99}", rb"\w{1,30}",
    )
)  # fmt: skip


def build_workbook(table: list[list[object]], options: dict[str, bool]) -> dict[str, bytes]:
    """Return the parts of a valid workbook that uses every feature that the reader knows."""
    packed = io.BytesIO()
    with xlsxwriter.Workbook(packed, {"default_date_format": "dd/mm/yyyy", **options}) as book:
        sheet = book.add_worksheet()
        sheet.set_column(0, 0, 9, book.add_format({"num_format": "00000"}), {"hidden": True})
        sheet.set_row(2, options={"hidden": True})
        for number, row in enumerate(table):
            sheet.write_row(number, 0, row)
        sheet.merge_range(len(table), 0, len(table) + 1, 1, "End of report")
        book.add_worksheet().write_rich_string(0, 0, "Read ", book.add_format({"bold": True}), "me")
    with zipfile.ZipFile(packed) as archive:
        return {name: archive.read(name) for name in archive.namelist() if not re.search("theme|docProps|Types", name)}


def damage(content: bytes, chance: random.Random) -> bytes:
    """Return the content with a few changes."""
    for _ in range(chance.choice((1, 1, 2, 3, 6))):
        content = _mutate(content, chance)
    return content


def _mutate(content: bytes, chance: random.Random) -> bytes:
    """Replace, remove, move or repeat an attribute, a text, an element, a cell, a line or a few bytes."""
    spans = [match.span() for match in chance.choice(_SPANS).finditer(content[:20_000])]
    start = chance.randrange(len(content) + 1)
    start, end = chance.choice(spans) if spans and chance.random() < 0.85 else (start, start + chance.randrange(5))
    old, other = content[start:end], content[slice(*chance.choice(spans or [(0, 0)]))]
    new = chance.choice((b"", other, old + other, chance.randbytes(len(old)), *[chance.choice(_VALUES).encode()] * 6))
    if chance.random() < 0.1:
        piece = chance.choice((old, new)) or b","
        copies = _MAX_PART_BYTES if chance.random() < 0.002 else chance.choice((2, 3, 60, 2_000))
        new = piece * min(copies, _MAX_PART_BYTES // len(piece))
    return content[:start] + new + content[end:]


def damage_table(chance: random.Random, table: list[list[object]], workbooks: list[dict[str, bytes]]) -> bytes:
    """Return a damaged text table or workbook."""
    if chance.random() < 0.6:
        delimiter, end = chance.choice(",;\t|"), chance.choice(("\n", "\r\n", "\r"))
        text = end.join(delimiter.join('"' + str(cell).replace('"', '""') + '"' for cell in row) for row in table)
        text = re.sub(r'"([\w/ -]+)"', r"\1", text) if chance.random() < 0.8 else text
        return damage(text.encode(chance.choice(("utf-8", "utf-8", "utf-8-sig", "utf-16", "cp1252", "cp850"))), chance)
    parts, packed = dict(chance.choice(workbooks)), io.BytesIO()
    is_in_part = chance.random() < 0.8
    if is_in_part:
        name = chance.choice([*parts, *["xl/worksheets/sheet1.xml"] * 6])
        parts[name] = damage(parts[name], chance)
    method = chance.choices((zipfile.ZIP_DEFLATED, zipfile.ZIP_STORED, zipfile.ZIP_LZMA), (80, 19, 1))[0]
    with zipfile.ZipFile(packed, "w", zipfile.ZIP_DEFLATED if is_in_part else method, compresslevel=1) as archive:
        for name, part in parts.items():
            archive.writestr(zipfile.ZipInfo(name), part, archive.compression, 1)
    return packed.getvalue() if is_in_part else damage(packed.getvalue(), chance)
