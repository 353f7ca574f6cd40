"""Detects the error values that a spreadsheet leaves in place of a cell's value."""

import re
from typing import Final

CELL_ERROR: Final = re.compile(
    r"[0-9](?:[.,][0-9]+)?E\+[0-9]+|#(?:N/A|GETTING_DATA|[A-Z][A-Z0-9/]+[!?])|Err:5[0-9]{2}|##+"
)
"""Matches a number in scientific notation, a formula error (``Err:502`` in LibreOffice) or overflow hashes."""

NO_RESULT: Final = "#VALUE!"
"""Placeholder for a formula saved without its result, or an error that ``CELL_ERROR`` does not match."""

MERGED: Final = "#MERGED!"
"""Marks a cell merged with the one to its left, whose value could belong to either column."""

_WHOLE_DECIMAL: Final = re.compile(r"([0-9]+)\.0+")


def restore_whole_number(text: str) -> str:
    """Strip the decimal part from an ID exported as a float (``500001.0``). Other text is unchanged."""
    match = _WHOLE_DECIMAL.fullmatch(text)
    return match[1] if match else text
