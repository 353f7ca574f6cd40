"""References that stand in for a person ID where an LMS names someone by employee number. No I/O.

The prefix keeps a number from being taken for a person ID with the same digits.
"""

import hashlib
import re
from typing import Final

PREFIX: Final = "employee:"
HASHED_PREFIX: Final = f"{PREFIX}#"

_NUMBER: Final = re.compile(r"'?0*([1-9][0-9]{0,9})(?:-[0-9]{1,3}|\.0+)?")
"""An employee or assignment number, also as a spreadsheet leaves it."""
_MAX_DIGITS: Final = 10


def make_reference(number: str) -> str:
    """Return the reference for an employee or assignment number, or an empty string for any other text."""
    match = _NUMBER.fullmatch(number)
    return f"{PREFIX}{match[1]}" if match else ""


def hide_number(idnumber: str) -> str:
    """Replace a reference's number by its hash, for a table in which an erasure cannot tell whose it is."""
    trust, _, number = idnumber.partition(PREFIX)
    if not number or HASHED_PREFIX in idnumber:
        return idnumber
    return f"{trust}{HASHED_PREFIX}{hash_number(number)}"


def hash_number(number: str) -> str:
    """Return the hash of a number that has no leading zeros."""
    return hashlib.md5(number.encode(), usedforsecurity=False).hexdigest()
