"""Builds one regular expression for a whole valid row: the fast path of record validation.

Most records are valid, and one match in C both verifies that and extracts the retained values. A row that does not
match may still be valid (a name may begin with a space); it is checked column by column (see ``rows``).
"""

import re

from shared.common.control_characters import CONTROLS
from shared.esr.specification.layout import Column, RecordLayout
from shared.esr.values import fixed_number_pattern, number_pattern

#: Characters that must never be stored: control characters and the Unicode replacement character.
FORBIDDEN = f"{CONTROLS}\ufffd"


def row_pattern(layout: RecordLayout, delimiter: str) -> re.Pattern[str]:
    """Compile a pattern that matches only valid rows, although it does not validate dates.

    Its groups capture the retained columns, in order.
    """
    dropped = rf"[^{re.escape(delimiter)}\n]*+"
    cells = [f"({_cell_pattern(column, delimiter)})" if column.kept else dropped for column in layout.columns[1:]]
    cells.insert(0, re.escape(layout.code))
    return re.compile(re.escape(delimiter).join(cells))


def form_pattern(column: Column) -> re.Pattern[str] | None:
    """Return the pattern for a column's non-empty values, or None if only the length is restricted."""
    if column.type == "N":
        return number_pattern(column.length, column.scale)
    if column.type == "L":
        return fixed_number_pattern(column.length)
    if column.type == "F":
        return re.compile(f".{{{column.length}}}", re.DOTALL)
    return None


def _cell_pattern(column: Column, delimiter: str) -> str:
    character = f"[^{re.escape(delimiter)}{FORBIDDEN}]"
    # A required value may start with whitespace but not be blank; such values take the slow path.
    lookahead, min_length = (r"(?!\s)", 1) if column.required else ("", 0)
    if column.list is None and column.type == "X":
        return f"{lookahead}{character}{{{min_length},{column.length}}}+"
    if column.type in ("D", "T", "DT"):  # the date table does the real validation
        return f"{lookahead}{character}{{{min_length},}}+"
    filled = _non_empty_pattern(column, character)
    return f"{lookahead}(?:{filled})" if column.required else f"(?:{filled})?"


def _non_empty_pattern(column: Column, character: str) -> str:
    form = form_pattern(column)
    filled = form.pattern if form is not None else f"{character}{{1,{column.length}}}"
    if column.type == "F":
        filled = f"{character}{{{column.length}}}"
    if column.list is None:
        return filled
    values = sorted((value for value in column.list.values if re.fullmatch(filled, value)), key=len, reverse=True)
    return "|".join(map(re.escape, values)) or "(?!)"
