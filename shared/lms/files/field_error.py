"""The validation error type for the fields of a row."""

from dataclasses import dataclass
from typing import Final

from shared.codes import Code
from shared.esr.faults import is_warning

MAX_FIELD_LENGTH: Final = 255
"""The maximum length of any field, which is longer than any LMS allows for an ID number."""


@dataclass(frozen=True, slots=True)
class FieldError:
    """A validation error in one field. The text never contains the value."""

    code: Code
    field: str
    text: str

    @property
    def warning(self) -> bool:
        """Whether the row is still loaded."""
        return is_warning(self.code)
