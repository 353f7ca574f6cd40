"""Recognises the rows of a table that are not data: totals, footers, remarks, and what each page repeats."""

import re
from collections.abc import Iterable, Sequence
from typing import Final

from shared.codes import LmsCode
from shared.formats.parsing.filter_lines import is_condition
from shared.formats.parsing.grids import list_filled
from shared.formats.parsing.rows import Row, UnreadableFileError
from shared.formats.parsing.titles import MAX_FOOTNOTE_CELLS, is_footer, is_footnote

_TOTAL: Final = re.compile(
    r"(.* )?(sub-?)?totals?[ :=(]*[\d,.]*\)?|(sub-?|grand )?totals?( for |:| - ).*", re.IGNORECASE
)
_SUMMARY: Final = re.compile(r"((sub-?|grand )?totals?|(head)?count|sum|average)\b.*|.* count", re.IGNORECASE)
_FIGURE: Final = re.compile(r"[-£]*[\d,. ]*%?")
_PAGE: Final = re.compile(r"page \d+( ?(of|/) ?\d+)?", re.IGNORECASE)
_ROWS: Final = "(?:rows?|records?|entries|assignments)"
_COUNT: Final = r"(\d[\d,]{0,10})"
_ROW_COUNT: Final = re.compile(
    rf"(?:total:? )?(?:number of |no\.? of )?{_ROWS}(?: count| returned| exported)?[ :=]+{_COUNT}"
    rf"|(?:(?:grand )?total:? |\()?"
    rf"{_COUNT} {_ROWS}(?: selected| returned| exported| found| affected)?[.)]?"
    rf"|(?:showing )?{_ROWS} 1 ?(?:-|to) ?[\d,]+ of {_COUNT}"
    rf"|(?:showing |displaying |exported )?(?:1 ?(?:-|to) ?)?[\d,]+ (?:out )?of {_COUNT} {_ROWS}(?: \w+)?\.?",
    re.IGNORECASE,
)
_DATA: Final = r"(?:data|rows?|records?|results?|entries|output|export|report|file|list)"
_CUT_OFF: Final = re.compile(
    rf"\b{_DATA}\b.{{0,40}}\b(?:omitted|truncated|cut off|not (?:been )?(?:exported|shown|displayed|returned))\b"
    rf"|\b{_DATA} (?:is|are|may be|might be) (?:incomplete|missing)\b|^\W*truncated\b|\btruncated (?:at|to|after)\b"
    rf"|\b(?:exceed\w*|reached)\b.{{0,40}}\b(?:volume|limit|maximum)\b"
    rf"|\b(?:limit|maximum|max)\b.{{0,60}}\b(?:exceeded|reached)\b"
    rf"|\b(?:first|top|limited to|only) [\d,]+k? (?:of [\d,]+ )?{_DATA}\b"
    rf"|\b(?:too many|partial|not all(?: the)?) {_DATA}\b|\bmore {_DATA} (?:are |is )?(?:available|exist)",
    re.IGNORECASE,
)
"""The ways in which reporting tools say that an export lacks rows."""
_MAX_NOTICE_CHARACTERS: Final = 5_000
_MARKING: Final = re.compile(r"confidential|official.*|sensitive|restricted|internal|draft|end|notes?", re.IGNORECASE)


class PageFurniture:
    """The rows around one table's data. ``head`` is its titles and headings."""

    def __init__(self, head: Iterable[Row]) -> None:
        self._head = {tuple(list_filled(row.cells)) for row in head}

    def repeats(self, filled: list[str]) -> bool:
        """Return whether a row's filled cells repeat a title or the headings, as on a new page."""
        return tuple(filled) in self._head

    def includes(self, row: Row, *, has_number: bool) -> bool:
        """Return whether a row is not data. A total may have a count where other rows have a person's number."""
        filled = list_filled(row.cells)
        if not filled or self.repeats(filled):
            return True
        if len(filled) <= MAX_FOOTNOTE_CELLS and (is_footnote(filled) or find_row_count(row)):
            return True
        if has_number and "total" not in "".join(filled).lower():
            return False
        words = [text for text in filled if not _FIGURE.fullmatch(text)]
        if has_number:
            is_labelled = bool(_TOTAL.fullmatch(words[-1])) and not _FIGURE.fullmatch(filled[0])
            return is_labelled or is_footnote(words[:1])
        if any(_TOTAL.fullmatch(text) or _PAGE.fullmatch(text) for text in words):
            return True
        return bool(words) and all(map(_SUMMARY.fullmatch, words))


def find_row_count(row: Row) -> int:
    """Return the number of rows that a title or footer states, or 0. A bare total may be of hours or pay."""
    filled = list_filled(row.cells)
    if len(filled) == 1:  # a title such as "Volunteers (9 rows)". Beside other cells, that could be a course's name
        filled.append(filled[0].rpartition(" (")[2])
    for text in (" ".join(filled), *filled):
        if match := _ROW_COUNT.fullmatch(text):
            return int("".join(match.groups("")).replace(",", ""))
    return 0


def refuse_cut_off_notice(row: Row, place: str = "") -> None:
    """Raise UnreadableFileError if a row that is not data says that rows are missing."""
    filled = list_filled(row.cells)
    if len(filled) <= MAX_FOOTNOTE_CELLS and _CUT_OFF.search(" ".join(filled)[:_MAX_NOTICE_CHARACTERS]):
        message = (
            f"{place or f'row {row.line}'} says that the export left out some of the data. Export it again with all "
            "its rows, or in parts that you join in 1 file"
        )
        raise UnreadableFileError(LmsCode.L003, row.line, message)


def has_only_figures(cells: list[str]) -> bool:
    """Return whether the cells are all figures or empty."""
    return all(map(_FIGURE.fullmatch, cells))


def is_remark(row: Row) -> bool:
    """Return whether a row could be a note below the table: a few words, a label and a value, or a condition."""
    filled = list_filled(row.cells)
    if not filled:
        return False
    if is_condition(filled) or is_footer(filled):
        return True
    if len(filled) == 1:
        return sum(map(str.isalpha, row.cells[0])) > 3 or filled[0].count(" ") > 4
    return len(filled) <= MAX_FOOTNOTE_CELLS and filled[0].endswith(":")


def is_start_of_data(row: Row, first_column: Sequence[str]) -> bool:
    """Return whether a row has only a first cell, and that is like the values above it, such as a user name."""
    text = row.cells[0].strip()
    if list_filled(row.cells) != [text] or _MARKING.fullmatch(text):
        return False
    if any(value.startswith(text) for value in first_column):
        return True
    words = [value for value in first_column if _is_one_word(value)]
    return _is_one_word(text) and 2 * len(words) > len(first_column)


def _is_one_word(text: str) -> bool:
    return text[:1].isalpha() and " " not in text and ":" not in text
