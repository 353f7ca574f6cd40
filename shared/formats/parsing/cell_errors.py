"""Recognises what a spreadsheet makes of a cell: an error value, or a number in another notation."""

import re
from typing import Final
from unicodedata import normalize

CELL_ERROR: Final = re.compile(
    r"[0-9](?:[.,][0-9]+)?E\+[0-9]+|#(?:N/A|GETTING_DATA|[A-Z][A-Z0-9/]+[!?])|Err:5[0-9]{2}|##+"
)
"""Matches a number in scientific notation, a formula error (``Err:502`` in LibreOffice) or overflow hashes."""

NO_RESULT: Final = "#VALUE!"
"""Placeholder for a formula saved without its result, or an error that ``CELL_ERROR`` does not match."""

MERGED: Final = "#MERGED!"
"""Marks a cell merged with the one to its left, whose value could belong to either column."""

FORCED_TEXT: Final = re.compile(r"^(?:'|=\"(.*)\"$)")
"""The marks with which people keep a spreadsheet from converting a value."""

_WHOLE_DECIMAL: Final = re.compile(r"([0-9]+)\.0+")
_THOUSANDS: Final = re.compile(r"([0-9]{1,3}(?:[,. '][0-9]{3})+)(?:[.,]00?)?")
_SCIENTIFIC: Final = re.compile(r"([0-9])(?:[.,]([0-9]+))?E\+?([0-9]{1,3})", re.IGNORECASE)


class RoundedNumberError(ValueError):
    """A spreadsheet has dropped some of a number's digits, as in ``2E+07``."""


def restore_whole_number(text: str) -> str:
    """Strip the decimal part from an ID exported as a float (``500001.0``). Other text is unchanged."""
    match = _WHOLE_DECIMAL.fullmatch(text)
    return match[1] if match else text


def restore_number(cell: str) -> str:
    """Return a person's number without what a spreadsheet added. Raises RoundedNumberError."""
    text = FORCED_TEXT.sub(r"\1", cell if cell.isascii() else normalize("NFKC", cell))
    if match := _THOUSANDS.fullmatch(text):
        return "".join(filter(str.isdecimal, match[1]))
    if match := _SCIENTIFIC.fullmatch(text):
        first, decimals, exponent = match.groups("")
        if len(decimals) != int(exponent):
            raise RoundedNumberError
        return first + decimals
    return restore_whole_number(text)
