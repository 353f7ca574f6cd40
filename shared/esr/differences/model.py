"""The summary of a file's differences."""

from dataclasses import dataclass
from typing import Literal

DifferenceKind = Literal[
    "quoting", "other",
    "file_name", "delimiter", "header", "trailer_count", "unknown_record_type", "unidentified_lines", "column_count",
    "too_long", "date_form", "number_form", "code_form", "missing_value", "forbidden_character", "value_shape",
]  # fmt: skip


@dataclass(frozen=True, slots=True)
class ProfileChange:
    """A setting of an extending profile that would remove a difference.

    ``path`` leads to the setting. If it ends in ``add``, ``change`` or ``remove``, ``value`` is one entry of that list.
    """

    path: tuple[str, ...]
    value: str
    comment: str = ""


@dataclass(frozen=True, slots=True)
class Difference:
    """One way in which ``count`` lines differ. ``total`` is the number of lines of the record type, if there is one.

    For ``value_shape``, both count the column's sampled, non-empty values.
    """

    kind: DifferenceKind
    count: int
    expected: str
    found: str
    record_type: str = ""
    column: str = ""
    total: int = 0
    advice: str = ""
    changes: tuple[ProfileChange, ...] = ()
