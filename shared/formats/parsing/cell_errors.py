"""Detects the error values that a spreadsheet leaves in place of a cell's value."""

import re
from typing import Final

CELL_ERROR: Final = re.compile(
    r"[0-9](?:[.,][0-9]+)?E\+[0-9]+|#(?:N/A|GETTING_DATA|[A-Z][A-Z0-9/]+[!?])|Err:5[0-9]{2}|##+"
)
"""A long number cut short, a formula's error (``Err:502`` in LibreOffice), or a column that is too narrow."""

NO_RESULT: Final = "#VALUE!"
"""Placeholder for a formula saved without its result, or an error that ``CELL_ERROR`` does not match."""

MERGED: Final = "#MERGED!"
"""Marks a cell merged with the one to its left, whose value could belong to either column."""

_WHOLE_DECIMAL: Final = re.compile(r"([0-9]+)\.0+")


def restore_whole_number(text: str) -> str:
    """Return ``500001`` for ``500001.0``, as programs write an ID that they took for a number; other text as it is."""
    match = _WHOLE_DECIMAL.fullmatch(text)
    return match[1] if match else text
