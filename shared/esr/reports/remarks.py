"""Tells the remarks below a report's table from a damaged last row."""

import re
from collections.abc import Sequence
from typing import Final

from shared.formats.parsing.filter_lines import is_condition
from shared.formats.parsing.grids import list_filled
from shared.formats.parsing.rows import Row
from shared.formats.parsing.titles import MAX_FOOTNOTE_CELLS, is_footer

_MARKING: Final = re.compile(r"confidential|official.*|sensitive|restricted|internal|draft|end|notes?", re.IGNORECASE)


def is_remark(row: Row) -> bool:
    """Return whether a row could be a note below the table: a few words, a label and a value, or a condition."""
    filled = list_filled(row.cells)
    if not filled:
        return False
    if is_condition(row.cells) or is_footer(filled[0]):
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
