"""Compares employee and assignment numbers, whose leading zeros a spreadsheet may have lost."""

import re
from collections.abc import Mapping
from typing import Final

_LEADING_ZEROS: Final = re.compile(r"^0+(?=[0-9])")
_SUFFIX: Final = re.compile(r"(?<=[0-9])-[0-9]{1,3}$")


def fold_number(number: str) -> str:
    """Return a number without its leading zeros."""
    return _LEADING_ZEROS.sub("", number)


def remove_suffix(assignment_number: str) -> str:
    """Return the employee number in an assignment number. ESR adds -2, -3 and so on for further assignments."""
    return _SUFFIX.sub("", assignment_number)


def find_employee_number(values: Mapping[str, str], prefix: str = "") -> str:
    """Return a row's folded employee number, or with the prefix ``manager_`` its manager's. Empty if it has none."""
    number = values.get(f"{prefix}employee_number") or values.get(f"{prefix}assignment_number", "")
    return fold_number(remove_suffix(number))
