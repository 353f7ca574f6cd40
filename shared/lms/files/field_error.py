"""The errors in a row's fields, and the checks that apply to every field."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from shared.codes import Code, LmsCode
from shared.common.control_characters import clean_text
from shared.esr.faults import RecordCode, is_warning
from shared.formats.parsing.cell_errors import CELL_ERROR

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


def list_text_errors(text: str) -> Iterator[Code]:
    """Yield what is wrong with any field's text. A cell may have tabs and line breaks, which an LMS gets as spaces."""
    if not text.isprintable() and clean_text(text) != text:
        yield RecordCode.R106
    if len(text) > MAX_FIELD_LENGTH:
        yield LmsCode.L104
    if CELL_ERROR.fullmatch(text):
        yield LmsCode.L109
