"""Recognises the lines below a table in which a reporting tool lists its filters."""

import re
from collections.abc import Sequence
from typing import Final

from shared.formats.parsing.cell_errors import MERGED

_MAX_CHARACTERS: Final = 200
_MAX_CELLS: Final = 2
"""A label and its value. In a fuller row, such words are more likely the name of a course or a ward."""
_NO_TEXT: Final = frozenset({"", MERGED.lower(), "and", "or"})
_FILTERS: Final = "(?:filters?|parameters|prompts|criteria)"
_CERTAIN: Final = re.compile(
    r"\W*(?:applied filters?|filters? applied) ?(?::|$)"
    r"|.+ is (?:(?:not )?equal to|(?:greater|less) than)\b",  # Oracle BI gives its filters no label
    re.IGNORECASE,
)
_OPENING: Final = re.compile(
    rf"\W*(?:(?:no|applied|active|report|search|selected|selection) )*{_FILTERS}(?: applied| used)? ?(?::|\.?$)"
    r"|\W*filtered (?:by|on)\b|.+ is (?:(?:not )?null$|between \S*\d|prompted$)",
    re.IGNORECASE,
)
_CONDITION: Final = re.compile(r"\S.*(?: (?:is|equals|contains|(?:begins|starts) with|[<>]=?|<>) | ?=)")
_LABEL: Final = re.compile(r"\D+:(?: |$)")
_RECORD_VALUE: Final = re.compile(r"[0-9@]")
"""Part of a number, a date or an e-mail address."""


class FilterLines:
    """Follows a table's rows in order. Any other row ends a list of filters, so reading can resume after it."""

    def __init__(self) -> None:
        self.is_open = False
        """Whether the last row was part of a list of filters."""

    def includes(self, cells: Sequence[str]) -> bool:
        """Return whether the next row starts or continues a list of filters."""
        texts = _list_texts(cells)
        if not texts:
            return self.is_open
        first = texts[0]
        if len(texts) <= _MAX_CELLS:
            continues = self.is_open and (_LABEL.match(first) or _CONDITION.match(first))
            self.is_open = bool(continues or _CERTAIN.match(first) or _OPENING.match(first))
        else:  # commas outside quotes have split a list of values
            continues = self.is_open and _CONDITION.match(first)
            self.is_open = bool(continues or _CERTAIN.match(first)) and _are_words(texts[1:])
        return self.is_open


def is_condition(filled: Sequence[str]) -> bool:
    """Return whether a row is only like ``Ward is Ash``. By itself that proves nothing: a course can be called so."""
    if not filled or (" " not in filled[0] and "=" not in filled[0] and filled[0].lower() not in _NO_TEXT):
        return False  # the usual row of data
    texts = _list_texts(filled)
    return bool(texts and _CONDITION.match(texts[0])) and _are_words(texts[1:])


def _are_words(texts: Sequence[str]) -> bool:
    return not any(map(_RECORD_VALUE.search, texts))


def _list_texts(cells: Sequence[str]) -> list[str]:
    """Return the first line of each cell that has text."""
    texts = [cell[:_MAX_CHARACTERS].strip() for cell in cells]
    return [text.splitlines()[0].strip() for text in texts if text.lower() not in _NO_TEXT]
