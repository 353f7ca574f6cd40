"""Tells the titles above a table and the footnotes below it from its data."""

import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from shared.formats.parsing.cell_errors import MERGED
from shared.formats.parsing.dates import is_serial, parse_datetime
from shared.formats.parsing.headings import Heading
from shared.formats.parsing.rows import Row

MAX_FOOTNOTE_CELLS: Final = 3
"""The maximum number of non-empty cells in a footnote row."""
_SUM: Final = re.compile(
    r"(?:(?:grand |sub-?)?totals?|sum|count|(?:number of )?(?:rows|records|entries|people))\b[\s:=]*[\d.,]*"
    r"|[\d,]+ (?:rows?|records?|entries|people)",
    re.IGNORECASE,
)
_MADE: Final = "(?:generated|created|exported|downloaded|printed|prepared|produced|(?:last )?refreshed|run)"
_FOOTER: Final = re.compile(
    rf"(?:(?:report )?{_MADE}|(?:data )?as) (?:on|at|by)\b.*"
    rf"|(?:report )?(?:(?:date|time) {_MADE}|{_MADE} (?:date|time))(?::.*| \d.*)?"
    rf"|{_MADE}(?::.*| \d\d?[/ -]\w+[/ -]\d.*)"
    r"|page \d+(?: ?(?:of|/) ?\d+)?"
    r"|end of (?:report|file|list|data)\W*|`{3,}",
    re.IGNORECASE,
)
_MADE_ON: Final = re.compile(rf"{_MADE} \d\d?[/ -]\w+[/ -]\d.*", re.IGNORECASE)
"""The only footer that is looked for across two cells. "Page" and a number could be a person."""
_FIGURE: Final = re.compile(r"[\d.,\s]*")
ID_PATTERN: Final = re.compile(r"[^\s0-9]*[0-9]\S*")


def is_footnote(filled: Sequence[str]) -> bool:
    """Return whether the cells are only a total or a report footer."""
    first = filled[0].strip()
    if _SUM.fullmatch(first):
        return all(_FIGURE.fullmatch(cell) for cell in filled[1:])
    return is_footer(filled)


def is_footer(filled: Sequence[str]) -> bool:
    """Return whether a row begins by saying when or by whom a report was made, or numbers its page."""
    return bool(_FOOTER.fullmatch(filled[0].strip()) or _MADE_ON.fullmatch(" ".join(filled[:2])))


def find_data_among_titles(titles: Iterable[Row], below: Iterable[Row], columns: Mapping[int, Heading]) -> int:
    """Return the line of the first row above the headings that looks like data, or 0. Sorting a sheet leaves such rows.

    It has the shape of a row ``below`` the headings, or most required columns filled and two IDs or dates in
    place, or many filled and an e-mail address.
    """
    shapes = [_describe(row, columns) for row in below]
    needed = {index for index, heading in columns.items() if heading.needed}
    for row in titles:
        shape = _describe(row, columns)
        texts = [row.cells[index].strip() for index in sorted(shape)]
        if len(texts) <= 1 or is_footnote(texts) or texts[0].endswith(":"):
            continue
        values = [index for index, kind in shape.items() if kind != "text"]
        in_place = all((shape[index] == "date") == columns[index].is_date for index in values)
        has_address = len(texts) > len(needed) and any("@" in text for text in texts)
        if (
            shape in shapes
            or has_address
            or (len(values) > 1 and in_place and 2 * len(needed & shape.keys()) > len(needed))
        ):
            return row.line
    return 0


def _describe(row: Row, columns: Mapping[int, Heading]) -> dict[int, str]:
    """Return the kind of each filled cell in the known columns: date, id or text."""
    shape = {}
    for index, heading in columns.items():
        if index < len(row.cells) and (text := row.cells[index].replace(MERGED, "").strip()):
            is_number = text.isdecimal() or is_serial(text)
            is_date = (heading.is_date or not is_number) and parse_datetime(text)
            shape[index] = "date" if is_date else "id" if ID_PATTERN.fullmatch(text) else "text"
    return shape
